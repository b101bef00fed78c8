/** Profile types: their names for people, their units, and how values become rates. */

import { type Unit, unitOf } from './units';

export type { Unit };

export interface ProfileType {
  /** The type in requests and links: a full id, or a word such as `cpu` for a sum of types. */
  id: string;
  /** The full id. Of a sum, it is that of the type that gives the unit. */
  storedId: string;
  /** `CPU`, `Memory`, …: where lists put it. */
  group: string;
  title: string;
  description: string;
  unit: Unit;
  /** Values add up over time, so that a sum divided by its time is a rate. Others are levels: memory in use, goroutines. */
  cumulative: boolean;
  /** Values are time on a processor. Wall-clock time and time spent waiting are not. */
  onCpu: boolean;
}

interface Known {
  group: string;
  title: string;
  description: string;
}

/** By sample type, or by profile name and sample type where the sample type alone is not clear. */
const KNOWN: Record<string, Known> = {
  'process_cpu:cpu': { group: 'CPU', title: 'CPU time', description: 'Time spent running on a processor' },
  'process_cpu:samples': {
    group: 'CPU',
    title: 'CPU samples',
    description: 'How often the profiler found the code running',
  },
  wall: { group: 'CPU', title: 'Wall-clock time', description: 'Time that passed, running or waiting' },
  'wall:cpu': { group: 'CPU', title: 'CPU time (wall profile)', description: 'Time spent running on a processor' },
  off_cpu: { group: 'CPU', title: 'Off-CPU time', description: 'Time spent waiting instead of running' },
  'off_cpu:events': { group: 'CPU', title: 'Off-CPU time', description: 'Time spent waiting instead of running' },
  alloc_space: { group: 'Memory', title: 'Allocated bytes', description: 'Memory allocated, freed or not' },
  alloc_objects: { group: 'Memory', title: 'Allocations', description: 'Objects allocated, freed or not' },
  inuse_space: { group: 'Memory', title: 'Memory in use', description: 'Memory allocated and not yet freed' },
  'memory:space': {
    group: 'Memory',
    title: 'Memory in use (space)',
    description: 'Memory allocated and not yet freed',
  },
  inuse_objects: { group: 'Memory', title: 'Objects in use', description: 'Objects allocated and not yet freed' },
  alloc_in_new_tlab_bytes: {
    group: 'Memory',
    title: 'Allocated bytes (TLAB)',
    description: 'Memory allocated in new thread-local buffers',
  },
  alloc_in_new_tlab_objects: {
    group: 'Memory',
    title: 'Allocations (TLAB)',
    description: 'Objects allocated in new thread-local buffers',
  },
  alloc_outside_tlab_bytes: {
    group: 'Memory',
    title: 'Allocated bytes (outside TLAB)',
    description: 'Memory allocated outside thread-local buffers',
  },
  alloc_outside_tlab_objects: {
    group: 'Memory',
    title: 'Allocations (outside TLAB)',
    description: 'Objects allocated outside thread-local buffers',
  },
  alloc_sample_bytes: {
    group: 'Memory',
    title: 'Allocated bytes (sampled)',
    description: 'Memory allocated, estimated from samples',
  },
  alloc_sample_objects: {
    group: 'Memory',
    title: 'Allocation samples',
    description: 'Counts the samples of the profiler, not the objects allocated',
  },
  malloc_bytes: { group: 'Memory', title: 'Native allocated bytes', description: 'Memory allocated with malloc' },
  malloc_objects: { group: 'Memory', title: 'Native allocations', description: 'Calls of malloc' },
  live: { group: 'Memory', title: 'Live objects', description: 'Objects that survived garbage collection' },
  'mutex:delay': { group: 'Contention', title: 'Mutex delay', description: 'Time spent waiting for mutexes' },
  'mutex:contentions': {
    group: 'Contention',
    title: 'Mutex contentions',
    description: 'How often a mutex was waited for',
  },
  'block:delay': { group: 'Contention', title: 'Block delay', description: 'Time spent blocked on synchronisation' },
  'block:contentions': {
    group: 'Contention',
    title: 'Block events',
    description: 'How often code blocked on synchronisation',
  },
  goroutine: { group: 'Concurrency', title: 'Goroutines', description: 'Goroutines that exist' },
  goroutines: { group: 'Concurrency', title: 'Goroutines', description: 'Goroutines that exist' },
  goroutine_leak: { group: 'Concurrency', title: 'Leaked goroutines', description: 'Goroutines that can never go on' },
  exception: { group: 'Errors', title: 'Exceptions', description: 'Exceptions thrown' },
  'exceptions:samples': { group: 'Errors', title: 'Exceptions', description: 'Exceptions thrown' },
};

