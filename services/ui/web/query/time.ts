/** Times as people and URLs write them: `now-1h`, `today-7d`, Unix seconds or milliseconds, or a date. */

const UNIT_MS: Record<string, number> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 7 * 86_400_000,
  M: 30 * 86_400_000,
  mon: 30 * 86_400_000,
  y: 365 * 86_400_000,
};

export const MINUTE = 60_000;
export const HOUR = 3_600_000;
export const DAY = 86_400_000;

/** `1h30m` in milliseconds; `undefined` if it is no duration. */
export function parseDuration(text: string): number | undefined {
  if (!/^(\d+(\.\d+)?(ms|min|mon|[smhdwMy]))+$/.test(text)) return undefined;
  // Beside hours or seconds, as in `1h30M`, and above 12, `M` is meant as minutes.
  if (Number(/([\d.]+)M/.exec(text)?.[1]) > 12) return undefined;
  if (text.includes('M') && /\d(h|s|m(?!on))/.test(text)) return undefined;
  let total = 0;
  for (const [, amount, unit] of text.matchAll(/(\d+(?:\.\d+)?)(ms|min|mon|[smhdwMy])/g)) {
    total += Number(amount) * (UNIT_MS[unit ?? ''] ?? Number.NaN);
  }
  return total;
}

export function formatDuration(ms: number): string {
  for (const [unit, size] of [
    ['d', DAY],
    ['h', HOUR],
    ['m', MINUTE],
    ['s', 1000],
  ] as const) {
    if (ms >= size && ms % size === 0) return `${ms / size}${unit}`;
  }
  let rest = Math.round(ms / 1000);
  let text = '';
  for (const [unit, size] of [
    ['d', 86400],
    ['h', 3600],
    ['m', 60],
    ['s', 1],
  ] as const) {
    const amount = Math.floor(rest / size);
    if (amount > 0) text += `${amount}${unit}`;
    rest -= amount * size;
  }
  return text || '0s';
}

/** A length of time in its largest unit: `22 h`. */
export function roughly(ms: number): string {
  for (const [unit, size] of [
    ['days', DAY],
    ['h', HOUR],
    ['min', MINUTE],
  ] as const) {
    if (ms >= 2 * size) return `${Math.round(ms / size)} ${unit}`;
  }
  return `${Math.max(0, Math.round(ms / 1000))} s`;
}

/** A date, its time and its zone. A plus that was not encoded in an address arrives as a space. */
const DATE = /^(\d{4}-\d\d?-\d\d?)(?:[T ](\d\d?:\d\d(?::\d\d(?:\.\d+)?)?))?(Z|[-+ ]\d\d:?\d\d)?$/;

/**
 * A moment in Unix milliseconds; `undefined` if the text names none. Dates without a zone are local, or UTC if asked. `today` is
 * the last midnight in UTC, where the days of the server's summaries begin.
 */
export function parseTime(text: string, now: number, utc = false): number | undefined {
  const trimmed = text.trim();
  const relative = /^(now|today)(?:\s*([+-])\s*(\S+))?$/.exec(trimmed);
  if (relative) {
    const [, word, sign, duration = '0s'] = relative;
    const base = word === 'now' ? now : Math.floor(now / DAY) * DAY;
    const distance = parseDuration(duration);
    if (distance === undefined) return undefined;
    return sign === '-' ? base - distance : base + distance;
  }
  if (/^\d+$/.test(trimmed)) return sinceEpoch(trimmed, now);
  const date = DATE.exec(trimmed);
  const day = withTwoDigits(date?.[1] ?? '');
  if (!date || !isDay(day)) return undefined;
  const ms = Date.parse(`${day}T${withTwoDigits(date[2] ?? '00:00')}${date[3]?.replace(' ', '+') ?? (utc ? 'Z' : '')}`);
  return Number.isNaN(ms) ? undefined : ms;
}

/**
 * Reads seconds, milliseconds, microseconds or nanoseconds from September 2001 on. Other digits are more likely a date, as are
 * `202701081940` and `2027010819`, which would be seconds in 2034.
 */
function sinceEpoch(digits: string, now: number): number | undefined {
  if (![10, 13, 16, 19].includes(digits.length) || digits.startsWith('0')) return undefined;
  const ms = Number(digits.slice(0, 13).padEnd(13, '0'));
  return digits.length === 13 || ms < now + 365 * DAY ? ms : undefined;
}

/** `9:00` as `09:00`, and `2027-1-8` as `2027-01-08`. */
const withTwoDigits = (text: string) => text.replace(/(?<=^|-)\d(?=[-:]|$)/g, '0$&');

/** Browsers read 30 February as a day in March. */
function isDay(text: string): boolean {
  return new Date(text).toJSON()?.startsWith(text) ?? false;
}

/** A date without a zone gets the offset of the zone that it is read in. Every other text is the same everywhere. */
export function withZone(text: string, utc: boolean): string {
  const date = DATE.exec(text.trim());
  const ms = date && !date[3] ? parseTime(text, 0, utc) : undefined;
  if (ms === undefined) return text;
  const minutes = utc ? 0 : -Math.round(new Date(ms).getTimezoneOffset());
  const clock = new Date(ms + minutes * MINUTE).toISOString().replace(/(:00)?\.000Z$|Z$/, '');
  const size = Math.abs(minutes);
  return clock + (minutes === 0 ? 'Z' : `${minutes < 0 ? '-' : '+'}${pad(Math.floor(size / 60))}:${pad(size % 60)}`);
}

