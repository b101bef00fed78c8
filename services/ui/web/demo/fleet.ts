/** The services of the demo. README.md names the programs that the stacks come from. */

const CORE = 1e9;
const MIB = 2 ** 20;

/** One profile type of a service. */
export interface Source {
  recording: URL;
  /** A level is a snapshot, such as memory in use. A rate adds up over time. */
  kind: 'rate' | 'level';
  /** The level, or the rate per second, of one pod at the load 1. */
  mean: number;
  /** The value of one sample. */
  period: number;
}

export interface Service {
  name: string;
  version: string;
  /** The load of each pod. */
  pods: readonly number[];
  /** The CPU profile is first. */
  sources: readonly Source[];
  /** The service sent nothing between these times, in minutes before the end of the history. */
  outage?: readonly [number, number];
}

/** A rolling deploy that replaces one pod each minute. The function `slower` and its callees take `factor` times the CPU. */
export const DEPLOY = {
  service: 'demo-prometheus',
  from: '1.7.2',
  to: '1.8.0',
  minutesAgo: 30,
  slower: 'github.com/prometheus/prometheus/scrape.(*scrapeLoop).append',
  factor: 4,
} as const;

/** 19 Hz is a usual rate of profilers that are always on. */
function cpu(recording: URL, cores: number): Source {
  return { recording, kind: 'rate', mean: cores * CORE, period: Math.round(CORE / 19) };
}

function level(recording: URL, mean: number, period: number): Source {
  return { recording, kind: 'level', mean, period };
}

// The bundler finds a file only in this literal form of its URL.
export const SERVICES: readonly Service[] = [
  {
    name: DEPLOY.service,
    version: DEPLOY.from,
    pods: [1, 0.9, 1.05, 1.3],
    sources: [
      cpu(new URL('./go-cpu.pprof', import.meta.url), 0.6),
      level(new URL('./go-inuse.pprof', import.meta.url), 420 * MIB, MIB / 2),
      level(new URL('./go-goroutines.pprof', import.meta.url), 180, 1),
      { recording: new URL('./go-alloc.pprof', import.meta.url), kind: 'rate', mean: 24 * MIB, period: 8 * MIB },
    ],
  },
  {
    name: 'demo-javac',
    version: '3.2.0',
    pods: [1.1, 0.9],
    sources: [
      cpu(new URL('./java-cpu.pprof', import.meta.url), 0.25),
      level(new URL('./java-inuse.pprof', import.meta.url), 640 * MIB, 8 * MIB),
    ],
  },
  {
    name: 'demo-flamestore',
    version: '0.2.0',
    pods: [1, 0.95],
    sources: [cpu(new URL('./rust-cpu.pprof', import.meta.url), 0.35)],
  },
  {
    name: 'demo-mypy',
    version: '5.0.1',
    pods: [1.2, 0.8],
    sources: [cpu(new URL('./python-cpu.pprof', import.meta.url), 0.18)],
    outage: [41, 35],
  },
  {
    name: 'demo-llvm',
    version: '2.4.0',
    pods: [1, 1.1],
    sources: [cpu(new URL('./cpp-cpu.pprof', import.meta.url), 0.14)],
  },
];

export const isDemo = (service: string) => SERVICES.some(({ name }) => name === service);
