/** The costs of functions, libraries, services or label values, over many services. */

import type { CostReport, CostRow } from './answers';
import type { Client } from './client';

/** Is empty for a row that is no code. */
export const kindOf = ({ kind }: CostRow) => (kind === null ? 'unknown' : (kind ?? ''));

export function loadCosts(client: Client, parameters: URLSearchParams, signal: AbortSignal): Promise<CostReport> {
  return client.json(`api/v1/costs?${parameters}`, signal);
}

/** The server lists no more rows. */
const MOST_SERVICES = 10_000;

/** The costs in the range, and in the earlier one. */
export type Totals = Pick<CostReport, 'total' | 'earlierTotal'>;

/**
 * The cost of the function or the library that `parameters` choose. It is the sum over the services, because a stack can
 * count for several rows of code, and `shown` may lack rows.
 */
export async function loadTotalsOfCode(
  client: Client,
  parameters: URLSearchParams,
  shown: CostReport,
  signal: AbortSignal,
): Promise<Totals> {
  const byService = new URLSearchParams(parameters);
  byService.set('by', 'service');
  byService.set('limit', String(MOST_SERVICES));
  const isOfCode = ['function', 'library'].includes(parameters.get('by') ?? '');
  const isComplete = !isOfCode && shown.rows.length < Number(parameters.get('limit'));
  const { rows } = isComplete ? shown : await loadCosts(client, byService, signal);
  return {
    total: rows.reduce((sum, { total }) => sum + total, 0),
    earlierTotal: rows.reduce((sum, { earlier }) => sum + (earlier?.total ?? 0), 0),
  };
}
