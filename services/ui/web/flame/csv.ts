/** Tables of functions as CSV. The head names the unit, and a mark is the first row. */

import type { Amounts } from '../api/comparison';
import type { FunctionRow } from '../api/querier';
import type { Unit } from '../query/units';

const DIGITS = 6;

function cell(text: string): string {
  // Spreadsheets run what begins like a formula.
  const plain = /^[=+\-@\t\r]/.test(text) ? `'${text}` : text;
  return `"${plain.replaceAll('"', '""')}"`;
}

/** The unit of a column, and the factor from the values of a graph to it. */
function columnOf({ kind, factor, rate }: Unit): { name: string; factor: number } {
  if (kind !== 'time') return { name: rate ? `${kind}/s` : kind, factor };
  if (!rate) return { name: 'nanoseconds', factor };
  return { name: rate === 'cores' ? 'cores' : 'threads', factor: factor / 1e9 };
}

const rounded = (value: number) =>
  Math.abs(value) < 10 ** DIGITS ? Number(value.toPrecision(DIGITS)) : Math.round(value);

interface Row {
  name: string;
  values: number[];
}

function table(titles: readonly string[], rows: readonly Row[], unit: Unit, mark: string | undefined): string[] {
  const column = columnOf(unit);
  const lines = [
    ['function', ...titles.map((title) => `${title} (${column.name})`)],
    ...(mark ? [[cell(mark), ...titles.map(() => '')]] : []),
    ...rows.map(({ name, values }) => [cell(name), ...values.map((value) => rounded(value * column.factor))]),
  ];
  return lines.map((cells) => `${cells.join(',')}\n`);
}

export function functionsCsv(functions: readonly FunctionRow[], unit: Unit, mark?: string): string[] {
  const rows = functions.map(({ name, self, total }) => ({ name, values: [self, total] }));
  return table(['self', 'total'], rows, unit, mark);
}

interface Change {
  name: string;
  self: Amounts;
  total: Amounts;
}

const CHANGE_TITLES = [
  'baseline self',
  'comparison self',
  'change',
  'baseline total',
  'comparison total',
  'change of total',
];

export function changesCsv(changes: readonly Change[], unit: Unit, mark?: string): string[] {
  const withChange = ({ before, after }: Amounts) => [before, after, after - before];
  const rows = changes.map(({ name, self, total }) => ({ name, values: [...withChange(self), ...withChange(total)] }));
  return table(CHANGE_TITLES, rows, unit, mark);
}
