/** The cost of each span name of each service. */

import type { Period } from '../query/time';
import type { EndpointReport } from './answers';
import type { Client } from './client';

const MOST_ROWS = 300;

export function loadEndpoints(
  client: Client,
  query: string,
  { start, end }: Period,
  signal: AbortSignal,
): Promise<EndpointReport> {
  const parameters = new URLSearchParams({ query, from: String(start), until: String(end), limit: String(MOST_ROWS) });
  return client.json(`api/v1/endpoints?${parameters}`, signal);
}
