/** Numbers with their units. */

import type { Price } from '../api/answers';
import { BYTE_UNITS, TIME_UNITS } from './constants';
import type { ProfileType } from './profile-type';

/** The meaning of a number that the server sends. */
export interface Unit {
  kind: 'time' | 'bytes' | 'count';
  /** The nanoseconds, bytes or items that the value 1 stands for. */
  factor: number;
  /** Set if values are for each second. Processor time for each second is a number of cores. */
  rate?: 'cores' | 'second';
  /** Values are estimates, and get a tilde. */
  isEstimate?: boolean;
  /** Set for the values of a column, which all have one scale. */
  scale?: Scale;
}

interface Scale {
  name: string;
  /** The nanoseconds, bytes or items of the value 1 in this scale. */
  size: number;
  decimals: number;
  /** The head of the column has the name, so the values leave it out. */
  isInHead?: boolean;
}

function byAlias(kind: Unit['kind'], factors: Record<string, number>): [string, Unit][] {
  return Object.entries(factors).flatMap(([aliases, factor]) =>
    aliases.split(' ').map((alias): [string, Unit] => [alias, { kind, factor }]),
  );
}

/** Pyroscope's metadata of a rendered graph has its own name for the time of locks. */
const BY_ALIAS = new Map([...byAlias('time', { ...TIME_UNITS, lock_nanosecond: 1 }), ...byAlias('bytes', BYTE_UNITS)]);
const COUNT: Unit = { kind: 'count', factor: 1 };

/** The unit that a profile names, in any case, singular or plural. An unknown unit is a count. */
export function unitOf(name: string): Unit {
  const lower = name.toLowerCase();
  return BY_ALIAS.get(lower.length > 2 ? lower.replace(/s$/, '') : lower) ?? COUNT;
}

/**
 * The unit in the metadata of a rendered flame graph. CPU time has the unit `samples` there, with their number in a second.
 * Samples of other kinds have the rate 100, which is only a default.
 */
export function unitOfRendered(name: string, units: string, sampleRate: number): Unit {
  const isTime = units === 'samples' && sampleRate > 0 && (name === 'cpu' || sampleRate !== 100);
  return isTime ? { kind: 'time', factor: 1e9 / sampleRate } : unitOf(units);
}

function scaled(value: number, base: number, names: readonly string[], glue: string): string {
  let size = Math.abs(value);
  let at = 0;
  while (size >= base && at < names.length - 1) {
    size /= base;
    at += 1;
  }
  const text = size < 1 ? small(size) : threeDigits(size);
  // Rounding may reach the next unit: 999.96 k is 1 M.
  if (Number(text) >= base && at < names.length - 1) {
    return scaled(Math.sign(value) * base ** (at + 1), base, names, glue);
  }
  return `${sign(value, text)}${text}${names[at] ? glue : ''}${names[at]}`;
}

const trim = (text: string) => (text.includes('.') ? text.replace(/\.?0+$/, '') : text);
const threeDigits = (size: number) => trim(size.toFixed(size >= 100 ? 0 : size >= 10 ? 1 : 2));
const sign = (value: number, text: string) => (value < 0 && text !== '0' ? '−' : '');

const COUNTS = ['', 'k', 'M', 'G', 'T', 'P'];
const BYTES = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const CORES = [
  ['cores', 1e9],
  ['mcores', 1e6],
] as const;
/** Less than one thread is given as the time that it runs or waits in a minute. */
const THREADS = [
  ['threads', 1e9],
  ['s/min', 1e9 / 60],
  ['ms/min', 1e6 / 60],
  ['µs/min', 1e3 / 60],
] as const;

export const capitalised = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);

export function formatCount(value: number): string {
  return scaled(value, 1000, COUNTS, ' ');
}

export function formatBytes(value: number): string {
  return scaled(value, 1024, BYTES, ' ');
}

const TIMES: readonly (readonly [string, number])[] = [
  ['d', 86400e9],
  ['h', 3600e9],
  ['min', 60e9],
  ['s', 1e9],
  ['ms', 1e6],
  ['µs', 1e3],
  ['ns', 1],
];

export function formatNanos(value: number): string {
  const size = Math.abs(value);
  const [name, unit] = TIMES.find(([, unit]) => size >= unit) ?? (['ns', 1] as const);
  const text = unit === 1 ? size.toFixed(0) : threeDigits(size / unit);
  // Rounding may reach the next unit: 59.97 s is 1 min.
  const rounded = Number(text) * unit;
  if (TIMES.some(([, larger]) => larger > unit && rounded >= larger)) return formatNanos(Math.sign(value) * rounded);
  return `${sign(value, text)}${text} ${name}`;
}

