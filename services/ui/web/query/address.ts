/** Turns the text queries of an address into the parameters that the controls show and change. */

import { formatMatcher, formatQuery, type Matcher, parseQuery, type Query } from './selector';
import { formatDuration, type Span, shift } from './time';

type Changes = Record<string, string | null>;

/** Labels of a query that select samples, and their parameters. */
const IDS = new Map([
  ['span_id', 'span'],
  ['trace_id', 'trace'],
]);
const isId = ({ name, op }: Matcher) => op === '=' && IDS.has(name);

/** The texts of an address that the controls cannot show as they are. */
export function textsOf(params: URLSearchParams): string[] {
  const texts = [params.get('rightQuery') || params.get('query'), params.get('leftQuery'), params.get('filter')];
  return texts.map((text) => text ?? '').filter((text) => parseQuery(text)?.matchers.some(isId) ?? true);
}

/** Whether both sides of an address select the same profiles, apart from their time. A text that is still to be read does not. */
export function haveOneQuery(params: URLSearchParams): boolean {
  const right = params.get('rightQuery') || params.get('query') || '';
  const before = parseQuery(params.get('leftQuery') || right);
  const after = parseQuery(right);
  if (!before || !after) return false;
  const labels = ({ matchers }: Query) => String(matchers.map(formatMatcher).sort());
  // A side without a type takes that of the other.
  return labels(before) === labels(after) && (!before.type || !after.type || before.type === after.type);
}

function plain({ type, matchers }: Query): string {
  const text = formatQuery({ type, matchers: matchers.filter((one) => !isId(one)) });
  // The page would wait for ever for this text to be read.
  if (!parseQuery(text)) throw new Error(`The UI cannot show the query ${text}.`);
  return text;
}

const idsOf = (side: Query | undefined) => String((side?.matchers ?? []).filter(isId).map(formatMatcher).sort());

/** `read` gives the sides of a text. */
export async function expandQueries(
  params: URLSearchParams,
  span: Span,
  clock: { now: number; utc: boolean },
  read: (text: string) => Promise<Query[]>,
): Promise<Changes> {
  const sidesOf = async (text: string | null) => (text ? read(text) : []);
  const [sides, [givenLeft], [filter]] = await Promise.all([
    sidesOf(params.get('rightQuery') || params.get('query')),
    sidesOf(params.get('leftQuery')),
    sidesOf(params.get('filter')),
  ]);
  const baseline = sides.at(-2);
  const selection = sides.at(-1);
  const left = baseline ?? givenLeft;
  if (idsOf(filter)) throw new Error('A label filter cannot have span_id or trace_id.');
  if (left && idsOf(left) !== idsOf(selection))
    throw new Error(
      'Both sides of a comparison must have the same span_id and trace_id. Requests compares one span with usual ones.',
    );
  const changes: Changes = {
    ...(filter && { filter: plain({ ...filter, type: '' }) }),
    ...(selection && { query: plain(selection), rightQuery: null }),
    ...(left && { leftQuery: plain(left) }),
    ...Object.fromEntries((selection?.matchers ?? []).filter(isId).map(({ name, value }) => [IDS.get(name), value])),
  };
  const leftBy = left?.offset ?? 0;
  const rightBy = selection?.offset ?? 0;
  if (!baseline && leftBy + rightBy === 0) return changes;
  const earlier = (of: Span, by: number) => (by > 0 ? shift(of, by, clock.now, clock.utc) : of);
  const right = { from: params.get('rightFrom') || span.from, until: params.get('rightUntil') || span.until };
  Object.assign(changes, earlier(right, rightBy), { rightFrom: null, rightUntil: null });
  if (!left) return changes;
  const given = !baseline && params.get('leftFrom');
  const { from, until } = earlier(given ? { from: given, until: params.get('leftUntil') || 'now' } : right, leftBy);
  const time =
    given || leftBy < rightBy
      ? { against: null, leftFrom: from, leftUntil: until }
      : { against: leftBy > rightBy ? formatDuration(leftBy - rightBy) : 'same', leftFrom: null, leftUntil: null };
  return { ...changes, ...time };
}
