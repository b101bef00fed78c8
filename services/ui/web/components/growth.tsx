import type { GrowthReport, GrowthRow } from '../api/answers';
import { loadGrowth } from '../api/growth';
import { callsOf, describePlace, ownLabel } from '../api/place';
import type { Selection } from '../api/querier';
import type { Regression } from '../api/regressions';
import { shortName } from '../flame/names';
import { columnUnit, formatSigned, type Unit } from '../query/units';
import { useLoad } from '../state/load';
import { client, tenant } from '../state/session';
import { FunctionLink } from './function-name';
import { Answer } from './notices';

const MOST_FUNCTIONS = 5;

interface Props {
  selection: Selection;
  unit: Unit;
  /** The open findings of the selection. Their functions keep the size of the finding. */
  leaks: readonly Regression[];
}

/** `→ bytes.Repeat · at visits.go:22` */
function describeGrowth(row: GrowthRow): string {
  const callees = callsOf(row).slice(1);
  const calls = callees.map((name) => `→ ${shortName(name)}`).join(' ');
  return [calls, ...describePlace(row)].filter(Boolean).join(' · ');
}

function Rows({ growth, unit, leaks }: Omit<Props, 'selection'> & { growth: GrowthReport }) {
  const { seconds, processes, perHour, rows, notJudged } = growth;
  if (notJudged && !rows.some((row) => row.isSteady)) return <p class="quiet">{notJudged}</p>;
  if (seconds === 0) return <p class="quiet">No process ran long enough in this range to tell.</p>;
  const growing = rows.filter((row) => (row.isSteady || row.mayBeLoad) && row.perHour > 0).slice(0, MOST_FUNCTIONS);
  if (growing.length === 0) {
    const read = processes === 1 ? 'the process that was' : `the ${processes} processes that were`;
    return <p class="quiet">No function grows steadily in {read} read.</p>;
  }
  const common = columnUnit(unit, [perHour, ...growing.map((row) => row.perHour)]);
  const sizeOf = (row: GrowthRow) =>
    leaks.find((leak) => ownLabel(leak.function, leak) === ownLabel(row.name, row))?.size?.text ||
    `${formatSigned(row.perHour, common)}/h`;
  return (
    <ul>
      {growing.map((row) => (
        <li key={`${row.name} ${ownLabel(row.name, row)}`}>
          <span>
            <FunctionLink name={ownLabel(row.name, row)} />
            <span class="change-note place">{describeGrowth(row)}</span>
            {row.processes < processes && !row.instanceNames?.length && (
              <span class="change-note">
                in {row.processes} of {processes} processes
              </span>
            )}
            {row.mayBeLoad && <span class="change-note">may be load: it has also fallen from this level</span>}
          </span>
          <b class={row.isSteady ? 'numeric grew' : 'numeric'}>{sizeOf(row)}</b>
        </li>
      ))}
      <li class="quiet">
        <span>{growing.some((row) => row.processes < processes) ? 'the mean process' : 'the whole process'}</span>
        <span class="numeric">{formatSigned(perHour, common)}/h</span>
      </li>
    </ul>
  );
}

/** The functions whose level keeps growing. */
export function GrowthByFunction({ selection, unit, leaks }: Props) {
  const { type, selector, range } = selection;
  const growth = useLoad(
    `${range.start} ${range.end}`,
    (signal) => loadGrowth(client, selection, signal),
    `${tenant.value} ${type}${selector}`,
    { priority: 'side' },
  );
  return (
    <section class="brief" aria-label="Growth">
      <h3>
        Growth <span class="quiet explanation">within each process, without restarts</span>
      </h3>
      <Answer of={growth}>{(data) => <Rows growth={data} unit={unit} leaks={leaks} />}</Answer>
      {growth.data && growth.data.assumedRestarts > 0 && growth.data.rows.some((row) => row.isSteady) && (
        <p class="quiet">Sudden falls count as restarts. If the program empties a cache, this is no leak.</p>
      )}
      {growth.data && growth.data.unreadInstances > 0 && (
        <p class="quiet">
          Instances that grow less or ran only briefly, and were not read: {growth.data.unreadInstances}.
        </p>
      )}
    </section>
  );
}
