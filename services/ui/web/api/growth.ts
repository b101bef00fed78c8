/** The growth of a level, such as memory in use, within each process. Restarts do not count. */

import type { GrowthReport } from './answers';
import type { Client } from './client';
import type { Selection } from './querier';

const MOST_ROWS = 20;

export function loadGrowth(
  client: Client,
  { type, selector, range }: Selection,
  signal: AbortSignal,
): Promise<GrowthReport> {
  const parameters = new URLSearchParams({
    query: type + selector,
    from: String(range.start),
    until: String(range.end),
    limit: String(MOST_ROWS),
  });
  return client.json(`api/v1/growth?${parameters}`, signal);
}
