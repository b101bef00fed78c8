/** Well-known waste that the server sees in CPU profiles, without a baseline. */

import type { Period } from '../query/time';
import type { AdviceReport } from './answers';
import type { Client } from './client';

export function loadAdvice(
  client: Client,
  query: string,
  { start, end }: Period,
  signal: AbortSignal,
): Promise<AdviceReport> {
  const parameters = new URLSearchParams({ query, from: String(start), until: String(end) });
  return client.json(`api/v1/advice?${parameters}`, signal);
}
