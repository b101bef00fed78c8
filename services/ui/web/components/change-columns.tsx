import type { Amounts, Comparison } from '../api/comparison';
import { formatRate, formatShare } from '../query/units';
import { inPercent } from '../state/look';
import type { Column } from './function-table';

/** A smaller part of the baseline's cost is shown as no change. */
const SMALLEST_CHANGE = 0.0001;

/** A part of the baseline's cost for each instance, in per cent or as an amount. */
export function formatPart(part: number, { type, left, right }: Comparison): string {
  return inPercent(type)
    ? formatShare(part, 1)
    : formatRate(part * left.perInstance, type, left.isEstimate || right.isEstimate);
}

/** `change` returns a part of the baseline's cost. */
export function changeColumn<Row>(
  comparison: Comparison,
  change: (row: Row) => number,
  tone: (row: Row) => string,
): Column<Row> {
  const text = (part: number) =>
    Math.abs(part) < SMALLEST_CHANGE ? '±0' : `${part > 0 ? '+' : '−'}${formatPart(Math.abs(part), comparison)}`;
  const cell = (row: Row) => <span class={tone(row)}>{text(change(row))}</span>;
  return { id: 'change', title: 'Change', numeric: true, key: change, cell };
}

/** The columns of both sides. */
export function sideColumns<Row>(comparison: Comparison, amounts: (row: Row) => Amounts): Column<Row>[] {
  const column = (id: string, title: string, side: keyof Amounts): Column<Row> => {
    const key = (row: Row) => amounts(row)[side].cost / (comparison.left.perInstance || 1);
    return { id, title, numeric: true, minor: true, key, cell: (row) => formatPart(key(row), comparison) };
  };
  return [column('before', 'Baseline', 'left'), column('after', 'Selection', 'right')];
}
