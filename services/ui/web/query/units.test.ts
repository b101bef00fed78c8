import { expect, test } from 'vitest';
import { readSeries } from '../api/quantities';
import { sequence } from '../flame/synthetic';
import { formatTotal } from './lead';
import { compareTypes, profileType, typesWithSums } from './profile-type';
import {
  columnUnit,
  formatBytes,
  formatChange,
  formatCount,
  formatDifference,
  formatMoney,
  formatNanos,
  formatRate,
  formatShare,
  formatValue,
  nameInHead,
  pairUnit,
  rateUnit,
  tableUnit,
  unitOf,
  unitOfRendered,
} from './units';

const CPU = profileType('process_cpu:cpu:nanoseconds:cpu:nanoseconds');

test('numbers carry their units', () => {
  expect(formatNanos(1.41e12)).toBe('23.5 min');
  expect(formatNanos(999)).toBe('999 ns');
  expect(formatNanos(59.97e9)).toBe('1 min');
  expect(formatBytes(1536)).toBe('1.5 KiB');
  expect(formatBytes(0)).toBe('0 B');
  expect(formatCount(999_960)).toBe('1 M');
  expect(formatShare(1, 3)).toBe('33.3 %');
  expect(formatShare(1, 1e9)).toBe('< 0.01 %');
});

test.each([
  ['ns nanosecond nanoseconds Nanoseconds lock_nanoseconds', '1.5 µs'],
  ['us µs μs microsecond microseconds', '1.5 ms'],
  ['ms millisecond milliseconds', '1.5 s'],
  ['s sec secs second seconds', '25 min'],
  ['hr hrs hour hours', '62.5 d'],
  ['b B byte bytes', '1.46 KiB'],
  ['kb kB KiB kbyte kbytes kilobyte kilobytes', '1.46 MiB'],
  ['mb MB mbyte megabytes', '1.46 GiB'],
  ['gb GB gbyte gigabytes', '1.46 TiB'],
  ['tb TB tbyte terabytes', '1.46 PiB'],
  ['pb PB pbyte petabytes', '1500 PiB'],
  ['count samples objects cycles gcu constructor', '1.5 k'],
])('1,500 %s are %s', (aliases, shown) => {
  for (const alias of aliases.split(' ')) expect(formatValue(1500, unitOf(alias)), alias).toBe(shown);
});

test.each([
  [CPU.id, 0.7437e9, '0.744 cores'],
  [CPU.id, 1e9, '1 core'],
  [CPU.id, 0.9999e9, '1 core'],
  [CPU.id, -2.5e9, '−2.5 cores'],
  [CPU.id, 0, '0 cores'],
  [CPU.id, 68_000, '0.068 mcores'],
  ['process_cpu:cpu:microseconds:cpu:microseconds', 2e6, '2 cores'],
  ['wall:cpu:nanoseconds:wall:nanoseconds', 2e9, '2 cores'],
  ['wall:wall:microseconds:wall:microseconds', 1e6, '1 thread'],
  ['process_cpu:wall:nanoseconds:cpu:nanoseconds', 1e9, '1 thread'],
  ['off_cpu:off_cpu:nanoseconds::', 1e9, '1 thread'],
  ['off_cpu:events:nanoseconds::', 1e9, '1 thread'],
  ['mutex:delay:milliseconds:contentions:count', 250, '15 s a minute'],
  ['mutex:delay:nanoseconds:contentions:count', 350, '21 µs a minute'],
  ['process_cpu:samples:count:cpu:nanoseconds', 100, '100/s'],
  ['exceptions:samples:count::', 0.0021, '0.0021/s'],
  ['memory:alloc_space:bytes:space:bytes', 2048, '2 KiB/s'],
  ['memory:alloc_space:kilobytes:space:kilobytes', 2048, '2 MiB/s'],
  ['memory:inuse_space:bytes:space:bytes', 4096, '4 KiB'],
  ['memory:space:bytes:space:bytes', 4096, '4 KiB'],
  ['goroutine:goroutine:count::', 12.5, '12.5'],
])('%s at %d reads %s', (id, rate, shown) => {
  expect(formatRate(rate, profileType(id))).toBe(shown);
});

test.each([
  ['cpu', 'samples', 1e9, '300 ns'],
  ['cpu', 'samples', 1e3, '300 ms'],
  ['cpu', 'samples', 100, '3 s'],
  ['cycles', 'samples', 100, '300'],
  ['wall', 'microseconds', 100, '300 µs'],
])('300 of a rendered graph of %s in %s at the rate %d are %s', (name, units, rate, shown) => {
  expect(formatValue(300, unitOfRendered(name, units, rate))).toBe(shown);
});

test('changes say what appeared and what went', () => {
  expect(formatChange(100, 112.34)).toBe('+12.3 %');
  expect(formatChange(100, 50)).toBe('−50 %');
  expect(formatChange(0, 5)).toBe('new');
  expect(formatChange(5, 0)).toBe('gone');
});

