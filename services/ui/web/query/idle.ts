/** Marks CPU time that is so low that Go's profiler misses a notable part of it. Python's profilers have a mark of the server. */

import type { Mark } from '../api/answers';
import type { SeriesSummary } from '../api/quantities';
import type { ProfileType } from './profile-type';

/** The cores of one instance. Beside the kernel's count, Go programs of 2 to 14 millicores lacked a quarter to a half. */
const NEARLY_IDLE = 0.02;

const UNDERCOUNTED: Mark = {
  id: 'nearly-idle',
  title: 'May be undercounted',
  namesType: false,
  text: 'In a nearly idle program, below 20 mcores, the profiler of Go can miss half of the CPU time, or more.',
};

/** The types that Go's profiler sends beside CPU time. Other profilers lack them, or give them another period. */
const TYPES_OF_GO = /^(goroutines?:.*|(mutex|block):.*:contentions:count)$/;
/** By default, it sends only these. Datadog's profiler for Java has the first one too. */
const DEFAULT_TYPES_OF_GO = ['memory:alloc_objects:count:space:bytes', 'process_cpu:samples:count:cpu:nanoseconds'];

export const hasTypesOfGo = (types: readonly string[]) =>
  types.some((id) => TYPES_OF_GO.test(id)) || DEFAULT_TYPES_OF_GO.every((id) => types.includes(id));

/** `summary` must be that of all stacks of one service, and `types` the ids of all its types. */
export function withIdleMark(
  summary: SeriesSummary,
  { onCpu, unit }: ProfileType,
  types: readonly string[],
): SeriesSummary {
  const cores = (summary.perInstance * unit.factor) / 1e9;
  const isIdle = onCpu && unit.kind === 'time' && !summary.isShortRun && cores > 0 && cores < NEARLY_IDLE;
  // The SDK for Python sends allocations as Go does.
  const isGo = hasTypesOfGo(types) && !summary.marks.some(({ id }) => id === 'python-cpu');
  return isIdle && isGo ? { ...summary, marks: [...summary.marks, UNDERCOUNTED] } : summary;
}
