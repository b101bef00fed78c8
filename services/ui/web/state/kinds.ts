import { useRef } from 'preact/hooks';
import { missing } from '../api/client';
import { type Cost, loadCosts } from '../api/costs';
import { lookup, type Selection } from '../api/querier';
import { type FlameGraph, TRUNCATED } from '../flame/graph';
import { type KindOf, kindsByName } from '../flame/kinds';
import { functionOf } from '../flame/names';
import { useLoad } from './load';
import { client, tenant } from './session';

const MOST_FUNCTIONS = 10_000;
const NOT_YET: KindOf = () => undefined;

async function loadFunctions({ type, selector, range }: Selection, signal: AbortSignal): Promise<Cost[]> {
  const { start, end } = lookup(range);
  const question = new URLSearchParams({
    query: type + selector,
    from: String(start),
    until: String(end),
    by: 'function',
    sort: 'total',
    limit: String(MOST_FUNCTIONS),
    round: 'true',
  });
  return (await loadCosts(client, question, signal)).rows;
}

/**
 * The kinds of the frames of a graph that is already shown. No kind is known until they arrive, and the result is
 * `undefined` if they fail.
 */
export function useKinds(selections: readonly Selection[], graph: FlameGraph | undefined): KindOf | undefined {
  const subject = `${tenant.value} ${selections.map(({ type, selector }) => type + selector)}`;
  const latest = useRef<{ subject: string; kindOf: KindOf; asked: ReadonlySet<string> }>(undefined);
  const question = JSON.stringify([selections.map(({ range }) => range), graph?.names.length]);
  const { data, error } = useLoad(
    graph && selections.length > 0 ? question : undefined,
    async (signal) => {
      // The server merges the stacks again, so a refresh asks only if it has brought new functions.
      const known = latest.current?.subject === subject ? latest.current : undefined;
      if (known && graph?.names.every((name) => name === TRUNCATED || known.asked.has(name) || known.kindOf(name)))
        return known.kindOf;
      const kinds = kindsByName((await Promise.all(selections.map((one) => loadFunctions(one, signal)))).flat());
      const kindOf: KindOf = (frame) => kinds.get(frame) ?? kinds.get(functionOf(frame));
      if (!missing.has(signal)) latest.current = { subject, kindOf, asked: new Set(graph?.names) };
      return kindOf;
    },
    subject,
  );
  return selections.length === 0 ? undefined : (data ?? (error ? undefined : NOT_YET));
}

export const isLoading = (kinds: KindOf | undefined) => kinds === NOT_YET;
