import { loadSpans } from '../api/spans';
import { TypeNotes } from '../components/left-out';
import { Answer, Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { RequestField } from '../components/request-field';
import { Selectors } from '../components/selectors';
import { SpanTable } from '../components/span-table';
import { countOf } from '../state/chart';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { readQuery, writeQuery } from '../state/selection';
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
        SDKs add it.
      </p>
    </div>
  );
}

/** The most expensive spans of a selection, and the field for an id. */
export function SpansPage() {
  const { range, problem } = resolved.value;
  const services = useServices(range);
  const choice = readQuery(location.value.params.get('query'));
  const meant = useType(choice, services.data, range);
  const type = meant.type.id;
  const query = writeQuery({ ...choice, type });
  const answer = useLoad(
    range && type ? `${query} ${range.start} ${range.end}` : undefined,
    (signal) => {
      if (!range) throw new Error('Nothing is selected.');
      return loadSpans(client, { query, limit: String(MOST_ROWS) }, range, signal);
    },
    `${tenant.value} ${type}`,
  );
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
      <section class="card" aria-label="Spans">
        {services.data && meant.isNone && <NoSpans />}
        <Answer of={answer}>
          {({ rows, names, matched }) =>
            rows.length === 0 ? (
              <NoSpans />
            ) : (
              <>
                <header class="card-head">
                  <h2 class="totals">The most expensive of {countOf(matched, 'span')}</h2>
                  <span class="mean">Usual is the mean of the other spans of that name.</span>
                </header>
                <SpanTable rows={rows} names={names} />
              </>
            )
          }
        </Answer>
      </section>
    </>
  );
}
