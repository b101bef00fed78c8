import { loadEndpoints } from '../api/endpoints';
import { loadSpans } from '../api/spans';
import { EndpointTable } from '../components/endpoint-table';
import { TypeNotes } from '../components/left-out';
import { Answer, Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { RequestField } from '../components/request-field';
import { Selectors } from '../components/selectors';
import { SpanTable } from '../components/span-table';
import { type ProfileType, shortTypeOf } from '../query/profile-type';
import type { Range } from '../query/time';
import { countOf } from '../state/chart';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { type Choice, readQuery, writeQuery } from '../state/selection';
import { useServices } from '../state/services';
import { client, tenant } from '../state/session';
import { resolved } from '../state/time';
import { useType } from '../state/type';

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
                  {describeValues(endpoints.type)} Usual is the mean of the requests that have samples.
                </span>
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
export function EndpointsPage() {
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const choice = readQuery(location.value.params.get('query'));
  const meant = useType(choice, services.data, range);
  const typed = { ...choice, type: meant.type.id };
  return (
    <>
      <div class="controls">
        <RequestField />
        <Selectors
          choice={choice}
          type={meant.type}
          services={services.data}
          range={range}
          onChange={(next) => set({ query: writeQuery(next) })}
        />
        <span class="fill" />
        <RangePicker />
      </div>
      {problem && <Problem error={new Error(problem)} />}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      <TypeNotes of={meant} />
      {services.data && meant.isNone && <NoSpans />}
      {range && typed.type && <EndpointList query={writeQuery(typed)} range={range} choice={typed} />}
    </>
  );
}
