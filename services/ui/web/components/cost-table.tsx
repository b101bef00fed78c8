import type { CostReport, CostRow } from '../api/answers';
import { kindOf } from '../api/costs';
import { readUnit } from '../api/regressions';
import { INFERRED, isKind, KINDS } from '../flame/kinds';
import { formatRunningTime } from '../query/lead';
import { capitalised, formatDifference, formatMoney, formatValue, tableUnit, type Unit } from '../query/units';
import { FunctionName } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Amount } from './functions';
import { KindMark } from './kinds';

/** A smaller part of a row's cost is shown as no change. */
const SMALLEST_CHANGE = 0.001;

/** The unit and the price of the whole, or of a row. A short run reads as an amount, and has no price for a month. */
export function scaleOf({ seconds, price }: CostReport, unit: Unit, isShortRun = false, isEstimate = false) {
  const shown: Unit = isShortRun ? { kind: unit.kind, factor: unit.factor * seconds } : unit;
  return { unit: { ...shown, isEstimate }, price: price && isShortRun ? null : price };
}

/** Follows the mean over the period, if the row ran for only a part of it. */
function WhileItRan({
  row: { total, runningSeconds, isEstimate },
  costs: { seconds, unit },
}: {
  row: CostRow;
  costs: CostReport;
}) {
  if (!runningSeconds) return null;
  const rate = formatValue((total * seconds) / runningSeconds, { ...readUnit(unit), isEstimate });
  return (
    <span class="other-mean">
      {' '}
      {rate} while it ran, {formatRunningTime({ coveredSeconds: runningSeconds, rangeSeconds: seconds })}
    </span>
  );
}

interface Props {
  costs: CostReport;
  /** `function`, `library`, `service` or a label. */
  by: string;
  /** Whether only some frames count for a row, so that its self value differs from its total. */
  ofFrames: boolean;
  defaultSort: string;
  address(row: CostRow): string | undefined;
}

export function CostTable({ costs, by, ofFrames, defaultSort, address }: Props) {
  const { rows, total, earlierTotal, matched } = costs;
  const means = rows.filter((row) => !row.isShortRun).flatMap((row) => [row.self, row.total, row.earlier?.total ?? 0]);
  const ofColumn = tableUnit(readUnit(costs.unit), means);
  const scale = (row: CostRow) => scaleOf(costs, ofColumn, row.isShortRun, row.isEstimate);
  const ofCode = by === 'function' || by === 'library';
  const text = (id: string, title: string, key: (row: CostRow) => string): Column<CostRow> => ({
    id,
    title,
    minor: true,
    key,
    cell: key,
  });
  const cost = (id: 'self' | 'total', title: string): Column<CostRow> => ({
    id,
    title,
    unit: ofColumn,
    numeric: true,
    minor: `-${id}` !== defaultSort,
    key: (row) => row[id],
    cell: (row) => (
      <>
        <Amount value={row[id]} total={total} {...scale(row)} />
        {id === 'total' && <WhileItRan row={row} costs={costs} />}
      </>
    ),
  });
  const change = ({ total, earlier }: CostRow) => (earlier ? total - earlier.total : 0);
  const columns: (Column<CostRow> | false)[] = [
    {
      id: 'name',
      title: ofCode || by === 'service' ? capitalised(by) : by,
      key: (row) => row.name,
      cell: (row) => {
        const name = <FunctionName name={row.name || `without ${by}`} />;
        const href = address(row);
        return href ? (
          <a href={href} data-page>
            {name}
          </a>
        ) : (
          name
        );
      },
    },
    rows.some(({ file }) => file) && {
      ...text('file', 'File', (row) => row.file ?? ''),
      minor: false,
      cell: ({ file }) => (
        <span class="cost-file clip clip-start" title={file}>
          <bdi>{file}</bdi>
        </span>
      ),
    },
    by === 'function' && rows.some(({ library }) => library) && text('library', 'Library', (row) => row.library ?? ''),
    ofCode && {
      ...text('kind', 'Kind', kindOf),
      cell: (row) => {
        const kind = kindOf(row);
        return (
          isKind(kind) && (
            <span class="with-kind">
              <KindMark kind={kind} />
              {KINDS[kind]}
              {row.isKindInferred && (
                <span class="quiet" title={INFERRED}>
                  (inferred)
                </span>
              )}
            </span>
          )
        );
      },
    },
    ofFrames && cost('self', 'Self'),
    cost('total', 'Total'),
    Boolean(earlierTotal) && {
      id: 'change',
      title: 'Total since last week',
      unit: ofColumn,
      numeric: true,
      key: change,
      cell: (row) => {
        if (!row.earlier) return '–';
        const { unit, price } = scale(row);
        return Math.abs(change(row)) <= SMALLEST_CHANGE * row.total ? (
          '±0'
        ) : (
          <span class="amount plain">
            <span>{formatDifference(row.earlier.total, row.total, unit)}</span>
            {price && (
              <span class="money">
                {change(row) > 0 && '+'}
                {formatMoney(change(row), price)}
              </span>
            )}
          </span>
        );
      },
    },
  ];
  return (
    <FunctionTable
      caption={`Costs by ${by}`}
      rows={rows}
      columns={columns.filter((column) => column !== false)}
      name={(row) => `${row.name} ${row.library ?? ''} ${row.file ?? ''} ${kindOf(row)}`}
      param="sort"
      defaultSort={defaultSort}
      search=""
      footer={
        matched > rows.length && (
          <p class="quiet pad">
            The largest {rows.length} of {matched.toLocaleString('en')}. Add a filter to see smaller ones.
          </p>
        )
      }
    />
  );
}
