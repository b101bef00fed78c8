/** Turns `offset=…` and `vs` in the queries of an address into the parameters that the controls show and change. */

import { BadQuery, formatQuery, parseQuery, parseQuestion, type Query } from './selector';
import { BadRange, formatDuration, type Span, shift } from './time';

type Changes = Record<string, string | null>;

function expand(params: URLSearchParams, span: Span, now: number, utc: boolean): Changes | undefined {
  const { baseline, selection } = parseQuestion(params.get('rightQuery') || params.get('query') || '');
  const leftText = params.get('leftQuery');
  const left = baseline ?? (leftText ? parseQuery(leftText) : undefined);
  const [leftBy, rightBy] = [left?.offset ?? 0, selection.offset ?? 0];
  if (!baseline && leftBy + rightBy === 0) return undefined;
  const plain = (query: Query) => formatQuery({ ...query, offset: 0 });
  const earlier = (of: Span, by: number) => (by > 0 ? shift(of, by, now, utc) : of);
  const right = { from: params.get('rightFrom') || span.from, until: params.get('rightUntil') || span.until };
  const changes = {
    query: plain(selection),
    ...earlier(right, rightBy),
    rightQuery: null,
    rightFrom: null,
    rightUntil: null,
  };
  if (!left) return changes;
  const given = !baseline && params.get('leftFrom');
  const { from, until } = earlier(given ? { from: given, until: params.get('leftUntil') || 'now' } : right, leftBy);
  const time =
    given || leftBy < rightBy
      ? { against: null, leftFrom: from, leftUntil: until }
      : { against: leftBy > rightBy ? formatDuration(leftBy - rightBy) : 'same', leftFrom: null, leftUntil: null };
  return { ...changes, leftQuery: plain(left), ...time };
}

/** `undefined` if nothing is to change. The page reports what cannot be read. */
export function expandQueries(params: URLSearchParams, span: Span, now: number, utc: boolean): Changes | undefined {
  try {
    return expand(params, span, now, utc);
  } catch (e) {
    if (e instanceof BadQuery || e instanceof BadRange) return undefined;
    throw e;
  }
}
