/** Loads the source text of a file, and the lines at which it opens. */

import { ApiError } from '../api/client';
import type { BuildCost, FileCost, Lines } from '../api/lines';
import type { Selection } from '../api/querier';
import { loadSource, type SourceAnswer, sourceAddress } from '../api/source';
import { type Loaded, useLoad } from './load';
import { client, querier, tenant } from './session';

/** During an upgrade, a query-frontend may lack the route. */
function withoutRoute(error: unknown): SourceAnswer {
  if (error instanceof ApiError && error.status === 404) return {};
  throw error;
}

/** The text of one build is dropped as soon as another one is shown, so that it never stands beside foreign costs. */
export function useSource(name: string, build: BuildCost, file: FileCost): Loaded<SourceAnswer> {
  const address = sourceAddress(name, build, file);
  const isWanted = file.file !== '' && file.lines.some(({ line }) => line > 0);
  const subject = `${tenant.value} ${sourceAddress(name, build, { ...file, lines: [] })} ${isWanted}`;
  return useLoad(
    isWanted ? address : undefined,
    (signal) => loadSource(client, address, signal).catch(withoutRoute),
    subject,
    { timeless: true },
  );
}

/** The lines of a function in the stacks that also have `callee`. Asks nothing without one. */
export function useCallLines(selection: Selection, name: string, callee: string | undefined): Loaded<Lines> {
  const include = [...(selection.filter?.include ?? []), callee ?? ''];
  const filter = { exclude: [], includeRegex: [], excludeRegex: [], ...selection.filter, include };
  return useLoad(
    callee && `calls ${JSON.stringify(selection)}`,
    (signal) => querier.lines({ ...selection, filter }, name, signal),
    `${tenant.value} ${name} ${callee}`,
  );
}
