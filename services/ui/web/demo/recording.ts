/** Reads the recorded profiles, and writes new ones with their stacks. Both are pprof with one function per location. */

import { Profile, StringTable, type ValueType } from 'pprof-format';

interface ValueName {
  type: string;
  unit: string;
}

export interface Stack {
  /** Function names, the leaf first. */
  frames: readonly string[];
  value: number;
}

export interface Recording {
  sampleType: ValueName;
  periodType: ValueName;
  stacks: readonly Stack[];
}

export async function decode(gzipped: Blob): Promise<Recording> {
  const plain = new Response(gzipped.stream().pipeThrough(new DecompressionStream('gzip')));
  const profile = Profile.decode(new Uint8Array(await plain.arrayBuffer()));
  const text = (index: number | bigint = 0) => profile.stringTable.strings[Number(index)] ?? '';
  const named = (value?: ValueType) => ({ type: text(value?.type), unit: text(value?.unit) });
  const functions = new Map(profile.function.map(({ id, name }) => [id, text(name)]));
  const locations = new Map(profile.location.map(({ id, line }) => [id, functions.get(line[0]?.functionId ?? 0)]));
  return {
    sampleType: named(profile.sampleType[0]),
    periodType: named(profile.periodType),
    stacks: profile.sample.map(({ locationId, value }) => ({
      frames: locationId.map((id) => locations.get(id) ?? ''),
      value: Number(value[0]),
    })),
  };
}

export interface Timing {
  /** Unix milliseconds. */
  start: number;
  /** Milliseconds; 0 for a snapshot. */
  duration: number;
  /** The value of one sample. */
  period: number;
}

export function encode({ sampleType, periodType, stacks }: Recording, timing: Timing): Uint8Array<ArrayBuffer> {
  const stringTable = new StringTable();
  const indexed = ({ type, unit }: ValueName) => ({ type: stringTable.dedup(type), unit: stringTable.dedup(unit) });
  const ids = new Map<string, number>();
  const idOf = (name: string) => ids.get(name) ?? ids.set(name, ids.size + 1).size;
  const sample = stacks.map(({ frames, value }) => ({ locationId: frames.map(idOf), value: [value] }));
  const profile = new Profile({
    stringTable,
    sample,
    sampleType: [indexed(sampleType)],
    periodType: indexed(periodType),
    location: [...ids.values()].map((id) => ({ id, line: [{ functionId: id }] })),
    function: [...ids].map(([name, id]) => ({ id, name: stringTable.dedup(name) })),
    timeNanos: BigInt(timing.start) * 1_000_000n,
    durationNanos: timing.duration * 1_000_000,
    period: timing.period,
  });
  return new Uint8Array(profile.encode());
}