test('the most useful type is the one shown first', () => {
  const ids = ['goroutine:goroutine:count::', 'memory:alloc_space:bytes:space:bytes', CPU.id, 'own:thing:widgets::'];
  expect(
    ids
      .map(profileType)
      .sort(compareTypes)
      .map(({ id }) => id)[0],
  ).toBe(CPU.id);
  expect(profileType('own:thing:widgets::')).toMatchObject({
    group: 'Other',
    title: 'own thing',
    unit: { kind: 'count' },
  });
});

test('a change of 1,000 % or more is a factor', () => {
  expect([10, 11, 1284].map((after) => formatChange(1, after))).toEqual(['+900 %', '11×', '1,280×']);
});

test('money has cents below 10, and its currency may be empty', () => {
  const money = (cores: number, currency = 'EUR') => formatMoney(cores, { perMonth: 30, currency });
  expect([money(100), money(0.1), money(-0.5, ''), money(0)]).toEqual([
    '3,000 EUR/mo',
    '3.00 EUR/mo',
    '−15/mo',
    '0 EUR/mo',
  ]);
});

test('a list shows means over the range, amounts of short runs, and a tilde before estimates', () => {
  const row = (seconds: number, measured: number, isShortRun = false) =>
    readSeries({
      summary: { amount: seconds * 1e9, measuredAmount: measured * 1e9, rangeMean: seconds * 1e7, isShortRun },
    });
  const steady = row(100, 100);
  const nearly = row(100, 99.95);
  const scraped = row(50, 12);
  const short = row(3, 3, true);
  const lists = [[steady], [nearly], [scraped], [short], [short, short], [steady, short], [steady, scraped]];
  expect(lists.map((rows) => formatTotal(rows, CPU))).toEqual([
    '1 core',
    '1 core',
    '~0.5 cores',
    '3 s',
    '6 s',
    '1.03 cores',
    '~1.5 cores',
  ]);
});

test('a menu offers a sum only before several types of one measure', () => {
  const samples = [
    'alloc_outside_tlab_bytes:bytes',
    'alloc_in_new_tlab_bytes:bytes',
    'alloc_objects:count',
    'alloc_sample_objects:count',
  ];
  const menu = typesWithSums([CPU.id, ...samples.map((sample) => `memory:${sample}::`)]);
  expect(menu.map(({ title }) => title)).toEqual([
    'CPU time',
    'Allocated bytes (sum)',
    'Allocated bytes (TLAB)',
    'Allocated bytes (outside TLAB)',
    'Allocations',
    'Allocation samples',
  ]);
  expect(menu[1]?.id).toBe('alloc_space');
});

test.each([
  [CPU.id, [2e9, 0.5e9, 0], ['2.0 cores', '0.5 cores', '0.0 cores']],
  [CPU.id, [0.072e9, 68_000, 900], ['72.0 mcores', '0.07 mcores', '< 0.01 mcores']],
  [CPU.id, [120.4e9, 35.2e9, 1.44e9], ['120 cores', '35.2 cores', '1.4 cores']],
  [CPU.id, [0.9999999e9], ['1 core']],
  ['memory:alloc_space:bytes:space:bytes', [3 * 2 ** 20, 2 ** 18], ['3.00 MiB/s', '0.25 MiB/s']],
  ['goroutine:goroutine:count::', [180, 2], ['180', '2']],
])('a column of %s has one unit for %o', (id, values, shown) => {
  const unit = columnUnit(rateUnit(profileType(id)), values);
  expect(values.map((value) => formatValue(value, unit))).toEqual(shown);
});

test('the texts of Before and After subtract to that of the Difference, for any amounts', () => {
  const random = sequence(3);
  const read = (text: string) => (/^[<±]/.test(text) ? 0 : Number.parseFloat(text.replace('−', '-')));
  const amount = () => 10 ** (4 + 8 * random());
  for (let round = 0; round < 2000; round += 1) {
    const whole = amount();
    const before = amount();
    const after = amount();
    const unit = pairUnit(before, after, columnUnit(rateUnit(CPU), [whole, before, after]));
    const shown = read(formatValue(after, unit)) - read(formatValue(before, unit));
    expect(read(formatDifference(before, after, unit))).toBeCloseTo(shown, 9);
  }
});

test.each([
  [CPU.id, [2e8, 1e7], 'mcores', ['200', '10']],
  ['block:delay:nanoseconds::', [2.19e8, 1e7], 's/min', ['13.1', '0.6']],
  ['block:delay:nanoseconds::', [25e9, 5e8], 'threads', ['25.0', '0.5']],
  ['memory:alloc_space:bytes::', [2048, 1024], 'KiB/s', ['2', '1']],
  ['memory:alloc_objects:count::', [2000, 1000], '', ['2 k/s', '1 k/s']],
])('a table of %s names its unit once', (id, values, head, cells) => {
  const unit = tableUnit(rateUnit(profileType(id)), values);
  expect([nameInHead(unit), values.map((value) => formatValue(value, unit))]).toEqual([head, cells]);
});
