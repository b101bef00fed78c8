import type { SpanRow } from '../api/answers';
import { nameOf } from '../api/spans';
import { profileType } from '../query/profile-type';
import { formatTimes, formatValue } from '../query/units';
import { countOf } from '../state/chart';
import { useKinds } from '../state/kinds';
import { type Loaded, useLoad } from '../state/load';
import { location, set } from '../state/location';
import { defaultNodes } from '../state/look';
import { loadUsual, type Usual } from '../state/requests';
import { frameFilter } from '../state/selection';
import { tenant } from '../state/session';
import { GraphFunctions } from './graph-functions';
import { GraphPanel } from './graph-panel';
import { Answer } from './notices';
import { BELOW_SAMPLE } from './span-table';

/** From this factor on, a span has the colour of what got worse. */
const NOTABLE_FACTOR = 2;

export function useUsual(row: SpanRow | undefined): Loaded<Usual | null> {
  const nodes = defaultNodes();
  const filter = frameFilter(location.value.params);
  return useLoad(
    row?.spanId && nameOf(row) && profileType(row.profileType).cumulative ? JSON.stringify([nodes, filter]) : undefined,
    async (signal) => (row ? loadUsual(row, filter, nodes, signal) : null),
    `${tenant.value} ${row?.profileType} ${row?.spanId}`,
  );
}

export function UsualVerdict({ row, usual: { value, mean, spans, isBelowSample } }: { row: SpanRow; usual: Usual }) {
  const amount = (value: number) => formatValue(value, profileType(row.profileType).unit);
  if (isBelowSample)
    return (
      <p class="usual quiet">
        A usual {nameOf(row)} is {BELOW_SAMPLE}, so its cost is unknown.
      </p>
    );
  return (
    <p class="usual">
      {mean > 0 && (
        <b class={value >= NOTABLE_FACTOR * mean ? 'grew' : ''}>
          {formatTimes(value, mean)} a usual {nameOf(row)}
        </b>
      )}{' '}
      <span class="quiet">
        {amount(value)} against {amount(mean)}, the mean of {countOf(spans, 'other span')} within 30 minutes
      </span>
    </p>
  );
}

/** The functions in which a span differs from the others of its name. */
export function UsualCard({ row, answer }: { row: SpanRow; answer: Loaded<Usual | null> }) {
  const kinds = useKinds(answer.data ? [answer.data.selection] : [], answer.data?.graph);
  const { unit } = profileType(row.profileType);
  return (
    <section class="card" aria-label="Difference from usual spans">
      <Answer of={answer}>
        {(usual) =>
          usual && (
            <GraphPanel
              graph={usual.graph}
              kinds={kinds}
              unit={unit}
              label={`Difference from a usual ${nameOf(row)}`}
              actions={{ sandwich: (fn) => set({ fn }) }}
              table={(text) => (
                <GraphFunctions
                  graph={usual.graph}
                  unit={unit}
                  search={text}
                  kinds={kinds}
                  sides={{ before: 'Usual', after: 'This span' }}
                />
              )}
            />
          )
        }
      </Answer>
    </section>
  );
}
