/** The text language of queries, which only the server reads. */

import { profileType, sumOf } from '../query/profile-type';
import { parseQuery, type Query, SHORT_TYPES } from '../query/selector';
import type { Period } from '../query/time';
import type { LeftOut } from './answers';
import type { Client } from './client';
import { fields, list, number, string } from './decode';

function readLeftOut(value: unknown): LeftOut {
  const one = fields(value);
  return { profileType: string(one.profileType), services: list(one.services, string) };
}

async function parse(client: Client, query: string, period: Period | undefined, signal?: AbortSignal) {
  const question = new URLSearchParams({
    query,
    ...(period && { from: String(period.start), until: String(period.end) }),
  });
  return list(fields(await client.json(`api/v1/query/parse?${question}`, signal)).sides, fields);
}

/** The meaning of the word of a query, or of a query without a type. */
export async function resolveType(client: Client, query: string, period: Period, signal: AbortSignal) {
  const [side = {}] = await parse(client, query, period, signal);
  const word = string(side.shortType);
  const id = string(side.profileType);
  return { type: word ? sumOf(word, id) : profileType(id), leftOut: list(side.leftOut, readLeftOut) };
}

/** One selection, or the baseline and the selection of `a vs b`. A short type is resolved among those of `period`. */
export async function readText(
  client: Client,
  text: string,
  period: Period | undefined,
  signal?: AbortSignal,
): Promise<Query[]> {
  const canonical = parseQuery(text.trim());
  if (canonical) return [canonical];
  const sides = await parse(client, text, period, signal);
  const word = SHORT_TYPES.find((one) => sides.some(({ shortType }) => shortType === one));
  return sides.map(({ profileType, namesType, selector, offsetMs }) => {
    const query = parseQuery(string(profileType) + string(selector));
    if (!query) throw new Error(`The server sent a selector that cannot be read: ${string(selector)}`);
    return { type: namesType === true ? (word ?? query.type) : '', matchers: query.matchers, offset: number(offsetMs) };
  });
}