const perSecond = ({ kind, rate }: Pick<Unit, 'kind' | 'rate'>) => (rate && kind !== 'time' ? '/s' : '');

/** A sum, a level or a rate, given in the unit of its profile. */
export function formatValue(value: number, { kind, factor, rate, isEstimate, scale }: Unit): string {
  const amount = value * factor;
  const mark = isEstimate && value !== 0 ? '~' : '';
  if (scale) return mark + formatInScale(amount, scale) + (scale.isInHead ? '' : perSecond({ kind, rate }));
  if (kind === 'time') return mark + (rate ? formatLoad(amount / 1e9, rate) : formatNanos(amount));
  return `${mark}${kind === 'bytes' ? formatBytes(amount) : formatCount(amount)}${rate ? '/s' : ''}`;
}

/** A value of a column has at most so many significant digits. */
const COLUMN_DIGITS = 3;

/** The names and sizes of the scales of a unit, the largest first. */
function scalesOf({ kind, rate }: Unit): readonly (readonly [string, number])[] {
  const powers = (names: readonly string[], base: number) =>
    names.map((name, i) => [name, base ** i] as const).reverse();
  if (kind !== 'time') return kind === 'bytes' ? powers(BYTES, 1024) : powers(COUNTS, 1000);
  if (rate === 'second') return THREADS;
  return rate ? CORES : TIMES;
}

/** The unit for all `values` of a column: the scale of the largest, and no more decimals than any of them needs. */
export function columnUnit(unit: Unit, values: readonly number[]): Unit {
  const amounts = values.map((value) => Math.abs(value * unit.factor));
  const largest = amounts.reduce((most, amount) => Math.max(most, amount), 0);
  if (largest === 0) return unit;
  const scales = scalesOf(unit);
  // Rounding may reach the next scale: 999.99 mcores are 1 core.
  const largestIn = (size: number) => Number((largest / size).toPrecision(COLUMN_DIGITS));
  const [name, size] = scales.find(([, size]) => largestIn(size) >= 1) ?? scales.at(-1) ?? ['', 1];
  const digits = Math.floor(Math.log10(largestIn(size))) + 1;
  // Values that are ten times smaller than the largest still have all their digits.
  const finest = { name, size, decimals: Math.max(0, COLUMN_DIGITS + 1 - digits) };
  const needed = (amount: number) => {
    const text = trim((amount / size).toFixed(decimalsOf(amount, finest)));
    return text === '0' && amount > 0 ? finest.decimals : (text.split('.')[1]?.length ?? 0);
  };
  const decimals = amounts.reduce((found, amount) => Math.max(found, needed(amount)), 0);
  return { ...unit, scale: { name, size, decimals } };
}

/** The unit of a column in a table. Its values are bare numbers, and `nameInHead` goes into the head. */
export function tableUnit(unit: Unit, values: readonly number[]): Unit {
  const { scale } = columnUnit(unit, values);
  // A prefix such as `k` is no unit.
  return scale ? { ...unit, scale: { ...scale, isInHead: unit.kind !== 'count' } } : unit;
}

/** The name that the values of a column leave out. */
export const nameInHead = (unit: Unit | undefined) => (unit?.scale?.isInHead ? unit.scale.name + perSecond(unit) : '');

/** The decimals of the scale, or fewer if a value would have too many digits. */
function decimalsOf(amount: number, { size, decimals }: Scale): number {
  const rounded = Number(Math.abs(amount / size).toPrecision(COLUMN_DIGITS));
  return Math.max(0, Math.min(decimals, COLUMN_DIGITS - 1 - Math.floor(Math.log10(rounded))));
}

/** The unit of a column for two values of one row. Both get the decimals of the larger one. */
export function pairUnit(before: number, after: number, unit: Unit): Unit {
  if (!unit.scale) return unit;
  const decimals = decimalsOf(Math.max(Math.abs(before), Math.abs(after)) * unit.factor, unit.scale);
  return { ...unit, scale: { ...unit.scale, decimals } };
}

function formatInScale(amount: number, scale: Scale): string {
  const { name, size } = scale;
  const decimals = decimalsOf(amount, scale);
  const text = Math.abs(amount / size).toFixed(decimals);
  const isTiny = amount !== 0 && Number(text) === 0;
  const number = isTiny ? `< ${(10 ** -decimals).toFixed(decimals)}` : sign(amount, text) + text;
  return name && !scale.isInHead ? `${number} ${number === '1' ? singular(name) : name}` : number;
}

