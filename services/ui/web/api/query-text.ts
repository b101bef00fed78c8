/** The text language of queries, which only the server reads. */

import { parseQuery, type Query } from '../query/selector';
import type { Period } from '../query/time';
import type { Client } from './client';
import { fields, list, number, string } from './decode';

/** One selection, or the baseline and the selection of `a vs b`. A short type is resolved among those of `period`. */
export async function readText(
  client: Client,
  text: string,
  period: Period | undefined,
  signal?: AbortSignal,
): Promise<Query[]> {
  const canonical = parseQuery(text.trim());
  if (canonical) return [canonical];
  const question = new URLSearchParams({
    query: text,
    ...(period && { from: String(period.start), until: String(period.end) }),
  });
  return list(fields(await client.json(`api/v1/query/parse?${question}`, signal)).sides, (value) => {
    const { profileType, namesType, selector, offsetMs } = fields(value);
    const query = parseQuery(string(profileType) + string(selector));
    if (!query) throw new Error(`The server sent a selector that cannot be read: ${string(selector)}`);
    return { type: namesType === true ? query.type : '', matchers: query.matchers, offset: number(offsetMs) };
  });
}
