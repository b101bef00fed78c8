/** Reads the recorded profiles, and writes new ones with their stacks. Both are pprof with one function per location. */

import { Profile, type ValueType } from 'pprof-format';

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

/** Writes protobuf into one growing buffer. The encoder of `pprof-format` is too slow for a thousand profiles. */
class Writer {
  private bytes = new Uint8Array(1 << 16);
  private length = 0;

  private reserve(more: number) {
    if (this.length + more <= this.bytes.length) return;
    const larger = new Uint8Array(2 * (this.length + more));
    larger.set(this.bytes);
    this.bytes = larger;
  }

  /** Not with bit operations: values have more than 32 bits. */
  varint(value: number) {
    this.reserve(10);
    let rest = value;
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.bytes[this.length++] = (rest % 0x80) | 0x80;
    this.bytes[this.length++] = rest;
  }

  number(field: number, value: number) {
    this.varint(field * 8);
    this.varint(value);
  }

  text(field: number, content: Uint8Array) {
    this.varint(field * 8 + 2);
    this.varint(content.length);
    this.reserve(content.length);
    this.bytes.set(content, this.length);
    this.length += content.length;
  }

  /** A message whose length is known after `write`. */
  message(field: number, write: () => void) {
    this.varint(field * 8 + 2);
    this.varint(0);
    const start = this.length;
    write();
    const size = this.length - start;
    if (size < 0x80) {
      this.bytes[start - 1] = size;
      return;
    }
    const content = this.bytes.slice(start, this.length);
    // The field numbers of pprof have one byte.
    this.length = start - 2;
    this.text(field, content);
  }

  result(): Uint8Array<ArrayBuffer> {
    return this.bytes.slice(0, this.length);
  }
}

/** The recordings have a fixed number of names. */
const encoded = new Map<string, Uint8Array>();

function utf8(text: string): Uint8Array {
  const bytes = encoded.get(text) ?? new TextEncoder().encode(text);
  encoded.set(text, bytes);
  return bytes;
}

/** The field numbers are those of `profile.proto`. A name has one number for its string, its function and its location. */
export function encode({ sampleType, periodType, stacks }: Recording, timing: Timing): Uint8Array<ArrayBuffer> {
  const out = new Writer();
  const ids = new Map<string, number>();
  const idOf = (name: string) => ids.get(name) ?? ids.set(name, ids.size + 1).size;
  for (const { frames, value } of stacks) {
    out.message(2, () => {
      out.message(1, () => {
        for (const name of frames) out.varint(idOf(name));
      });
      out.number(2, value);
    });
  }
  for (const id of ids.values()) {
    out.message(4, () => {
      out.number(1, id);
      out.message(4, () => out.number(1, id));
    });
    out.message(5, () => {
      out.number(1, id);
      out.number(2, id);
    });
  }
  const valueType = (field: number, { type, unit }: ValueName) =>
    out.message(field, () => {
      out.number(1, idOf(type));
      out.number(2, idOf(unit));
    });
  valueType(1, sampleType);
  valueType(11, periodType);
  for (const text of ['', ...ids.keys()]) out.text(6, utf8(text));
  // As a float, the time in nanoseconds is off by up to 128. The added microsecond keeps it within its millisecond.
  out.number(9, timing.start * 1e6 + 1000);
  out.number(10, timing.duration * 1e6);
  out.number(12, timing.period);
  return out.result();
}
