/** Profiles of a Go program whose stacks and lines a test chooses. */

import { Profile, StringTable } from 'pprof-format';
import { push } from './server';

/** Frames from the root, each with its line after a colon; seconds of CPU; labels. */
export type Sample = readonly [string, number, Record<string, string>?];

/** Sends a profile as the Go SDK does: with files, lines, and the types `samples` and `cpu`. */
export function sendGo(url: string, name: string, from: number, seconds: number, samples: readonly Sample[]) {
  const stringTable = new StringTable();
  const text = (value: string) => stringTable.dedup(value);
  const frames = [...new Set(samples.flatMap(([stack]) => stack.split(';')))];
  const fileOf = (frame: string) =>
    frame.startsWith('main.')
      ? 'github.com/acme/shop/main.go'
      : frame.startsWith('github.com/')
        ? 'github.com/klauspost/compress@v1.18.0/gzip/gzip.go'
        : `${frame.split('.')[0]}/source.go`;
  const cpu = { type: text('cpu'), unit: text('nanoseconds') };
  const profile = new Profile({
    stringTable,
    sampleType: [{ type: text('samples'), unit: text('count') }, cpu],
    periodType: cpu,
    period: 1e7,
    sample: samples.map(([stack, value, labels = {}]) => ({
      locationId: stack
        .split(';')
        .map((frame) => frames.indexOf(frame) + 1)
        .reverse(),
      value: [Math.round(value * 100), Math.round(value * 1e9)],
      label: Object.entries(labels).map(([key, one]) => ({ key: text(key), str: text(one) })),
    })),
    location: frames.map((frame, i) => ({
      id: i + 1,
      line: [{ functionId: i + 1, line: Number(frame.split(':')[1] ?? 1) }],
    })),
    function: frames.map((frame, i) => ({
      id: i + 1,
      name: text(frame.split(':')[0] ?? ''),
      filename: text(fileOf(frame)),
    })),
    timeNanos: BigInt(from) * 1_000_000_000n,
    durationNanos: seconds * 1e9,
  });
  return push(url, { name, format: 'pprof' }, new Uint8Array(profile.encode()));
}
