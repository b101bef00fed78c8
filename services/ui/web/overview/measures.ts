/** The measures of the overview, and the settings with which profilers send them. */

import { RECORDER_SCOPE, SDK_SCOPE_PREFIX } from '../query/constants';
import { haveOneMeasure, type ProfileType, shortTypeOf, typesWithSums } from '../query/profile-type';

/** The value of the label `otel.scope.name` that each profiler sends. */
export const PROFILERS = [
  { name: 'Go', scope: `${SDK_SCOPE_PREFIX}go` },
  { name: 'Java', scope: `${SDK_SCOPE_PREFIX}java` },
  { name: 'Python', scope: `${SDK_SCOPE_PREFIX}python` },
  { name: 'Node.js', scope: `${SDK_SCOPE_PREFIX}nodejs` },
  { name: 'flamectl record', scope: RECORDER_SCOPE },
] as const;
export type Profiler = (typeof PROFILERS)[number]['name'];

export interface Measure {
  name: string;
  /** Each of these short types gets a chart, if the service sends it. */
  words: readonly string[];
  /** A profiler without an entry has no setting for the measure. */
  settings: Partial<Record<Profiler, readonly string[]>>;
}

export const MEASURES: readonly Measure[] = [
  {
    name: 'CPU time',
    words: ['cpu'],
    settings: { Go: ['ProfileCPU'], Java: ['PYROSCOPE_PROFILER_EVENT=itimer'], 'Node.js': ['collectCpuTime: true'] },
  },
  {
    name: 'memory',
    words: ['inuse_space'],
    settings: {
      Go: ['ProfileInuseSpace'],
      Java: ['PYROSCOPE_ALLOC_LIVE=true'],
      Python: ['mem_enabled=True'],
      'flamectl record': ['--type cpu,memory'],
    },
  },
  {
    name: 'allocations',
    words: ['alloc_space'],
    settings: {
      Go: ['ProfileAllocSpace'],
      Java: ['PYROSCOPE_PROFILER_ALLOC=512k'],
      Python: ['mem_enabled=True'],
      'flamectl record': ['--type cpu,memory'],
    },
  },
  {
    name: 'waiting',
    words: ['mutex', 'block', 'off_cpu', 'wall'],
    settings: {
      Go: ['ProfileBlockDuration', 'runtime.SetBlockProfileRate'],
      Java: ['PYROSCOPE_PROFILER_EVENT=wall'],
      // The SDK would send its wall time as CPU time.
      Python: ['flamectl record --type cpu,wall'],
      'flamectl record': ['--type cpu,wall'],
    },
  },
];

/** The types of the charts of a measure. Several stored types of one short type are their sum. */
export function typesOfMeasure({ words }: Measure, stored: readonly string[]): ProfileType[] {
  const types = typesWithSums(stored);
  return words.flatMap((word) => types.find((type) => shortTypeOf(type) === word) ?? []);
}

/**
 * The types that get a chart: those of the known measures, and the first type of each other profile, such as that of goroutines.
 * The other types of a profile count the same events in another unit, so only the menu has them.
 */
export function chartedTypes(stored: readonly string[]): ProfileType[] {
  const profileOf = ({ storedId }: ProfileType) => storedId.split(':')[0];
  const charted = MEASURES.flatMap((measure) => typesOfMeasure(measure, stored));
  for (const type of typesWithSums(stored)) {
    if (!charted.some((one) => profileOf(one) === profileOf(type) || haveOneMeasure(one, type))) charted.push(type);
  }
  return charted;
}
