/** The kinds of code, which the server tells for each function. */

import { PROFILING } from '../query/constants';
import table from '../query/types.json' with { type: 'json' };
import { type FlameGraph, TRUNCATED } from './graph';
import type { Tree } from './layout';

export const KINDS = {
  own: 'own code',
  dependency: 'dependency',
  'standard-library': 'standard library',
  runtime: 'runtime',
  unknown: 'unknown origin',
} as const;
export type Kind = keyof typeof KINDS;

export const INFERRED =
  'The sizes and names of the packages decide which are own code. The setting own_code overrides that.';

/** The origin of a function. Library and file are empty if they are unknown. */
export interface Code {
  kind: Kind;
  library: string;
  file: string;
  isKindInferred?: boolean;
  /** Its kind is not own code, but an own function has the same name. */
  hidesOwn?: boolean;
}

/** A function as the server lists it. */
export type FunctionOrigin = Omit<Code, 'kind'> & { name: string; kind: string; total: number };

/** The origin of a frame, if it is known. */
export type CodeOf = (frame: string) => Code | undefined;

/** Stands for the stacks that have no own code. */
export const OUTSIDE = 'outside own code';

/** Whether a frame of `ownCode` stands for stacks, and not for a function. */
export const isBesideOwnCode = (name: string): boolean => name === OUTSIDE || name === PROFILING;

const isWithin = (list: readonly string[], library: string | undefined): boolean =>
  list.some((one) => library?.startsWith(one) && /^$|^[./\\]/.test(library.slice(one.length)));

const isBuiltIn = (kind: Kind | undefined): boolean => kind === 'runtime' || kind === 'standard-library';

export const mayBeOwn = (kind: Kind | undefined): boolean => kind === undefined || kind === 'own' || kind === 'unknown';

export const isKind = (text: string): text is Kind => Object.hasOwn(KINDS, text);

/**
 * A bare name can stand for functions of several files. It gets the kind that has the largest total among them, and the
 * library and the file of the first function of that kind.
 */
export function codeByName(functions: readonly FunctionOrigin[]): Map<string, Code> {
  const ofKinds = new Map<string, { code: Code; total: number }>();
  const largest = new Map<string, { code: Code; total: number }>();
  for (const { name, kind, library, file, isKindInferred, total } of functions) {
    if (!isKind(kind)) continue;
    const sum = ofKinds.get(`${kind} ${name}`) ?? { code: { kind, library, file, isKindInferred }, total: 0 };
    sum.total += total;
    ofKinds.set(`${kind} ${name}`, sum);
    if (sum.total > (largest.get(name)?.total ?? -1)) largest.set(name, sum);
  }
  for (const [name, { code }] of largest) {
    if (code.kind !== 'own' && ofKinds.has(`own ${name}`)) code.hidesOwn = true;
  }
  return new Map([...largest].map(([name, { code }]) => [name, code]));
}

/** The self value of each kind. */
export function selfByKind({ names, name, self }: FlameGraph, codeOf: CodeOf): Map<Kind, number> {
  const kinds = names.map((one) => (one === TRUNCATED ? undefined : codeOf(one)?.kind));
  const sums = new Map<Kind, number>();
  for (let node = 1; node < self.length; node += 1) {
    const kind = kinds[name[node] ?? 0];
    if (kind) sums.set(kind, (sums.get(kind) ?? 0) + (self[node] ?? 0));
  }
  return sums;
}

/**
 * Removes the frames of other code, and adds their values to the nearest caller that stays. Frames of an unknown kind
 * stay, except for truncated frames without an own caller. All stacks without own code become the frame `OUTSIDE`.
 * The work of a profiler becomes `PROFILING`, also below an own handler, and so does that of an agent without one.
 */
export function ownCode(source: Tree, codeOf: CodeOf, isKept = mayBeOwn): Tree {
  const names = [...source.names, PROFILING, OUTSIDE];
  const ofProfiler = source.names.map((one) => isWithin(table.profilers, codeOf(one)?.library));
  const ofAgent = source.names.map((one) => isWithin(table.agents, codeOf(one)?.library));
  const builtIn = source.names.map((one) => isBuiltIn(codeOf(one)?.kind));
  const stays = source.names.map((one) => isKept(codeOf(one)?.kind));
  const parent = [0];
  const name = [source.name[0] ?? 0];
  const children = new Map<number, number>();
  const childOf = (above: number, id: number) => {
    const key = above * names.length + id;
    if (!children.has(key)) {
      children.set(key, parent.length);
      parent.push(above);
      name.push(id);
    }
    return children.get(key) ?? 0;
  };
  // For each node: the nearest frame that stays, and the frame that gets its value.
  const kept = new Uint32Array(source.count);
  const target = new Uint32Array(source.count);
  const isProfiling = new Uint8Array(source.count);
  const isInAgent = new Uint8Array(source.count);
  for (let node = 1; node < source.count; node += 1) {
    const above = source.parent[node] ?? 0;
    const id = source.name[node] ?? 0;
    const caller = kept[above] ?? 0;
    const isForeignRest = above > 0 && (caller === 0 || isProfiling[above] === 1) && names[id] === TRUNCATED;
    const isShown = stays[id] && !isForeignRest;
    kept[node] = isShown ? childOf(caller, id) : caller;
    // An SDK also calls the own code to which it gives labels.
    isProfiling[node] = !isShown && (ofProfiler[id] || isProfiling[above]) ? 1 : 0;
    // An agent also wraps other libraries, whose work stays theirs.
    isInAgent[node] = kept[node] === 0 && (ofAgent[id] || (builtIn[id] && isInAgent[above])) ? 1 : 0;
    target[node] =
      isProfiling[node] || isInAgent[node] ? childOf(0, names.length - 2) : kept[node] || childOf(0, names.length - 1);
  }
  const selves = source.selves.map((self) => {
    const sums = new Float64Array(parent.length);
    target.forEach((to, node) => {
      sums[to] = (sums[to] ?? 0) + (self[node] ?? 0);
    });
    return sums;
  });
  return { names, count: parent.length, parent: Uint32Array.from(parent), name: Uint32Array.from(name), selves };
}
