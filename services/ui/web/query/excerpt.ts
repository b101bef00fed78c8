/** Chooses the lines of a file that a listing shows. */

export interface LineRange {
  first: number;
  last: number;
}

const CONTEXT = 4;
/** A shorter gap is shown, because its button would take as much room. */
const MIN_GAP = 8;

/** The ranges around some lines, in order and with gaps between them. `opened` are ranges that a user has asked for. */
export function excerpt(lines: readonly number[], opened: readonly LineRange[], count: number): LineRange[] {
  const near = lines.filter((line) => line > 0).map((line) => ({ first: line - CONTEXT, last: line + CONTEXT }));
  const ranges: LineRange[] = [];
  for (const range of [...near, ...opened].sort((a, b) => a.first - b.first)) {
    const first = range.first <= MIN_GAP ? 1 : range.first;
    const last = range.last > count - MIN_GAP ? count : range.last;
    const previous = ranges.at(-1);
    if (previous && first <= previous.last + MIN_GAP) previous.last = Math.max(previous.last, last);
    else if (first <= last) ranges.push({ first, last });
  }
  return ranges;
}

/**
 * The lines with `defer` whose calls run at `line`, if that ends a function of Go. A profile has the end as their caller,
 * so the time of a lock lies at a closing brace.
 */
export function deferredAt(text: readonly string[], line: number): number[] {
  if (!/^(\}|\s*return\b[^(]*)$/.test(text[line - 1] ?? '')) return [];
  const start = text.slice(0, line).findLastIndex((one) => one.startsWith('func '));
  if (start < 0) return [];
  return text.slice(start, line).flatMap((one, i) => (/^\s*defer\s/.test(one) ? [start + i + 1] : []));
}
