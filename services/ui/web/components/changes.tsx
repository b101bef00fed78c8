import { type Comparison, type FunctionChange, isCause } from '../api/comparison';
import type { Selection } from '../api/querier';
import type { KindOf } from '../flame/kinds';
import { functionOf, shortName } from '../flame/names';
import type { ProfileType } from '../query/profile-type';
import { formatChange, formatRate } from '../query/units';
import { countOf } from '../state/chart';
import { useLoad, useSettled } from '../state/load';
import { location, set } from '../state/location';
import { look } from '../state/look';
import { querier, tenant } from '../state/session';
import { changeColumn, sideColumns } from './change-columns';
import { FunctionLink } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Answer } from './notices';
import { Segments } from './segments';

export const MOST_CHANGES = 300;
/** New and gone functions are often small, so their lists are picked from more rows. */
const MOST_FOR_NEW = 3000;

/** A caller or callee is named, or has a colour, if it accounts for more than this part of a function's change. */
export const NOTABLE_PART = 0.1;

export const isChange = ({ kind }: FunctionChange) => kind !== 'noise' && kind !== 'moved';

const FILTERS = [
  { id: 'all', title: 'All', fits: () => true },
  { id: 'grew', title: 'Grew', fits: (row: FunctionChange) => isChange(row) && row.change > 0 },
  { id: 'shrank', title: 'Shrank', fits: (row: FunctionChange) => isChange(row) && row.change < 0 },
  { id: 'new', title: 'New', fits: (row: FunctionChange) => row.total.left.share === 0 },
  { id: 'gone', title: 'Gone', fits: (row: FunctionChange) => row.total.right.share === 0 },
] as const;

/** Only a cause has a colour. */
export function toneOf({ kind }: FunctionChange): string {
  return kind === 'slower' ? 'grew' : kind === 'faster' ? 'shrank' : 'quiet';
}

/** The reason for the place of a row. `name` shortens the names of other functions. */
export function describeChange(row: FunctionChange, type: ProfileType, name: (name: string) => string): string {
  const { kind, related, change, total, foldedCount, growthPerHour } = row;
  if (kind === 'noise') return 'within noise';
  if (kind === 'follows') return `because of ${name(related)}`;
  if (kind === 'moved')
    return related ? `moved ${total.right.share > total.left.share ? 'from' : 'to'} ${name(related)}` : 'moved';
  const callers = row.callers.filter((call) => call.change / change > NOTABLE_PART).map((call) => name(call.name));
  return [
    ...(total.left.share === 0 ? ['new'] : total.right.share === 0 ? ['gone'] : []),
    ...(growthPerHour ? [`grows by ${formatRate(growthPerHour, type)}/h`] : []),
    ...(callers.length > 0 ? [`called by ${callers.join(', ')}`] : []),
    ...(foldedCount > 0 ? [`${countOf(foldedCount, 'related function')} changed with it`] : []),
  ].join(' · ');
}

interface TableProps {
  comparison: Comparison;
  /** The address of a function's timeline. */
  overTime(name: string): string;
}

function ChangeTable({ comparison, overTime, fits }: TableProps & { fits(row: FunctionChange): boolean }) {
  const { type, rows, matched, common } = comparison;
  const ofSelf = ({ self: { left, right } }: FunctionChange) =>
    (right.cost - left.cost * (1 + common)) / comparison.left.perInstance;
  const self = changeColumn(comparison, ofSelf, () => 'quiet');
  const columns: Column<FunctionChange>[] = [
    {
      id: 'name',
      title: 'Function',
      key: (row) => row.name,
      cell: (row) => (
        <>
          <FunctionLink name={row.name} />
          <span class="change-note">
            <span class="clip" title={describeChange(row, type, String)}>
              {describeChange(row, type, shortName)}
            </span>
            <a href={overTime(row.name)} data-page aria-label={`${row.name} over time`}>
              over time
            </a>
          </span>
        </>
      ),
    },
    changeColumn(comparison, (row) => row.change, toneOf),
    ...sideColumns<FunctionChange>(comparison, (row) => row.total),
    ...(look('both').view === 'table' ? [{ ...self, id: 'self', title: 'Change of self', minor: true }] : []),
  ];
  return (
    <FunctionTable
      caption="Functions by how much they changed, the causes first"
      rows={rows.filter(fits)}
      columns={columns}
      name={(row) => row.name}
      rowClass={(row) => row.kind}
      param="sort"
      defaultSort="rank"
      search=""
      footer={
        matched > rows.length && (
          <p class="quiet pad">
            The {rows.length.toLocaleString('en')} largest changes of {countOf(matched, 'function')}. The search finds
            all.
          </p>
        )
      }
    />
  );
}

interface Props extends TableProps {
  left: Selection;
  right: Selection;
  search: string;
  /** With the kinds, only the causes and own code are listed. */
  own: KindOf | undefined;
}

/** The functions of both sides in the server's order: the causes of the change first, noise last. */
export function Changes({ left, right, search: typed, own, comparison, overTime }: Props) {
  const { params } = location.value;
  const filter = FILTERS.find(({ id }) => id === params.get('only')) ?? FILTERS[0];
  const search = useSettled(functionOf(typed.trim()));
  const more = (filter.id === 'new' || filter.id === 'gone') && comparison.matched > comparison.rows.length;
  const options = { limit: more ? MOST_FOR_NEW : MOST_CHANGES, search };
  const question = search || more ? `${tenant.value} changes ${JSON.stringify([left, right, options])}` : undefined;
  const narrowed = useLoad(question, (signal) => querier.compare(left, right, options, signal));
  const fits = (row: FunctionChange) => filter.fits(row) && (isCause(row) || (own?.(row.name) ?? 'own') === 'own');
  const table = (data: Comparison) => <ChangeTable comparison={data} overTime={overTime} fits={fits} />;
  return (
    <div class="changes">
      <div class="row">
        <Segments<string>
          label="Which functions"
          value={filter.id}
          options={FILTERS.map(({ id, title }) => [id, title])}
          onPick={(id) => set({ only: id === 'all' ? null : id })}
        />
        <span class="quiet with-callees">
          with callees{comparison.common !== 0 && `, beyond the common ${formatChange(1, 1 + comparison.common)}`}
        </span>
        {params.has('sort') && (
          <button type="button" class="link" onClick={() => set({ sort: null }, 'replace')}>
            Causes first
          </button>
        )}
      </div>
      {question ? <Answer of={narrowed}>{table}</Answer> : table(comparison)}
    </div>
  );
}
