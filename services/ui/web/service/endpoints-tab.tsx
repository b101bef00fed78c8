import { loadEndpoints } from '../api/endpoints';
import { loadSpans } from '../api/spans';
import { EndpointTable, showsUsual } from '../components/endpoint-table';
import { Marks } from '../components/marks';
import { Answer } from '../components/notices';
import { RequestField } from '../components/request-field';
import { SpanTable } from '../components/span-table';
import { TabTools } from '../components/tab-tools';
import { type ProfileType, profileType, shortTypeOf } from '../query/profile-type';
import type { Range } from '../query/time';
import { countOf } from '../state/chart';
import { useLoad } from '../state/load';
import { type Choice, writeQuery } from '../state/selection';
import { client, tenant } from '../state/session';

const MOST_ROWS = 100;

function NoSpans() {
  return (
    <div class="empty">
      <h2>No spans here</h2>
      <p>
        No sample of this selection has the label <code>span_id</code>. The OpenTelemetry integrations of the Pyroscope
        SDKs add it, and <code>span_name</code> for the endpoint.
      </p>
    </div>
  );
}

/** A reader takes the times for the durations of requests. */
function describeValues(type: ProfileType): string {
  if (type.onCpu) return 'Values are CPU time: a request that waits takes longer.';
  if (shortTypeOf(type) === 'wall') return 'Values are wall-clock time, running or waiting.';
  return `Values are of the type ${type.title}.`;
}

interface Question {
  query: string;
  range: Range;
}

function SpanList({ query, range }: Question) {
  const answer = useLoad(
    `${range.start} ${range.end}`,
    (signal) => loadSpans(client, { query, limit: String(MOST_ROWS) }, range, signal),
    `${tenant.value} ${query}`,
  );
  return (
    <section class="card" aria-label="Spans">
      <Answer of={answer}>
        {({ rows, names, matched }) =>
          rows.length === 0 ? (
            <NoSpans />
          ) : (
            <>
              <header class="card-head">
                <h2 class="totals">The most expensive of {countOf(matched, 'span')}</h2>
                <span class="mean">Usual is the mean of the other spans of that name and service.</span>
              </header>
              <SpanTable rows={rows} names={names} />
            </>
          )
        }
      </Answer>
    </section>
  );
}

/** Lists single spans once there is no choice among endpoints: one is selected, or the spans have no names. */
function EndpointList({ query, range, choice }: Question & { choice: Choice }) {
  const answer = useLoad(
    `${range.start} ${range.end}`,
    (signal) => loadEndpoints(client, query, range, signal),
    `${tenant.value} ${query}`,
  );
  return (
    <Answer of={answer}>
      {(endpoints) => (
        <div class="stack">
          {endpoints.rows.length > 0 && (
            <section class="card" aria-label="Endpoints">
              <header class="card-head">
                <h2 class="totals">{countOf(endpoints.matched, 'endpoint')}</h2>
                <span class="mean">
                  {describeValues(profileType(endpoints.profileType))}
                  {showsUsual(endpoints) && ' Usual is the mean of the requests that have samples.'}
                </span>
                <Marks of={[endpoints]} />
                {endpoints.omittedServices > 0 && (
                  <p class="incomplete">
                    {countOf(endpoints.omittedServices, 'cheaper service')} left out. Choose a service to see its
                    endpoints.
                  </p>
                )}
              </header>
              <EndpointTable endpoints={endpoints} choice={choice} />
            </section>
          )}
          {endpoints.rows.length <= 1 && <SpanList query={query} range={range} />}
        </div>
      )}
    </Answer>
  );
}

/** The endpoints of a selection, and the field for the id of a request. */
export function EndpointsTab({ choice, range }: { choice: Choice; range: Range | undefined }) {
  return (
    <>
      <TabTools>
        <RequestField />
      </TabTools>
      {range && choice.type && <EndpointList query={writeQuery(choice)} range={range} choice={choice} />}
    </>
  );
}
