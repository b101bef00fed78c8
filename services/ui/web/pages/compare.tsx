import { useMemo } from 'preact/hooks';
import { ComparisonControls } from '../components/comparison-controls';
import { ComparisonTimeline } from '../components/comparison-timeline';
import { GraphPanel } from '../components/graph-panel';
import { Answer } from '../components/notices';
import { chosenType } from '../components/selectors';
import { Toolbar } from '../components/toolbar';
import type { FlameGraph } from '../flame/graph';
import { search } from '../flame/search';
import { type ProfileType, profileType } from '../query/profile-type';
import { type Loaded, useLoad } from '../state/load';
import { location, set } from '../state/location';
import { look } from '../state/look';
import { useServices } from '../state/services';
import { querier, tenant } from '../state/session';
import { readSides, type Side, selectionOfSide } from '../state/sides';
import { openFunction } from './diff';

const NODES = 8192;

function useGraph(side: Side, typeId: string) {
  const selection = selectionOfSide(side, typeId);
  const graph = useLoad(selection && `${tenant.value} ${JSON.stringify(selection)}`, (signal) => {
    if (!selection) throw new Error('Nothing is selected.');
    return querier.flameGraph(selection, NODES, signal);
  });
  return { selection, graph };
}

interface HalfProps {
  which: 'left' | 'right';
  title: string;
  side: Side;
  type: ProfileType;
  graph: Loaded<FlameGraph>;
}

function Half({ which, title, side, type, graph }: HalfProps) {
  const { params } = location.value;
  return (
    <section class={`card half-card ${which}`} aria-label={`Flame graph of the ${title}`}>
      <Answer of={graph}>
        {(data) => (
          <GraphPanel
            graph={data}
            unit={type.unit}
            toolbar={false}
            label={`${title}: ${type.title}`}
            actions={{
              sandwich: (fn) => openFunction(side, type.id, fn),
              keep: (name) => set({ keep: [...params.getAll('keep'), name], focus: null }),
              hide: (name) => set({ hide: [...params.getAll('hide'), name], focus: null }),
            }}
          />
        )}
      </Answer>
    </section>
  );
}

/** Two selections side by side. Search and zoom hold for both. */
export function Compare() {
  const sides = readSides();
  const { left, right } = sides;
  const services = useServices(right.resolved.range);
  const typeId = chosenType(right.choice, services.data);
  const type = profileType(typeId);
  const [before, after] = [useGraph(left, typeId), useGraph(right, typeId)];
  const text = look().search;
  const found = useMemo(
    () =>
      [before.graph.data, after.graph.data].flatMap((graph) =>
        graph ? [{ found: search(graph, text), total: graph.total }] : [],
      ),
    [before.graph.data, after.graph.data, text],
  );
  return (
    <>
      <ComparisonControls sides={sides} services={services} type={typeId} />
      <ComparisonTimeline
        sides={sides}
        selections={{
          ...(before.selection && { left: before.selection }),
          ...(after.selection && { right: after.selection }),
        }}
        totals={{ left: before.graph.data?.total, right: after.graph.data?.total }}
        typeId={typeId}
      />
      <Toolbar found={found} views={false} />
      <div class="two">
        <Half which="left" title="baseline" side={left} type={type} graph={before.graph} />
        <Half which="right" title="comparison" side={right} type={type} graph={after.graph} />
      </div>
    </>
  );
}
