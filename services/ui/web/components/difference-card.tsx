import type { ComponentChildren } from 'preact';
import { missing } from '../api/client';
import { amountsOfEach, basisOf, type Comparison, unitOfSides } from '../api/comparison';
import type { Selection } from '../api/querier';
import { FindingLink } from '../finding/link';
import { weighted } from '../flame/graph';
import type { CodeOf } from '../flame/kinds';
import { functionOf } from '../flame/names';
import { kindsOf, useKinds } from '../state/kinds';
import { useLoad } from '../state/load';
import { href, location, set } from '../state/location';
import { defaultNodes, look } from '../state/look';
import type { Finding } from '../state/regressions';
import { carriedParams } from '../state/selection';
import { querier, tenant } from '../state/session';
import { Changes, MOST_CHANGES } from './changes';
import { ExportMenu } from './export-menu';
import { GraphPanel } from './graph-panel';
import { Answer } from './notices';
import { UnnamedFrames } from './unnamed-frames';
import { Verdict } from './verdict';

/** `graph` has the cost for each instance on both sides, and `sums` the stored sums. */
async function load(left: Selection, right: Selection, nodes: number, signal: AbortSignal) {
  const { comparison, sums, origins } = await querier.compareWithGraph(left, right, MOST_CHANGES, nodes, signal);
  const { leftTotal = 0, rightTotal = 0 } = sums.difference ?? {};
  const { breakdown } = comparison;
  const loadFactor = breakdown?.isLoad ? breakdown.rest.after / breakdown.rest.before : 1;
  const { before, after } = amountsOfEach(comparison);
  const graph = weighted({ ...sums, loadFactor }, before / (leftTotal || 1), after / (rightTotal || 1));
  return { comparison, graph, sums, kinds: origins && kindsOf(origins), left, right, lacks: missing.get(signal) };
}

export type Difference = Awaited<ReturnType<typeof load>>;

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

/** The page of a service lists the functions that keep growing. */
function growthAddress({ type, selector, range }: Selection): string {
  return href('explore', {
    ...carriedParams(),
    query: type + selector,
    from: String(range.start),
    until: String(range.end),
  });
}

export const lacksSide = ({ left, right }: Comparison) => left.coverage === 0 || right.coverage === 0;

export function NothingToCompare({ comparison }: { comparison: Comparison }) {
  return (
    <div class="empty">
      <h2>Nothing to compare</h2>
      <p>
        {comparison.right.coverage === 0 ? 'After' : 'Before'} has no profiles. Choose another time, or remove a filter.
      </p>
    </div>
  );
}

interface VerdictProps {
  difference: Difference;
  /** The findings whose sides are compared. They keep their size. */
  findings?: readonly Finding[];
}

export function DifferenceVerdict({ difference: { comparison, right }, findings = [] }: VerdictProps) {
  const sizes =
    findings.length > 0 &&
    findings.map((finding) => (
      <p key={finding.id} class="finding-size">
        <span class="quiet">Measured at the deploy</span> <FindingLink finding={finding} />
      </p>
    ));
  return <Verdict comparison={comparison} growthLink={growthAddress(right)} findings={sizes} />;
}

interface TableProps {
  difference: Difference;
  kinds: CodeOf | undefined;
  /** The address of a function's timeline. */
  overTime(name: string): string;
}

export function DifferenceTable({ difference: { comparison, left, right }, kinds, overTime }: TableProps) {
  const { search, arrangement } = look();
  return (
    <Changes
      left={left}
      right={right}
      comparison={comparison}
      search={search}
      own={arrangement.own ? kinds : undefined}
      overTime={overTime}
    />
  );
}

interface GraphProps {
  difference: Difference;
  kinds: CodeOf | undefined;
  service: string;
  table?(): ComponentChildren;
}

export function DifferenceGraph({ difference, kinds, service, table }: GraphProps) {
  const { params } = location.value;
  const { comparison, graph, sums, left, right, lacks } = difference;
  return (
    <>
      <UnnamedFrames graph={sums} selection={left} side="left" />
      <UnnamedFrames graph={sums} selection={right} side="right" />
      <GraphPanel
        graph={graph}
        kinds={kinds}
        selection={right}
        causes={comparison.breakdown?.causes.map(({ name }) => name)}
        unit={unitOfSides(comparison)}
        label={`Difference of ${comparison.type.title}`}
        actions={{
          sandwich: (name) => set({ fn: functionOf(name) }),
          keep: (name) => set({ keep: [...params.getAll('keep'), name], focus: null }),
          hide: (name) => set({ hide: [...params.getAll('hide'), name], focus: null }),
        }}
        table={table}
        tools={(picture) => (
          <ExportMenu
            graph={graph}
            selection={right}
            baseline={left}
            unit={unitOfSides(comparison)}
            title={`${service || 'all services'}, difference of ${comparison.type.title} ${basisOf(comparison)}`}
            lacks={lacks}
            picture={picture}
          />
        )}
      />
    </>
  );
}

export function useKindsOfDifference(data: Difference | undefined) {
  const later = useKinds(data && !data.kinds ? [data.left, data.right] : [], data?.graph);
  return data?.kinds ?? later;
}

interface Props extends Pick<TableProps, 'overTime'>, Pick<VerdictProps, 'findings'> {
  answer: ReturnType<typeof useDifference>;
  service: string;
}

/** The verdict of a comparison, the functions that changed, and the flame graph of the difference. */
export function DifferenceCard({ answer, service, overTime, findings }: Props) {
  const kinds = useKindsOfDifference(answer.data);
  return (
    <section class="card" aria-label="Difference">
      <Answer of={answer}>
        {(difference) =>
          lacksSide(difference.comparison) ? (
            <NothingToCompare comparison={difference.comparison} />
          ) : (
            <>
              <DifferenceVerdict difference={difference} findings={findings} />
              <DifferenceGraph
                difference={difference}
                kinds={kinds}
                service={service}
                table={() => <DifferenceTable difference={difference} kinds={kinds} overTime={overTime} />}
              />
            </>
          )
        }
      </Answer>
    </section>
  );
}