/** The sample types that the server treats as levels (`QuantityKind::of` in `crates/profiles/flamegraph`). */
const LEVELS = /^(inuse_|goroutine|live_|heap-live-|(live|space|objects|threads?|threadcreate)$)/;

/** The name of a profile decides only if the sample type does not: agents send wall-clock time as `process_cpu`, too. */
function isOnCpu(name: string, sample: string): boolean {
  if (/off.?cpu|wall/i.test(sample) || /off.?cpu/i.test(name)) return false;
  return (
    /^(cpu([_-]?(time|clock))?|task-clock|itimer)$/i.test(sample) || (name === 'process_cpu' && sample === 'samples')
  );
}

const GROUPS = ['CPU', 'Memory', 'Contention', 'Concurrency', 'Errors', 'Other'];

/** The entry of `KNOWN` that describes a type, or the empty string. */
function keyOf(id: string): string {
  const [name = '', sample = ''] = id.split(':');
  return [`${name}:${sample}`, sample].find((key) => Object.hasOwn(KNOWN, key)) ?? '';
}

export function profileType(id: string): ProfileType {
  const [name = '', sample = '', unit = ''] = id.split(':');
  const known = KNOWN[keyOf(id)];
  const measured = unitOf(unit);
  const words = `${name} ${sample}`.replaceAll('_', ' ').trim();
  return {
    id,
    storedId: id,
    group: known?.group ?? 'Other',
    title: known?.title ?? (words || id),
    description: known?.description ?? `${sample} in ${unit}`,
    unit: measured,
    cumulative: !LEVELS.test(sample),
    onCpu: measured.kind === 'time' && isOnCpu(name, sample),
  };
}

/** The most useful first: CPU, then what is allocated, then the rest by group. */
export function compareTypes(a: ProfileType, b: ProfileType): number {
  const order = Object.keys(KNOWN);
  const rank = ({ storedId, group }: ProfileType) => {
    const known = order.indexOf(keyOf(storedId));
    return GROUPS.indexOf(group) * 1000 + (known < 0 ? 999 : known);
  };
  return rank(a) - rank(b) || a.id.localeCompare(b.id);
}

/** The title without the profiler or the part that it names in brackets. */
const measureOf = ({ title }: ProfileType) => title.replace(/ \(.*\)$/, '');

/** The types that the server adds up for a word. `storedId` gives their unit. */
export function sumOf(word: string, storedId: string): ProfileType {
  const type = profileType(storedId);
  return { ...type, id: word, title: measureOf(type) };
}

/** Agents send the number of samples beside their time. It has the same graph, in a unit that says less. */
export function withoutSampleCounts(ids: readonly string[]): string[] {
  const profileOf = (id: string) => id.split(':')[0];
  const timed = new Set(ids.filter((id) => profileType(id).unit.kind === 'time').map(profileOf));
  return ids.filter((id) => !(/^[^:]*:samples:count:/.test(id) && timed.has(profileOf(id))));
}

const SUMS = new Map([
  ['CPU time', 'cpu'],
  ['Memory in use', 'inuse_space'],
  ['Allocated bytes', 'alloc_space'],
  ['Allocations', 'alloc_objects'],
]);

/** The entries of a menu of types. Several types of one measure come after their sum. */
export function typesWithSums(ids: readonly string[]): ProfileType[] {
  const types = ids.map(profileType).sort(compareTypes);
  return types.flatMap((type) => {
    const word = SUMS.get(measureOf(type));
    const alike = types.filter((one) => measureOf(one) === measureOf(type));
    if (!word || alike.length < 2 || alike[0] !== type) return [type];
    const description = 'The sum of the following types, as far as they can be added';
    return [{ ...sumOf(word, type.id), title: `${measureOf(type)} (sum)`, description }, type];
  });
}
