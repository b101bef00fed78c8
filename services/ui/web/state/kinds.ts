import { useRef } from 'preact/hooks';
import { missing } from '../api/client';
import { kindOf, loadCosts } from '../api/costs';
import { lookup, type Selection } from '../api/querier';
import { type FlameGraph, TRUNCATED } from '../flame/graph';
import { type CodeOf, codeByName, type FunctionOrigin } from '../flame/kinds';
import { functionOf, withoutFolders } from '../flame/names';
import { parseQuery } from '../query/selector';
import { rangeOfKinds } from '../query/summary-ranges';
import { DAY, type Period } from '../query/time';
import { useLoad } from './load';
import { client, tenant } from './session';
import { loadWidened } from './widened';

const MOST_FUNCTIONS = 10_000;
const MANY_DAYS = 10 * DAY;
const NOT_YET: CodeOf = () => undefined;

function loadFunctions(selection: Selection, signal: AbortSignal): Promise<FunctionOrigin[]> {
  const exact = lookup(selection.range);
  return loadWidened(rangeOfKinds(exact), exact, (period) => functionsIn(selection, period, signal));
}

async function functionsIn({ type, selector }: Selection, { start, end }: Period, signal: AbortSignal) {
  const question = new URLSearchParams({
    query: type + selector,
    from: String(start),
    until: String(end),
    by: 'function',
    sort: 'total',
    limit: String(MOST_FUNCTIONS),
    round: 'true',
  });
  const { rows } = await loadCosts(client, question, signal);
  return rows.map((row) => ({ library: '', file: '', ...row, kind: kindOf(row) }));
}

export async function loadKinds(selections: readonly Selection[], signal: AbortSignal): Promise<CodeOf> {
  return kindsOf((await Promise.all(selections.map((one) => loadFunctions(one, signal)))).flat());
}

export function kindsOf(functions: readonly FunctionOrigin[]): CodeOf {
  const kinds = codeByName(functions);
  // Costs have the name of the file beside that of the function.
  const inFiles = codeByName(functions.map((one) => ({ ...one, name: `${one.name} (${one.file})` })));
  return (frame) => kinds.get(frame) ?? kinds.get(functionOf(frame)) ?? inFiles.get(withoutFolders(functionOf(frame)));
}

/**
 * Whether the graph of a selection should come with its kinds. A whole service has them in its summaries, which are quicker to
 * read for many days. The main package is found for each service, so several services need their costs too.
 */
export function comesWithGraph({ selector, range }: Selection): boolean {
  const matchers = parseQuery(selector)?.matchers ?? [];
  const namesService = matchers.some(({ name, op }) => name === 'service_name' && op === '=');
  return namesService && (range.end - range.start < MANY_DAYS || matchers.length > 1);
}

/**
 * The kinds, libraries and files of the frames of a graph that is already shown. None is known until they arrive, and the result is
 * `undefined` if they fail.
 */
export function useKinds(selections: readonly Selection[], graph: FlameGraph | undefined): CodeOf | undefined {
  const subject = `${tenant.value} ${selections.map(({ type, selector }) => type + selector)}`;
  const latest = useRef<{ subject: string; codeOf: CodeOf; asked: ReadonlySet<string> }>(undefined);
  const question = JSON.stringify([selections.map(({ range }) => range), graph?.names.length]);
  const { data, error } = useLoad(
    graph && selections.length > 0 ? question : undefined,
    async (signal) => {
      // The server merges the stacks again, so a refresh asks only if it has brought new functions.
      const known = latest.current?.subject === subject ? latest.current : undefined;
      if (known && graph?.names.every((name) => name === TRUNCATED || known.asked.has(name) || known.codeOf(name)))
        return known.codeOf;
      const codeOf = await loadKinds(selections, signal);
      if (!missing.has(signal)) latest.current = { subject, codeOf, asked: new Set(graph?.names) };
      return codeOf;
    },
    subject,
  );
  return selections.length === 0 ? undefined : (data ?? (error ? undefined : NOT_YET));
}

export const isLoading = (kinds: CodeOf | undefined) => kinds === NOT_YET;
