/** Reads the file that `scripts/demo.mjs` writes, and turns its profiles into pprof again. */

import { Profile, StringTable } from 'pprof-format';

type Labels = Record<string, string>;

interface ValueType {
  type: string;
  unit: string;
}

interface RecordedProfile {
  sampleTypes: ValueType[];
  periodType: ValueType;
  period: number;
  /** Counts from the start of its series. */
  timeMs: number;
  durationMs: number;
  samples: [stack: number, labelSet: number, ...values: number[]][];
}

export interface Series {
  labels: Labels;
  /** Counts from the start of the demo. */
  startMs: number;
  profiles: number[];
}

/** The tables refer to each other by index, so that the profiles share their stacks, and the services their profiles. */
export interface Recording {
  functions: { name: string; file: string; startLine: number }[];
  frames: [fn: number, line: number][];
  /** The leaf is the first frame. */
  stacks: number[][];
  labelSets: Labels[];
  profiles: RecordedProfile[];
  /** The oldest is first. */
  series: Series[];
}

export const RECORDING = new URL('./shop.json.gzip', import.meta.url);

export function decode(gzipped: Blob): Promise<Recording> {
  return new Response(gzipped.stream().pipeThrough(new DecompressionStream('gzip'))).json();
}

function row<T>(table: readonly T[], index: number): T {
  const found = table[index];
  if (found === undefined) throw new Error('The demo data is damaged.');
  return found;
}

/** The ids of pprof begin at 1. */
const idOf = (index: number) => index + 1;
const nanos = (ms: number) => BigInt(ms) * 1_000_000n;

/** Encodes one profile for a series that begins at `start`, in Unix milliseconds. */
export function encode(recording: Recording, index: number, start: number): Uint8Array {
  const { sampleTypes, periodType, period, timeMs, durationMs, samples } = row(recording.profiles, index);
  const stringTable = new StringTable();
  const text = (value: string) => stringTable.dedup(value);
  const valueType = ({ type, unit }: ValueType) => ({ type: text(type), unit: text(unit) });
  const frames = [...new Set(samples.flatMap(([stack]) => row(recording.stacks, stack)))];
  const functions = [...new Set(frames.map((frame) => row(recording.frames, frame)[0]))];
  return new Profile({
    stringTable,
    sampleType: sampleTypes.map(valueType),
    periodType: valueType(periodType),
    period,
    timeNanos: nanos(start + timeMs),
    durationNanos: nanos(durationMs),
    sample: samples.map(([stack, labelSet, ...value]) => ({
      locationId: row(recording.stacks, stack).map(idOf),
      label: Object.entries(row(recording.labelSets, labelSet)).map(([key, str]) => ({
        key: text(key),
        str: text(str),
      })),
      value,
    })),
    location: frames.map((frame) => {
      const [fn, line] = row(recording.frames, frame);
      return { id: idOf(frame), line: [{ functionId: idOf(fn), line }] };
    }),
    function: functions.map((fn) => {
      const { name, file, startLine } = row(recording.functions, fn);
      return { id: idOf(fn), name: text(name), filename: text(file), startLine };
    }),
  }).encode();
}
