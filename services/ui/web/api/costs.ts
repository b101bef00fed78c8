/** The costs of functions, libraries, services or label values, over many services. */

import type { CostReport, CostRow } from './answers';
import type { Client } from './client';

/** Is empty for a row that is no code. */
export const kindOf = ({ kind }: CostRow) => (kind === null ? 'unknown' : (kind ?? ''));

export function loadCosts(client: Client, parameters: URLSearchParams, signal: AbortSignal): Promise<CostReport> {
  return client.json(`api/v1/costs?${parameters}`, signal);
}
