import { ApiError } from '../api/client';
import type { FunctionRow, Selection, FunctionTable as Table } from '../api/querier';
import type { KindOf } from '../flame/kinds';
import { escaped } from '../flame/search';
import type { ProfileType, Unit } from '../query/profile-type';
import { formatMoney, formatShare, formatValue, type Price } from '../query/units';
import { useLoad, useSettled } from '../state/load';
import { querier } from '../state/session';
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
  kinds: KindOf | undefined;
}

interface AmountProps {
  value: number;
  total: number;
  /** Without a unit, only the share is shown. */
  unit: Unit | undefined;
  price?: Price | undefined;
}

export function Amount({ value, total, unit, price }: AmountProps) {
  return (
    <span class="amount">
      <meter min={0} max={1} value={total > 0 ? value / total : 0} aria-hidden="true" />
      {unit && <span>{formatValue(value, unit)}</span>}
      <span class={unit && 'share'}>{formatShare(value, total)}</span>
      {price && <span class="money">{formatMoney(value, price)}</span>}
    </span>
  );
}

/** The columns Self and Total, with shares of `total`. */
export function costColumns<Row extends { self: number; total: number }>(
  total: number,
  unit?: Unit,
  price?: Price,
): Column<Row>[] {
  const column = (id: 'self' | 'total', title: string): Column<Row> => ({
    id,
    title,
    numeric: true,
    key: (row) => row[id],
    cell: (row) => <Amount value={row[id]} total={total} unit={unit} price={price} />,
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
  const unit = unitOfValues(selection, type);
  const whole = useLoad(`functions ${question}`, async (signal) => ({
    ...(await querier.functions(selection, MOST, signal)),
    unit,
  }));
  const text = useSettled(search.trim());
  const asks = text !== '' && whole.data !== undefined && whole.data.totalFunctions > whole.data.rows.length;
  const found = useLoad(asks ? text : undefined, (signal) => searched(selection, text, signal), question);
  const table = ({ rows, totalFunctions }: Table, total: number, unit: Unit) => (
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
        ...costColumns<FunctionRow>(total, unit),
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
      {(all) =>
        asks ? <Answer of={found}>{(some) => table(some, all.total, unit)}</Answer> : table(all, all.total, all.unit)
      }
    </Answer>
  );
}
