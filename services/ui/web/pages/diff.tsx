import type { Selection } from '../api/querier';
import { Changes, MOST_CHANGES } from '../components/changes';
import { ComparisonControls } from '../components/comparison-controls';
import { ExportMenu } from '../components/export-menu';
import { useLabelNames } from '../components/filters';
import { FunctionChangeCard } from '../components/function-change';
import { GraphPanel } from '../components/graph-panel';
import { Answer } from '../components/notices';
import { Segments } from '../components/segments';
import { chosenType } from '../components/selectors';
import { Verdict } from '../components/verdict';
import { weighted } from '../flame/graph';
import { rateUnit } from '../query/units';
import { useLoad } from '../state/load';
import { href, location, set } from '../state/location';
import { defaultNodes, look } from '../state/look';
import { carriedParams, writeQuery } from '../state/selection';
import { useServices } from '../state/services';
import { querier, tenant } from '../state/session';
import { overTimeAddress, readSides, selectionOfSide } from '../state/sides';

/** `graph` has the cost for each instance on both sides, and `sums` the stored sums. */
async function load(left: Selection, right: Selection, nodes: number, signal: AbortSignal) {
  const [comparison, sums] = await Promise.all([
    querier.compare(left, right, { limit: MOST_CHANGES }, signal),
    querier.diff(left, right, nodes, signal),
  ]);
  const { leftTotal = 0, rightTotal = 0 } = sums.difference ?? {};
  const graph = weighted(
    sums,
    comparison.left.perInstance / (leftTotal || 1),
    comparison.right.perInstance / (rightTotal || 1),
  );
  return { comparison, graph, sums, left, right };
}

function Values() {
  return (
    <Segments
      label="Values"
      value={look().relative ? 'relative' : 'absolute'}
      options={[
        ['relative', 'Shares'],
        ['absolute', 'Amounts'],
      ]}
      onPick={(value) => set({ values: value === 'absolute' ? value : null })}
    />
  );
}

/** Compares a selection with a baseline: which functions grew, and where they are called. */
export function Difference() {
  const { params } = location.value;
  const sides = readSides();
  const { choice, span } = sides.right;
  const services = useServices(sides.right.resolved.range);
  const typeId = chosenType(choice, services.data);
  const [before, after] = [selectionOfSide(sides.left, typeId), selectionOfSide(sides.right, typeId)];
  const nodes = defaultNodes();
  const answer = useLoad(
    before && after && `${tenant.value} diff ${nodes} ${JSON.stringify([before, after])}`,
    (signal) => {
      if (!before || !after) throw new Error('Nothing is selected.');
      return load(before, after, nodes, signal);
    },
    typeId,
  );
  const labels = useLabelNames({ selector: after?.selector ?? '', range: after?.range });
  const overTime = (name: string) => overTimeAddress(sides, typeId, name, labels.data ?? []);
  const fn = params.get('fn');
  const alone = { ...carriedParams(), ...span, query: writeQuery({ ...choice, type: typeId }), fn };
  return (
    <>
      <ComparisonControls
        sides={sides}
        services={services}
        typeId={typeId}
        selections={{ left: before, right: after }}
        summaries={answer.stale ? {} : { left: answer.data?.comparison.left, right: answer.data?.comparison.right }}
      />
      {before && after && fn !== null && (
        <FunctionChangeCard left={before} right={after} name={fn}>
          <a href={overTime(fn)} data-page>
            Over time
          </a>
          <a href={href('explore', alone)} data-page>
            All callers and callees
          </a>
          <Values />
        </FunctionChangeCard>
      )}
      {before && after && fn === null && (
        <section class="card" aria-label="Difference">
          <Answer of={answer}>
            {({ comparison, graph, sums, left, right }) =>
              comparison.left.coverage === 0 || comparison.right.coverage === 0 ? (
                <div class="empty">
                  <h2>Nothing to compare</h2>
                  <p>
                    The {comparison.right.coverage === 0 ? 'comparison' : 'baseline'} needs profiles. Choose another
                    time, or remove a filter.
                  </p>
                </div>
              ) : (
                <>
                  <Verdict comparison={comparison} />
                  <GraphPanel
                    graph={graph}
                    unit={rateUnit(comparison.type)}
                    label={`Difference of ${comparison.type.title}`}
                    defaultView="both"
                    actions={{
                      sandwich: (name) => set({ fn: name }),
                      keep: (name) => set({ keep: [...params.getAll('keep'), name], focus: null }),
                      hide: (name) => set({ hide: [...params.getAll('hide'), name], focus: null }),
                    }}
                    table={(text) => (
                      <Changes left={left} right={right} comparison={comparison} search={text} overTime={overTime} />
                    )}
                    tools={(focus) => (
                      <>
                        <Values />
                        <ExportMenu
                          graph={graph}
                          sums={async () => sums}
                          selection={right}
                          baseline={left}
                          unit={comparison.type.unit}
                          name={`${choice.service || 'all'}-difference`}
                          focus={focus}
                        />
                      </>
                    )}
                  />
                </>
              )
            }
          </Answer>
        </section>
      )}
    </>
  );
}
