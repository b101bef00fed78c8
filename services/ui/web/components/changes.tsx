import type { ComponentChildren } from 'preact';
import type { FunctionChange, Selection } from '../api/querier';
import type { Unit } from '../query/profile-type';
import { formatChange, formatShare, formatValue } from '../query/units';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { look } from '../state/look';
import { querier } from '../state/session';
import { type Column, FunctionTable } from './function-table';
import { Answer } from './notices';
import { Segments } from './segments';

const MOST = 2000;
/** Smaller changes of a share are the rounding of samples. */
const SMALLEST_SHARE = 0.00005;

type Kind = 'all' | 'grew' | 'shrank' | 'new' | 'gone';

const KINDS: readonly (readonly [Kind, string])[] = [
  ['all', 'All'],
  ['grew', 'Grew'],
  ['shrank', 'Shrank'],
  ['new', 'New'],
  ['gone', 'Gone'],
];

interface Props {
  left: Selection;
  right: Selection;
  unit: Unit;
  search: string;
  onFunction(name: string): void;
}

/** The functions of both sides by how much they changed; the one that grew most stands first. */
export function Changes({ left, right, unit, search, onFunction }: Props) {
  const { relative, view } = look('both');
  const only = KINDS.find(([kind]) => kind === location.value.params.get('only'))?.[0] ?? 'all';
  const table = useLoad(`changes ${JSON.stringify([left, right])}`, (signal) =>
    querier.changes(left, right, MOST, signal),
  );
  return (
    <Answer of={table}>
      {({ rows, leftTotal, rightTotal, totalFunctions }) => {
        const before = (value: number) => (relative ? value / (leftTotal || 1) : value);
        const after = (value: number) => (relative ? value / (rightTotal || 1) : value);
        const grown = (row: FunctionChange) => after(row.rightSelf) - before(row.leftSelf);
        const grownWhole = (row: FunctionChange) => after(row.rightTotal) - before(row.leftTotal);
        const amount = (value: number) => (relative ? formatShare(value, 1) : formatValue(value, unit));
        const change = (value: number) => {
          if (relative && Math.abs(value) < SMALLEST_SHARE) return <span class="quiet">±0</span>;
          const text = relative
            ? `${formatShare(Math.abs(value), 1).replace(' %', '')} pp`
            : formatValue(Math.abs(value), unit);
          return (
            <span
              class={value > 0 ? 'grew' : value < 0 ? 'shrank' : 'quiet'}
            >{`${value > 0 ? '+' : value < 0 ? '−' : ''}${text}`}</span>
          );
        };
        const fits: Record<Kind, (row: FunctionChange) => boolean> = {
          all: () => true,
          grew: (row) => row.leftTotal > 0 && grown(row) > 0,
          shrank: (row) => row.rightTotal > 0 && grown(row) < 0,
          new: (row) => row.leftTotal === 0,
          gone: (row) => row.rightTotal === 0,
        };
        const numeric = (
          id: string,
          title: string,
          key: (r: FunctionChange) => number,
          cell: (v: number) => ComponentChildren,
        ) => ({
          id,
          title,
          numeric: true,
          key,
          cell: (row: FunctionChange) => cell(key(row)),
        });
        const columns: Column<FunctionChange>[] = [
          {
            id: 'name',
            title: 'Function',
            key: (row) => row.name,
            cell: (row) => (
              <button type="button" class="link name" title={row.name} onClick={() => onFunction(row.name)}>
                {row.name}
              </button>
            ),
          },
          numeric('change', 'Change, self', grown, change),
          numeric('before', 'Baseline', (row) => before(row.leftSelf), amount),
          numeric('after', 'Comparison', (row) => after(row.rightSelf), amount),
          ...(view === 'table' ? [numeric('whole', 'Change with callees', grownWhole, change)] : []),
        ];
        return (
          <div class="changes">
            <div class="row">
              <Segments<Kind>
                label="Which functions"
                value={only}
                options={KINDS}
                onPick={(kind) => set({ only: kind === 'all' ? null : kind })}
              />
              <span class="quiet">
                Total {formatValue(leftTotal, unit)} → {formatValue(rightTotal, unit)} (
                {formatChange(leftTotal, rightTotal)})
              </span>
            </div>
            <FunctionTable
              caption="Functions by how much they changed"
              rows={rows.filter(fits[only])}
              columns={columns}
              name={(row) => row.name}
              param="sort"
              defaultSort="-change"
              search={search}
              footer={
                totalFunctions > rows.length && (
                  <p class="quiet pad">
                    The largest {rows.length} of {totalFunctions} functions.
                  </p>
                )
              }
            />
          </div>
        );
      }}
    </Answer>
  );
}
