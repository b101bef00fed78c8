/** Hides the stacks without own code, such as those of idle threads. It is a filter of stacks, so all numbers of a page follow it. */

import { type Selection, typeOf } from '../api/querier';
import { ownEntries, patternOf } from '../flame/own-stacks';
import { countsIdleThreads, shortTypeOf } from '../query/profile-type';
import { loadKinds } from './kinds';
import { type Loaded, useLoad } from './load';
import { location } from './location';
import { querier, tenant } from './session';

/** Idle threads fill most of the graph, so own frames can be small. */
const NODES = 65_536;
/** The server limits the size of a filter. Smaller entries are hidden too, and count as hidden. */
const MOST_ENTRIES = 100;
/** A smaller share is an error of rounding. */
const LEAST_HIDDEN = 1e-6;

export interface OwnStacks {
  /** Matches a frame of each stack that stays. */
  pattern: string;
  hiddenShare: number;
  /** The own functions that count as library code, because a larger function of a library has their name. */
  hiddenOwn: string[];
}

/** One filter for all selections. It is `null` unless they have stacks with own code, and others. */
export async function loadOwnStacks(selections: readonly Selection[], signal: AbortSignal): Promise<OwnStacks | null> {
  const [codeOf, ...graphs] = await Promise.all([
    loadKinds(selections, signal),
    ...selections.map((one) => querier.graphByName({ ...one, values: 'sum' }, NODES, signal)),
  ]);
  const entries = graphs.flatMap((graph) => [...ownEntries(graph, codeOf)]).sort(([, a], [, b]) => b - a);
  const names = [...new Set(entries.map(([name]) => name))].slice(0, MOST_ENTRIES);
  const kept = entries.filter(([name]) => names.includes(name)).reduce((sum, [, value]) => sum + value, 0);
  const hiddenShare = 1 - kept / graphs.reduce((sum, { total }) => sum + total, 0);
  if (kept === 0 || hiddenShare < LEAST_HIDDEN) return null;
  const hiddenOwn = new Set(graphs.flatMap((graph) => graph.names.filter((name) => codeOf(name)?.hidesOwn)));
  return { pattern: patternOf(names), hiddenShare, hiddenOwn: [...hiddenOwn] };
}

export function withOwnStacks(selection: Selection, own: OwnStacks | null | undefined): Selection {
  if (!own) return selection;
  const { filter } = selection;
  return { ...selection, filter: { ...filter, includeRegex: [...(filter?.includeRegex ?? []), own.pattern] } };
}

export interface OwnStacksSwitch {
  isOn: boolean;
  answer: Loaded<OwnStacks | null>;
  /** The selection to show. It is `undefined` while the filter is wanted and still unknown. */
  apply(selection: Selection | undefined): Selection | undefined;
}

export function useOwnStacks(asked: readonly (Selection | undefined)[]): OwnStacksSwitch {
  // The timeline shows all profiles, also if one is chosen.
  const selections = asked.flatMap((one) => (one && countsIdleThreads(typeOf(one)) ? { ...one, profiles: [] } : []));
  // Nearly all of a block profile is threads that wait for work.
  const usual = selections.some((one) => shortTypeOf(typeOf(one)) === 'block') ? 'own' : 'all';
  const isOn = selections.length > 0 && (location.value.params.get('stacks') ?? usual) === 'own';
  const answer = useLoad(
    selections.length > 0 ? JSON.stringify(selections) : undefined,
    (signal) => loadOwnStacks(selections, signal),
    `${tenant.value} ${selections.map(({ type, selector }) => type + selector)}`,
    { priority: isOn ? 'main' : 'side' },
  );
  return {
    isOn,
    answer,
    apply(selection) {
      if (!selection || !isOn) return selection;
      return answer.data === undefined ? undefined : withOwnStacks(selection, answer.data);
    },
  };
}
