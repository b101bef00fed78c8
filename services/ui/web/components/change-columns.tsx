import type { Amount, Amounts } from '../api/comparison';
import type { ProfileType } from '../query/profile-type';
import { formatRate, formatShare } from '../query/units';
import { look } from '../state/look';
import type { Column } from './function-table';

/** A smaller change of a share would be shown as zero. */
const SMALLEST_SHARE = 0.0001;

const shown = ({ share, cost }: Amount) => (look().relative ? share : cost);
const difference = ({ left, right }: Amounts) => shown(right) - shown(left);

function formatDifference(value: number, type: ProfileType): string {
  const { relative } = look();
  if (relative ? Math.abs(value) < SMALLEST_SHARE : value === 0) return '±0';
  const size = relative ? formatShare(Math.abs(value), 1).replace('%', 'pp') : formatRate(Math.abs(value), type);
  return `${value > 0 ? '+' : '−'}${size}`;
}

/** A column with the change between the sides: of the share, or of the cost for each instance. */
export function changeColumn<Row>(
  id: string,
  title: string,
  type: ProfileType,
  amounts: (row: Row) => Amounts,
  tone: (row: Row) => string,
): Column<Row> {
  const key = (row: Row) => difference(amounts(row));
  return {
    id,
    title,
    numeric: true,
    key,
    cell: (row) => <span class={tone(row)}>{formatDifference(key(row), type)}</span>,
  };
}

/** The columns of both sides. */
export function sideColumns<Row>(type: ProfileType, amounts: (row: Row) => Amounts): Column<Row>[] {
  const column = (id: string, title: string, side: keyof Amounts): Column<Row> => {
    const key = (row: Row) => shown(amounts(row)[side]);
    const cell = (row: Row) => (look().relative ? formatShare(key(row), 1) : formatRate(key(row), type));
    return { id, title, numeric: true, minor: true, key, cell };
  };
  return [column('before', 'Baseline', 'left'), column('after', 'Selection', 'right')];
}
