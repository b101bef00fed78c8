import { useEffect } from 'preact/hooks';
import type { SpanReport, SpanRow } from '../api/answers';
import { GraphCard } from '../components/graph-card';
import { Answer, Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { RequestField } from '../components/request-field';
import { SandwichView } from '../components/sandwich-view';
import { Segments } from '../components/segments';
import { SpanTable } from '../components/span-table';
import { StackFilters } from '../components/stack-filters';
import { TraceLink, TracingSystem } from '../components/trace-filter';
import { UsualCard, UsualVerdict, useUsual } from '../components/usual-span';
import { compareTypes, profileType, withoutSampleCounts } from '../query/profile-type';
import { formatInstant, formatPeriod, MINUTE } from '../query/time';
import { formatValue } from '../query/units';
import { countOf } from '../state/chart';
import { useLoad } from '../state/load';
import { href, location, set } from '../state/location';
import { parsePath } from '../state/path';
import { findRequest, periodOf, requestAddress, selectionOfRows, timeParams } from '../state/requests';
import { carriedParams, frameFilter, writeQuery } from '../state/selection';
import { tenant, utc } from '../state/session';
import { now, resolved } from '../state/time';

/** These labels are in the title, or say nothing about one request. */
const LEFT_OUT = /^(__|otel\.scope\.|process\.runtime\.|(service_(name|repository|git_ref)|span_name|pyroscope_spy)$)/;
/** The link to the service shows this time before and after the request. */
const CONTEXT = 15 * MINUTE;

/** The name, the time and the labels that all rows have. */
function Title({
  id,
  kind = 'span',
  rows,
}: {
  id: string;
  kind: SpanReport['kind'];
  rows: readonly [SpanRow, ...SpanRow[]];
}) {
  const [first] = rows;
  const shared = Object.entries(first.labels).filter(([name, value]) =>
    rows.every(({ labels }) => labels[name] === value),
  );
  const { service_name: service, span_name: name } = Object.fromEntries(shared);
  const { start, end } = periodOf(rows);
  const around = { from: String(start - CONTEXT), until: String(end + CONTEXT) };
  const query = writeQuery({ type: first.profileType, service: service ?? '', matchers: [] });
  const spans = rows.filter(({ spanId }) => spanId).length;
  const untitled = kind === 'trace' ? `Trace with ${countOf(spans, 'span')}` : kind === 'span' ? 'Span' : 'Profile';
  return (
    <header class="request-title">
      <h2>{(kind !== 'profile' && name) || untitled}</h2>
      {service && (
        <a href={href('explore', { ...carriedParams(), ...around, query })} data-page>
          {service}
        </a>
      )}
      <span title="Samples have no times of their own. This is the start of their profile.">
        {rows.every(({ lastMs }) => lastMs === start)
          ? `in the profile of ${formatInstant(start, utc.value)}`
          : `in profiles of ${formatPeriod({ start, end }, utc.value)}`}
      </span>
      {shared
        .filter(([label]) => !LEFT_OUT.test(label))
        .map(([label, value]) => (
          <span key={label}>
            <span class="quiet">{label}</span> {value}
          </span>
        ))}
      {kind === 'span' && first.traceId && (
        <a href={requestAddress(first.traceId, { start: start - CONTEXT, end: end + CONTEXT })} data-page>
          Whole trace
        </a>
      )}
      <TraceLink ids={{ trace: first.traceId ?? '', span: first.spanId ?? '', [kind]: id }}>
        Open in the tracing system
      </TraceLink>
    </header>
  );
}

function Found({ id, found: { kind, rows: all, matched } }: { id: string; found: SpanReport }) {
  const { params } = location.value;
  const types = withoutSampleCounts([...new Set(all.map((row) => row.profileType))])
    .map(profileType)
    .sort(compareTypes);
  const ofType = (type: string | undefined) => all.filter((row) => row.profileType === type);
  const chosen = types.find((type) => type.id === params.get('type')) ?? types[0];
  const [first, ...others] = ofType(chosen?.id);
  // A trace also has rows for its samples outside of spans.
  const largest = kind === 'profile' ? undefined : ofType(chosen?.id).find(({ spanId }) => spanId);
  const usual = useUsual(largest);
  if (!first) return null;
  const type = profileType(first.profileType);
  const rows = [first, ...others] as const;
  const selection = {
    ...selectionOfRows(rows, kind),
    filter: frameFilter(params),
    callSite: parsePath(params.get('at')),
  };
  const question = `${tenant.value} ${JSON.stringify(selection)}`;
  const sum = (of: readonly SpanRow[]) => of.reduce((total, { value }) => total + value, 0);
  const compares = params.get('against') === 'usual' && Boolean(usual.data);
  const fn = params.get('fn');
  return (
    <div class="stack">
      <section class="card request" aria-label="Request">
        <Title id={id} kind={kind} rows={rows} />
        <div class="row wrapping">
          <div class="amounts" role="group" aria-label="Profile type">
            {types.map((one) => (
              <button
                type="button"
                key={one.id}
                aria-pressed={one === chosen}
                onClick={() => set({ type: one.id, focus: null, at: null })}
              >
                <b>{formatValue(sum(ofType(one.id)), one.unit)}</b> {one.title}
              </button>
            ))}
          </div>
          {largest && usual.data && (
            <>
              <UsualVerdict row={largest} usual={usual.data} />
              <span class="fill" />
              <Segments
                label="View of the request"
                value={compares ? 'usual' : ''}
                options={[
                  ['', 'Samples'],
                  ['usual', 'Against usual'],
                ]}
                onPick={(against) => set({ against, sort: null, fn: null })}
              />
            </>
          )}
          {usual.error && <span class="quiet">Usual spans are not available. {usual.error.message}</span>}
        </div>
        {matched > all.length && (
          <p class="warning">
            The amounts are those of the {all.length} largest of {countOf(matched, 'span')}.
          </p>
        )}
        {others.length > 0 && <SpanTable rows={rows} />}
      </section>
      {fn !== null ? (
        <section class="card" aria-label="Callers and callees">
          <SandwichView key={type.id} selection={selection} name={fn} type={type} question={question} />
        </section>
      ) : largest && compares ? (
        <UsualCard row={largest} answer={usual} />
      ) : (
        <GraphCard
          key={type.id}
          selection={selection}
          question={question}
          type={type}
          name={`${kind} ${id}`}
          headline={false}
        />
      )}
    </div>
  );
}

/** One trace, span or profile: where and when it ran, its samples, and how it differs from usual spans. */
export function RequestPage() {
  const { params } = location.value;
  const id = params.get('id')?.trim() ?? '';
  const { range, problem } = resolved.value;
  const answer = useLoad(
    range && `${range.start} ${range.end}`,
    (signal) => {
      if (!range) throw new Error('Nothing is selected.');
      return findRequest(id, range, now.value, signal);
    },
    `${tenant.value} ${id}`,
  );
  const rows = answer.data?.rows ?? [];
  // With its time, the address finds the request on any later day.
  useEffect(() => {
    if (rows.length > 0) set(timeParams(periodOf(rows)), 'replace');
  }, [answer.data, location.value.params.has('idFrom')]);
  return (
    <>
      <div class="controls">
        <RequestField key={id} id={id} />
        {rows.length > 0 && <StackFilters />}
        <span class="fill" />
        {rows.length > 0 ? <TracingSystem /> : <RangePicker />}
      </div>
      {problem && <Problem error={new Error(problem)} />}
      <Answer of={answer}>
        {(found) =>
          found.rows.length > 0 ? (
            <Found id={id} found={found} />
          ) : answer.partial ? (
            <div class="empty">
              <h2>The id is not in the profiles that could be read</h2>
              <button type="button" onClick={answer.retry}>
                Try again
              </button>
            </div>
          ) : (
            <div class="empty">
              <h2>No samples have this id</h2>
              <p>The time range and the last 24 hours were searched. These are the usual reasons:</p>
              <ul class="reasons">
                <li>
                  The id is that of a child span. SDKs label only the root span in each service: try the trace id.
                </li>
                <li>The request was waiting, for example for a database. Waiting has no CPU samples.</li>
                <li>It used less CPU time than the interval between samples, often 10 ms.</li>
              </ul>
            </div>
          )
        }
      </Answer>
    </>
  );
}
