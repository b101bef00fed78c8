import { isCause } from '../api/comparison';
import { isSparse } from '../api/quantities';
import type { Selection } from '../api/querier';
import { weighted } from '../flame/graph';
import { functionOf } from '../flame/names';
import type { ProfileType } from '../query/profile-type';
import { rateUnit } from '../query/units';
import { useKinds } from '../state/kinds';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { defaultNodes, inPercent, look } from '../state/look';
import { querier, tenant } from '../state/session';
import { Changes, MOST_CHANGES } from './changes';
import { ExportMenu } from './export-menu';
import { GraphPanel } from './graph-panel';
import { Answer } from './notices';
import { Segments } from './segments';
import { UnnamedFrames } from './unnamed-frames';
import { Verdict } from './verdict';

/** `graph` has the cost for each instance on both sides, and `sums` the stored sums. */
async function load(left: Selection, right: Selection, nodes: number, signal: AbortSignal) {
  const [comparison, sums] = await Promise.all([
    querier.compare(left, right, { limit: MOST_CHANGES }, signal),
    querier.diff(left, right, nodes, signal),
  ]);
  const { leftTotal = 0, rightTotal = 0 } = sums.difference ?? {};
  // Not from `common`, which is 0 within noise: that noise would colour every frame.
  const explained =
    comparison.rows.filter(isCause).reduce((sum, { change }) => sum + change, 0) / (1 + comparison.common);
  const usualRatio = comparison.right.perInstance / comparison.left.perInstance / (1 + explained);
  const graph = weighted(
    { ...sums, usualRatio },
    comparison.left.perInstance / (leftTotal || 1),
    comparison.right.perInstance / (rightTotal || 1),
  );
  return { comparison, graph, sums, left, right };
}

export function useDifference(before: Selection | undefined, after: Selection | undefined, typeId: string) {
  const nodes = defaultNodes();
  return useLoad(
    before && after && `${tenant.value} diff ${nodes} ${JSON.stringify([before, after])}`,
    (signal) => {
      if (!before || !after) throw new Error('Nothing is selected.');
      return load(before, after, nodes, signal);
    },
    typeId,
  );
}

export function Values({ type }: { type: ProfileType }) {
  return (
    <Segments
      label="Values"
      value={inPercent(type) ? 'relative' : 'absolute'}
      options={[
        ['relative', 'Percent'],
        ['absolute', 'Amounts'],
      ]}
      onPick={(values) => set({ values })}
    />
  );
}

interface Props {
  answer: ReturnType<typeof useDifference>;
  service: string;
  /** The address of a function's timeline. */
  overTime(name: string): string;
}

/** The verdict of a comparison, the functions that changed, and the flame graph of the difference. */
export function DifferenceCard({ answer, service, overTime }: Props) {
  const { params } = location.value;
  const { data } = answer;
  // The colours show the change, so the kinds are needed only to hide code.
  const { own } = look().arrangement;
  const kinds = useKinds(own && data ? [data.left, data.right] : [], data?.graph);
  return (
    <section class="card" aria-label="Difference">
      <Answer of={answer}>
        {({ comparison, graph, sums, left, right }) =>
          comparison.left.coverage === 0 || comparison.right.coverage === 0 ? (
            <div class="empty">
              <h2>Nothing to compare</h2>
              <p>
                The {comparison.right.coverage === 0 ? 'selection' : 'baseline'} needs profiles. Choose another time, or
                remove a filter.
              </p>
            </div>
          ) : (
            <>
              {isSparse(comparison.left, left.range) || isSparse(comparison.right, right.range) ? (
                <header class="card-head verdict">
                  <h2>No verdict</h2>
                  <span>One side has less than a minute of profiles, so the differences may be noise.</span>
                </header>
              ) : (
                <Verdict comparison={comparison} />
              )}
              <UnnamedFrames graph={sums} selection={left} side="left" />
              <UnnamedFrames graph={sums} selection={right} side="right" />
              <GraphPanel
                graph={graph}
                kinds={own ? kinds : null}
                unit={{
                  ...rateUnit(comparison.type),
                  isEstimate: comparison.left.isEstimate || comparison.right.isEstimate,
                }}
                label={`Difference of ${comparison.type.title}`}
                defaultView="both"
                actions={{
                  sandwich: (name) => set({ fn: functionOf(name) }),
                  keep: (name) => set({ keep: [...params.getAll('keep'), name], focus: null }),
                  hide: (name) => set({ hide: [...params.getAll('hide'), name], focus: null }),
                }}
                table={(text) => (
                  <Changes
                    left={left}
                    right={right}
                    comparison={comparison}
                    search={text}
                    own={kinds}
                    overTime={overTime}
                  />
                )}
                tools={(picture) => (
                  <>
                    <Values type={comparison.type} />
                    <ExportMenu
                      graph={graph}
                      sums={async () => sums}
                      selection={right}
                      baseline={left}
                      unit={comparison.type.unit}
                      name={`${service || 'all'}-difference`}
                      picture={picture}
                    />
                  </>
                )}
              />
            </>
          )
        }
      </Answer>
    </section>
  );
}