const singular = (name: string) => name.replace(/(core|thread)s$/, '$1');

/** `1.0 cores → 1.2 cores` */
export function formatSides(before: number, after: number, unit: Unit): string {
  const common = pairUnit(before, after, unit.scale ? unit : columnUnit(unit, [before, after]));
  return `${formatValue(before, common)} → ${formatValue(after, common)}`;
}

/** `after - before` as `pairUnit` shows both, so that the numbers on the screen subtract. */
export function formatDifference(before: number, after: number, column: Unit): string {
  const unit = pairUnit(before, after, column);
  const { scale, factor } = unit;
  if (!scale) return formatSigned(after - before, unit);
  const shown = (value: number) => Number(((value * factor) / scale.size).toFixed(scale.decimals));
  return formatSigned(((shown(after) - shown(before)) * scale.size) / factor, unit);
}

/** The unit of a type's rate, or of its level if its values do not add up over time. */
export function rateUnit({ unit, cumulative, onCpu }: ProfileType): Unit {
  return cumulative ? { ...unit, rate: onCpu ? 'cores' : 'second' } : unit;
}

export function haveOneUnit(a: ProfileType, b: ProfileType): boolean {
  const one = rateUnit(a);
  const other = rateUnit(b);
  return one.kind === other.kind && one.factor === other.factor && one.rate === other.rate;
}

/** `rate` is in the unit of the profile for each second: one core is 1e9 nanoseconds. */
export function formatRate(rate: number, type: ProfileType, isEstimate = false): string {
  return formatValue(rate, { ...rateUnit(type), isEstimate });
}

/** Below this, a single value is in millicores. */
const LEAST_CORES = 0.1;

/** Seconds for each second: busy cores, or threads that run or wait. */
function formatLoad(load: number, rate: 'cores' | 'mcores' | 'second'): string {
  const size = Math.abs(load);
  if (rate === 'cores' && size > 0 && size < LEAST_CORES) return formatLoad(load * 1000, 'mcores');
  if (rate === 'second' && size < 0.995) return `${size === 0 ? '0 s' : formatNanos(load * 60e9)} a minute`;
  const text = formatCount(size);
  const name = rate === 'second' ? 'threads' : rate;
  return `${sign(load, text)}${text} ${text === '1' ? singular(name) : name}`;
}

/** Three significant digits of a number below 1. */
function small(value: number): string {
  const digits = Math.min(8, 2 - Math.floor(Math.log10(Math.abs(value))));
  return trim(value.toFixed(digits));
}

export function formatShare(part: number, whole: number): string {
  if (whole === 0) return '0 %';
  const share = (part / whole) * 100;
  if (share !== 0 && Math.abs(share) < 0.01) return '< 0.01 %';
  return `${trim(share.toFixed(Math.abs(share) >= 10 ? 1 : 2))} %`;
}

/** `12.5×` or `1,280×` */
export function formatTimes(value: number, usual: number): string {
  return `${(value / usual).toLocaleString('en', { maximumSignificantDigits: 3 })}×`;
}

/** `+12.3 %`, `30×`, `new` or `gone`. */
export function formatChange(before: number, after: number): string {
  if (before === 0) return after === 0 ? '0 %' : 'new';
  if (after === 0) return 'gone';
  const change = (after / before - 1) * 100;
  if (change >= 1000) return formatTimes(after, before);
  const text = trim(Math.abs(change).toFixed(change >= 100 ? 0 : 1));
  return text === '0' ? '0 %' : `${change < 0 ? '−' : '+'}${text} %`;
}

export const NO_DIFFERENCE = '±0';

/** A difference of two values. */
export function formatSigned(value: number, unit: Unit): string {
  if (value === 0) return NO_DIFFERENCE;
  return `${unit.isEstimate ? '~' : ''}${value > 0 ? '+' : ''}${formatValue(value, { ...unit, isEstimate: false })}`;
}

/** `1,250 USD/mo`. Amounts below 10 have cents. */
export function formatMoney(value: number, { perMonth, currency }: Price): string {
  const size = Math.abs(value * perMonth);
  const digits = size > 0 && size < 9.995 ? 2 : 0;
  const text = size.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });
  return `${value < 0 ? '−' : ''}${text}${currency && ` ${currency}`}/mo`;
}
