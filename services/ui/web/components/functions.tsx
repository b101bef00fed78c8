import { ApiError } from '../api/client';
import type { Selection, FunctionTable as Table } from '../api/querier';
import type { CodeOf } from '../flame/kinds';
import { escaped } from '../flame/search';
import type { ProfileType, Unit } from '../query/profile-type';
import { columnUnit, formatMoney, formatShare, formatValue, type Price } from '../query/units';
import { useLoad, useSettled } from '../state/load';
import { querier } from '../state/session';
import { ESTIMATE } from './estimate';
import { FunctionLink } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Answer } from './notices';
import { unitOfValues } from './sums';

const MOST = 2000;

interface Props {
  selection: Selection;
  type: ProfileType;
  /** Names the selection, so that the same one is not asked for again. */
  question: string;
  search: string;
  kinds: CodeOf | undefined;
}

interface AmountProps {
  value: number;
  total: number;
  /** Without a unit, only the share is shown. */
  unit: Unit | undefined;
  /** `null` leaves the place of the price empty. */
  price?: Price | null | undefined;
}

export function Amount({ value, total, unit, price }: AmountProps) {
  const mark = unit?.isEstimate && value !== 0 ? '~' : '';
  return (
    <span class="amount">
      <meter min={0} max={1} value={total > 0 ? value / total : 0} aria-hidden="true" />
      {unit && <span title={unit.isEstimate ? ESTIMATE : undefined}>{formatValue(value, unit)}</span>}
      <span class={unit && 'share'}>{formatShare(value, total)}</span>
      {price !== undefined && <span class="money">{price && mark + formatMoney(value, price)}</span>}
    </span>
  );
}

/** The columns Self and Total, with shares of `total`. */
export function costColumns<Row extends { self: number; total: number }>(
  rows: readonly Row[],
  total: number,
  unit?: Unit,
): Column<Row>[] {
  const common =
    unit &&
    columnUnit(
      unit,
      rows.flatMap((row) => [row.self, row.total]),
    );
  const column = (id: 'self' | 'total', title: string): Column<Row> => ({
    id,
    title,
    numeric: true,
    key: (row) => row[id],
    cell: (row) => <Amount value={row[id]} total={total} unit={common} />,
  });
  return [column('self', 'Self'), column('total', 'Total')];
}

/** The table of the stacks that match a search. It has the whole value of each match, however small that is. */
async function searched(selection: Selection, text: string, signal: AbortSignal) {
  const ask = (expression: string) => {
    const includeRegex = [
      ...(selection.filter?.includeRegex ?? []),
      `${/[A-Z]/.test(text) ? '' : '(?i)'}${expression}`,
    ];
    return querier.functions({ ...selection, filter: { ...selection.filter, includeRegex } }, MOST, signal);
  };
  // A pasted name may lack the line of its frames, and need not be a valid regular expression.
  const literal = escaped(text).replace(/\\\)$/, '(:\\d+)?\\)');
  return ask(`${literal}|${text}`).catch((error: unknown) => {
    if (error instanceof ApiError && error.status === 400) return ask(literal);
    throw error;
  });
}

/** The server's exact table of functions: counted before anything is cut from the flame graph. */
export function Functions({ selection, type, question, search, kinds }: Props) {
  const whole = useLoad(`functions ${question}`, (signal) => querier.functions(selection, MOST, signal));
  const text = useSettled(search.trim());
  const asks = text !== '' && whole.data !== undefined && whole.data.totalFunctions > whole.data.rows.length;
  const values = whole.data?.meaning.values;
  const found = useLoad(
    asks ? text : undefined,
    (signal) => searched({ ...selection, values }, text, signal),
    `${question} ${values}`,
  );
  const table = ({ rows, totalFunctions, meaning }: Table, total: number) => (
    <FunctionTable
      caption="Functions with their self value, and with everything they call"
      rows={rows}
      name={(row) => row.name}
      param="sort"
      defaultSort="-self"
      search={text}
      columns={[
        {
          id: 'name',
          title: 'Function',
          key: (row) => row.name,
          cell: (row) => <FunctionLink name={row.name} kinds={kinds} />,
        },
        ...costColumns(rows, total, unitOfValues(meaning, type)),
      ]}
      footer={
        totalFunctions > rows.length && (
          <p class="quiet pad">
            The largest {rows.length} of {totalFunctions} functions.{' '}
            {asks ? 'A longer search finds smaller ones.' : 'The search finds all.'}
          </p>
        )
      }
    />
  );
  return (
    <Answer of={whole}>
      {(all) => (asks ? <Answer of={found}>{(some) => table(some, all.total)}</Answer> : table(all, all.total))}
    </Answer>
  );
}
