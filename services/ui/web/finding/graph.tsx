import { useEffect } from 'preact/hooks';
import { type Difference, DifferenceGraph, lacksSide, NothingToCompare } from '../components/difference-card';
import { Answer } from '../components/notices';
import { changesStacks } from '../flame/arrange';
import { pathOfGrowth } from '../flame/growth-path';
import type { CodeOf } from '../flame/kinds';
import type { Loaded } from '../state/load';
import { location, set } from '../state/location';
import { look } from '../state/look';
import { formatPath } from '../state/path';

interface Props {
  answer: Loaded<Difference>;
  kinds: CodeOf | undefined;
  service: string;
  /** The function to which the graph zooms at first. */
  name: string | undefined;
}

/** The flame graph of the difference, without the figures of a comparison. */
export function FindingGraph({ answer, kinds, service, name }: Props) {
  const graph = answer.data?.graph;
  useEffect(() => {
    if (!graph || !name || location.value.params.has('focus') || changesStacks(look().arrangement)) return;
    set({ focus: formatPath(pathOfGrowth(graph, name)) }, 'replace');
  }, [graph !== undefined, name]);
  return (
    <section class="card finding-graph" aria-label="Difference">
      <header class="card-head">
        <h2>What grew</h2>
        <span class="quiet">Each frame stands below its caller.</span>
      </header>
      <Answer of={answer}>
        {(data) =>
          lacksSide(data.comparison) ? (
            <NothingToCompare comparison={data.comparison} />
          ) : (
            <DifferenceGraph difference={data} kinds={kinds} service={service} />
          )
        }
      </Answer>
    </section>
  );
}
