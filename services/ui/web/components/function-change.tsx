import type { ComponentChildren } from 'preact';
import { type Amounts, basisOf, type Call, type Comparison, type FunctionChange, unitOfSides } from '../api/comparison';
import type { Selection } from '../api/querier';
import { functionOf } from '../flame/names';
import { MIN_CALL_PART } from '../query/constants';
import { columnUnit, formatDifference, formatSides } from '../query/units';
import { useLoad } from '../state/load';
import { set } from '../state/location';
import { querier, tenant } from '../state/session';
import { describeChange, isChange, toneOf } from './change-note';
import { Facts } from './facts';
import { FunctionLink } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { Answer } from './notices';
import { sideColumns } from './side-columns';

function Calls({ of, row, comparison }: { of: 'callers' | 'callees'; row: FunctionChange; comparison: Comparison }) {
  const title = of === 'callers' ? 'Callers' : 'Callees';
  const least = isChange(row) ? MIN_CALL_PART * Math.abs(row.change) : Number.POSITIVE_INFINITY;
  const tone = ({ change, before, after }: Call) => {
    if (change > least) return 'grew';
    // A call that only missed a growing load is no saving.
    return change < -least && after < before ? 'shrank' : 'quiet';
  };
  const columns: Column<Call>[] = [
    { id: 'name', title: 'Function', key: (call) => call.name, cell: (call) => <FunctionLink name={call.name} /> },
    ...sideColumns(row[of], unitOfSides(comparison), (call) => call, { tone }),
  ];
  return (
    <section aria-label={title}>
      <h3>{title} that changed most</h3>
      {row[of].length === 0 ? (
        <p class="quiet">The function has no {of}.</p>
      ) : (
        <FunctionTable
          caption={title}
          rows={row[of]}
          columns={columns}
          name={(call) => call.name}
          param={of}
          defaultSort="rank"
          search=""
        />
      )}
    </section>
  );
}

function Details({ row, comparison }: { row: FunctionChange; comparison: Comparison }) {
  const unit = columnUnit(
    unitOfSides(comparison),
    [row.total, row.self].flatMap(({ before, after }) => [before, after]),
  );
  const sides = ({ before, after }: Amounts) =>
    `${formatSides(before, after, unit)} ${basisOf(comparison)}, ${formatDifference(before, after, unit)}`;
  return (
    <div class="function-change">
      <p class={toneOf(row)}>{describeChange(row, String)}</p>
      <Facts
        of={[
          ['With callees', sides(row.total)],
          ['Self', sides(row.self)],
        ]}
      />
      <div class="two">
        <Calls of="callers" row={row} comparison={comparison} />
        <Calls of="callees" row={row} comparison={comparison} />
      </div>
      {row.folded.length > 0 && (
        <section aria-label="Changed with it">
          <h3>Changed with it</h3>
          <ul class="folded">
            {row.folded.map((name) => (
              <li key={name}>
                <FunctionLink name={name} />
              </li>
            ))}
            {row.foldedCount > row.folded.length && <li class="quiet">{row.foldedCount - row.folded.length} more</li>}
          </ul>
        </section>
      )}
    </div>
  );
}

interface Props {
  left: Selection;
  right: Selection;
  name: string;
  /** Links for the heading. */
  children?: ComponentChildren;
}

/** One function on both sides of a comparison, with the callers and callees that account for its change. */
export function FunctionChangeCard({ left, right, name, children }: Props) {
  const answer = useLoad(
    `${tenant.value} function ${JSON.stringify([left, right, name])}`,
    (signal) => querier.compare(left, right, { limit: 1, functions: [name, functionOf(name)] }, signal),
    `${right.type} ${name}`,
  );
  return (
    <section class="card" aria-label="Change of a function">
      <header class="card-head">
        <button type="button" onClick={() => set({ fn: null })}>
          ← All functions
        </button>
        <h2 class="name">{name}</h2>
        <span class="fill" />
        {children}
      </header>
      <Answer of={answer}>
        {(data) =>
          data.rows[0] ? (
            <Details row={data.rows[0]} comparison={data} />
          ) : (
            <p class="empty">No stack of either side holds the function.</p>
          )
        }
      </Answer>
    </section>
  );
}
