/** Writes the few protobuf messages whose answers come as files. */

import type { Selection } from './querier';

type Field = readonly [number, string | number | Uint8Array | undefined];

function varint(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  while (rest >= 0x80) {
    // Not with bit operations: times in milliseconds have more than 32 bits.
    bytes.push((rest % 0x80) | 0x80);
    rest = Math.floor(rest / 0x80);
  }
  bytes.push(rest);
  return bytes;
}

export function message(fields: readonly Field[]): Uint8Array<ArrayBuffer> {
  const bytes: number[] = [];
  for (const [field, value] of fields) {
    if (value === undefined) continue;
    if (typeof value === 'number') {
      bytes.push(...varint(field * 8), ...varint(value));
      continue;
    }
    const content = typeof value === 'string' ? new TextEncoder().encode(value) : value;
    bytes.push(...varint(field * 8 + 2), ...varint(content.length), ...content);
  }
  return Uint8Array.from(bytes);
}

/** `querier.v1.SelectMergeProfileRequest`. */
export function selectMergeProfile(selection: Selection): Uint8Array<ArrayBuffer> {
  const { type, selector, range, filter, callSite = [], profiles = [], traces = [] } = selection;
  const each = (field: number, texts: readonly string[] = []): Field[] => texts.map((text) => [field, text]);
  const frames = message([
    ...each(1, filter?.include),
    ...each(2, filter?.exclude),
    ...each(3, filter?.includeRegex),
    ...each(4, filter?.excludeRegex),
  ]);
  const stacks = message([
    ...callSite.map((name): Field => [1, message([[1, name]])]),
    [3, frames.length > 0 ? frames : undefined],
  ]);
  return message([
    [1, type],
    [2, selector],
    [3, range.start],
    // The call includes the end, and a range of the UI does not.
    [4, range.end - 1],
    [6, stacks.length > 0 ? stacks : undefined],
    ...each(7, profiles),
    ...each(8, traces),
  ]);
}
