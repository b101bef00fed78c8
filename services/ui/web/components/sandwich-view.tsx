import { useState } from 'preact/hooks';
import type { Selection } from '../api/querier';
import type { Sandwich } from '../api/sandwich';
import { type FlameGraph, nameOf, TRUNCATED } from '../flame/graph';
import type { CodeOf } from '../flame/kinds';
import type { ProfileType, Unit } from '../query/profile-type';
import { formatShare, formatValue } from '../query/units';
import { comesWithGraph, kindsOf, useKinds } from '../state/kinds';
import { useLoad } from '../state/load';
import { set } from '../state/location';
import { querier, scheme } from '../state/session';
import { describeCode } from './describe';
import { Flame } from './flame';
import { KindLegend } from './kinds';
import { LineCosts } from './line-costs';
import { Marks } from './marks';
import { Answer } from './notices';
import { Sums, unitOfValues } from './sums';

const NODES = 4096;

interface Props {
  selection: Selection;
  name: string;
  type: ProfileType;
  question: string;
}

interface HalfProps {
  graph: FlameGraph;
  unit: Unit;
  kinds: CodeOf | undefined;
  upwards: boolean;
  label: string;
}

function Half({ graph, unit, kinds, upwards, label }: HalfProps) {
  const [focus, setFocus] = useState(0);
  const [selected, setSelected] = useState<number>();
  const shown = focus < graph.value.length ? focus : 0;
  return (
    <Flame
      class="half"
      graph={graph}
      label={label}
      upwards={upwards}
      colorBy={kinds ?? 'package'}
      scheme={scheme.value}
      found={undefined}
      focus={shown}
      selected={selected}
      zoom={setFocus}
      select={setSelected}
      menu={(node) => {
        const name = nameOf(graph, node);
        if (name !== TRUNCATED) set({ fn: name });
      }}
      describe={(node) => [
        nameOf(graph, node),
        `${formatValue(graph.value[node] ?? 0, unit)} (${formatShare(graph.value[node] ?? 0, graph.total)} of the function)`,
        ...describeCode(kinds?.(nameOf(graph, node))),
      ]}
    />
  );
}

export function useSandwich({ selection, name, type, question }: Props, origins = false) {
  return useLoad(`sandwich ${question} ${name}`, async (signal) => {
    const sandwich = await querier.sandwich(selection, name, { maxNodes: NODES, origins }, signal);
    const kinds = sandwich.origins.length > 0 ? kindsOf(sandwich.origins) : undefined;
    return { ...sandwich, kinds, unit: unitOfValues(sandwich.meaning, type) };
  });
}

interface CallsProps {
  sandwich: Sandwich;
  unit: Unit;
  name: string;
  kinds: CodeOf | undefined;
}

export function Calls({ sandwich: { total, self, callers, callees }, unit, name, kinds }: CallsProps) {
  if (total === 0) {
    return (
      <div class="empty">
        <p>No stack of this selection holds the function.</p>
      </div>
    );
  }
  return (
    <>
      <p class="quiet pad">
        {formatValue(total, unit)} with everything it calls, {formatValue(self, unit)} itself.
      </p>
      <h3>Callers</h3>
      <Half graph={callers} kinds={kinds} unit={unit} upwards label={`Callers of ${name}`} />
      <h3>Callees</h3>
      <Half graph={callees} kinds={kinds} unit={unit} upwards={false} label={`Callees of ${name}`} />
    </>
  );
}

export function CallersAndCallees({
  of,
  ...others
}: Pick<CallsProps, 'name' | 'kinds'> & { of: ReturnType<typeof useSandwich> }) {
  return <Answer of={of}>{(data) => <Calls sandwich={data} unit={data.unit} {...others} />}</Answer>;
}

/** A function between everything that calls it and everything that it calls, beside its lines. */
export function SandwichView(props: Props) {
  const { selection, name, type } = props;
  const answer = useSandwich(props, comesWithGraph(selection));
  const ofCosts = useKinds([selection], answer.stale || answer.data?.kinds ? undefined : answer.data?.callers);
  const kinds = answer.data?.kinds ?? ofCosts;
  return (
    <div class="sandwich">
      <header class="card-head">
        <button type="button" onClick={() => set({ fn: null, build: null })}>
          ← All functions
        </button>
        <h2 class="name">{name}</h2>
        <Marks of={[answer.data?.summary]} />
        <span class="fill" />
        {kinds && answer.data && <KindLegend kinds={kinds} />}
        <Sums selection={selection} type={type} meaning={answer.data?.meaning} />
      </header>
      <div class="sandwich-columns">
        <CallersAndCallees of={answer} name={name} kinds={kinds} />
        <LineCosts
          selection={selection}
          name={name}
          whole={type.cumulative && !answer.stale ? answer.data : undefined}
        />
      </div>
    </div>
  );
}