export interface Span {
  from: string;
  until: string;
}

/** The range of a query: the timeline and the flame graph cover the same time. Its last step may be shorter. */
export interface Range {
  start: number;
  end: number;
  step: number;
}

export type Period = Pick<Range, 'start' | 'end'>;

const STEPS = [15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400].map((s) => s * 1000);
const POINTS = 150;

function stepFor(length: number): number {
  // A range of a few seconds is not extended to a usual step.
  if (length < 15_000) return 1000;
  return STEPS.find((step) => length / step <= POINTS) ?? DAY;
}

/** The whole steps that cover a time. */
export function grid(from: number, until: number): Range {
  const step = stepFor(until - from);
  return { start: Math.floor(from / step) * step, end: Math.ceil(until / step) * step, step };
}

export class BadRange extends Error {}

export function resolve(span: Span, now: number, utc = false): Range {
  const from = parseTime(span.from, now, utc);
  const until = parseTime(span.until, now, utc);
  if (from === undefined)
    throw new BadRange(`"${span.from}" is not a time. Try now-1h, 2026-01-31 14:00 or a Unix time.`);
  if (until === undefined)
    throw new BadRange(`"${span.until}" is not a time. Try now, 2026-01-31 15:00 or a Unix time.`);
  if (until <= from) throw new BadRange('The range ends before it begins. Swap the two times.');
  const step = stepFor(until - from);
  // A fixed range is kept exactly, so that other clients give the same numbers for it.
  if (!span.until.includes('now')) return { start: from, end: until, step };
  const length = Math.ceil((until - from) / step) * step;
  // A range that moves with the clock keeps to a grid, so that reloading within a step asks the same again.
  const end = Math.ceil(until / step) * step;
  return { start: end - length, end, step };
}

/** The same length, ending `by` milliseconds earlier. */
export function shift(span: Span, by: number, now: number, utc = false): Span {
  const { start, end } = resolve(span, now, utc);
  if (span.until.includes('now') && span.from.includes('now')) {
    const from = parseTime(span.from, now, utc) ?? start;
    const until = parseTime(span.until, now, utc) ?? end;
    const text = (ms: number) => (ms >= now ? 'now' : `now-${formatDuration(now - ms)}`);
    return { from: text(from - by), until: text(until - by) };
  }
  return { from: String(start - by), until: String(end - by) };
}

const pad = (n: number) => String(n).padStart(2, '0');

/** `2026-01-31 14:05:09`, in local time or UTC. */
export function formatMoment(ms: number, utc: boolean, seconds = true): string {
  const d = new Date(ms);
  const [year, month, day, hour, minute, second] = utc
    ? [d.getUTCFullYear(), d.getUTCMonth(), d.getUTCDate(), d.getUTCHours(), d.getUTCMinutes(), d.getUTCSeconds()]
    : [d.getFullYear(), d.getMonth(), d.getDate(), d.getHours(), d.getMinutes(), d.getSeconds()];
  const time = `${pad(hour)}:${pad(minute)}${seconds ? `:${pad(second)}` : ''}`;
  return `${year}-${pad(month + 1)}-${pad(day)} ${time}`;
}

/** A moment with its zone. */
export function formatInstant(ms: number, utc: boolean): string {
  return `${formatMoment(ms, utc)} ${zoneName(utc, new Date(ms))}`;
}

/** `2026-01-31 14:05:00 – 15:05:00 UTC` */
export function formatPeriod({ start, end }: Period, utc: boolean): string {
  const [from, until] = [formatMoment(start, utc), formatInstant(end, utc)];
  return `${from} – ${from.slice(0, 10) === until.slice(0, 10) ? until.slice(11) : until}`;
}

export function zoneName(utc: boolean, at = new Date()): string {
  if (utc) return 'UTC';
  const minutes = -at.getTimezoneOffset();
  if (minutes === 0) return 'UTC';
  const size = Math.abs(minutes);
  return `UTC${minutes < 0 ? '−' : '+'}${Math.floor(size / 60)}${size % 60 ? `:${pad(size % 60)}` : ''}`;
}

export function describeSpan(span: Span, now: number, utc: boolean): string {
  const last = /^now-(\S+)$/.exec(span.from);
  if (last && span.until === 'now') return `Last ${last[1]}`;
  const days = /^today-(\d+)d$/.exec(span.from)?.[1];
  if (days && span.until === 'today') return days === '1' ? 'Last full day' : `Last ${days} full days`;
  const from = parseTime(span.from, now, utc);
  const until = parseTime(span.until, now, utc);
  if (from === undefined || until === undefined) return `${span.from} – ${span.until}`;
  const withSeconds = until - from < MINUTE;
  const start = formatMoment(from, utc, withSeconds);
  const end = formatMoment(until, utc, withSeconds);
  return `${start} – ${start.slice(0, 10) === end.slice(0, 10) ? end.slice(11) : end}`;
}
