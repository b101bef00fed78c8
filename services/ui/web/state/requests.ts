/** Finds the samples of a trace, a span or a profile, and the usual span to compare them with. */

import type { SpanReport, SpanRow } from '../api/answers';
import { type FrameFilter, narrowsStacks, type Selection } from '../api/querier';
import { loadSpans, nameOf, namesakesOf, serviceOf } from '../api/spans';
import { type FlameGraph, weighted } from '../flame/graph';
import { escaped } from '../flame/search';
import { againstOthers } from '../flame/usual';
import { formatSelector, type Matcher } from '../query/selector';
import { DAY, grid, MINUTE, type Period } from '../query/time';
import { href, location } from './location';
import { client, querier } from './session';

const MOST_ROWS = 1000;
/** A profile starts up to this long before a request that it has. */
const LONGEST_PROFILE = 10 * MINUTE;
/** Usual spans are those of this time before and after a span. */
const AROUND = 30 * MINUTE;

/** Whether a text has the form of a trace, span or profile id. */
export const isId = (text: string) =>
  /^(?:[\da-f]{16}|[\da-f]{32}|[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/i.test(text.trim());

/** The time of a request has parameters of its own, so that the user's range stays. */
export const timeParams = ({ start, end }: Period) => ({ idFrom: String(start), idUntil: String(end) });

/** Without a period, the page searches the range that is shown now. */
export function requestAddress(id: string, period?: Period, others: Record<string, string> = {}): string {
  const kept = ['from', 'until', 'tenant', 'utc'].map((name) => [name, location.value.params.get(name)]);
  return href('request', { id: id.trim(), ...Object.fromEntries(kept), ...(period && timeParams(period)), ...others });
}

/** The range in which the profiles of rows start. */
export function periodOf(rows: readonly SpanRow[]): Period {
  return {
    start: Math.min(...rows.map(({ startMs }) => startMs)),
    end: Math.max(...rows.map(({ lastMs }) => lastMs)) + 1000,
  };
}

export const rowAddress = (row: SpanRow) =>
  requestAddress(row.spanId ?? '', periodOf([row]), { type: row.profileType });

/** Searches the time that the address has for the request, then a range, and then the last day. */
export async function findRequest(
  id: string,
  { start, end }: Period,
  now: number,
  signal: AbortSignal,
): Promise<SpanReport> {
  const search = (period: Period) => loadSpans(client, { id, limit: String(MOST_ROWS) }, period, signal);
  const from = Number(location.value.params.get('idFrom'));
  const until = Number(location.value.params.get('idUntil'));
  // The request may have gone on since.
  const known = from && until && (await search({ start: from - LONGEST_PROFILE, end: until + LONGEST_PROFILE }));
  if (known && known.rows.length > 0) return known;
  const found = await search({ start: start - LONGEST_PROFILE, end });
  return found.rows.length > 0 || (start <= now - DAY && end >= now) ? found : search({ start: now - DAY, end: now });
}

const equal = (name: string, value: string): Matcher => ({ name, op: '=', value });

const oneOf = (name: string, values: readonly string[]): Matcher =>
  values.length > 1 ? { name, op: '=~', value: values.map(escaped).join('|') } : equal(name, values[0] ?? '');

/** The samples of the rows of one type. */
export function selectionOfRows(rows: readonly SpanRow[], kind: SpanReport['kind']): Selection {
  const unique = (text: (row: SpanRow) => string) => [...new Set(rows.map(text))];
  const services = unique(serviceOf);
  const { start, end } = periodOf(rows);
  const ids = unique((row) => (kind === 'trace' ? row.traceId : kind === 'profile' ? row.profileId : row.spanId) ?? '');
  return {
    type: rows[0]?.profileType ?? '',
    selector: formatSelector([oneOf('service_name', services)]),
    range: { ...grid(start, end), start, end },
    [kind === 'trace' ? 'traces' : kind === 'profile' ? 'profiles' : 'spans']: ids,
  };
}

export interface Usual {
  /** The value of the span itself. */
  value: number;
  /** The number of the other spans, and their mean. */
  spans: number;
  mean: number;
  /** The mean is then only an upper bound. */
  isBelowSample: boolean;
  /** The profiles of all spans of the name. */
  selection: Selection;
  /** The mean is the baseline. */
  graph: FlameGraph;
}

/** `null` if no other span of the service has the name of the row. Only the stacks of `filter` count. */
export async function loadUsual(
  row: SpanRow,
  filter: FrameFilter,
  nodes: number,
  signal: AbortSignal,
): Promise<Usual | null> {
  const selector = formatSelector([equal('service_name', serviceOf(row)), equal('span_name', nameOf(row))]);
  const selection = { type: row.profileType, selector, range: grid(row.startMs - AROUND, row.lastMs + AROUND) };
  const filtered = { ...selection, filter };
  const [{ names }, all, one, unfiltered] = await Promise.all([
    loadSpans(client, { query: selection.type + selector, limit: '1' }, selection.range, signal),
    querier.flameGraph(filtered, nodes, signal),
    querier.flameGraph({ ...filtered, spans: [row.spanId ?? ''] }, nodes, signal),
    narrowsStacks(filtered) ? querier.functions(selection, 1, signal) : undefined,
  ]);
  const { spans = 0, total = 0, isUsualBelowSample = false } = namesakesOf(row, names) ?? {};
  if (spans < 2) return null;
  // Samples with the name need not have the id of a span.
  const ofSpans = weighted(all, total / ((unfiltered ?? all).total || 1));
  const mean = Math.max(0, Math.round(ofSpans.total - one.total)) / (spans - 1);
  return {
    value: one.total,
    spans: spans - 1,
    mean,
    isBelowSample: isUsualBelowSample,
    selection,
    graph: againstOthers(one, ofSpans, spans),
  };
}
