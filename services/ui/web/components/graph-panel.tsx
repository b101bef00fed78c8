import type { ComponentChildren } from 'preact';
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { arranged, changesStacks } from '../flame/arrange';
import { type ColorBy, css, ofChange } from '../flame/colors';
import { type FlameGraph, isEmpty, nameOf, nodeAt, pathOf, TRUNCATED, truncatedBelow } from '../flame/graph';
import type { KindOf } from '../flame/kinds';
import { functionOf } from '../flame/names';
import { escaped, search } from '../flame/search';
import type { Unit } from '../query/profile-type';
import { formatShare } from '../query/units';
import { location, set } from '../state/location';
import { defaultNodes, loadMoreNodes, look, MOST_NODES, type View } from '../state/look';
import { formatPath, parsePath } from '../state/path';
import { scheme } from '../state/session';
import { describeNode } from './describe';
import { Flame } from './flame';
import { ActionButtons, type FrameActions, FrameMenu } from './frame-actions';
import { FunctionName } from './function-name';
import { KindLegend, OwnCodeOnly } from './kinds';
import { Swatch } from './legend';
import { Toolbar } from './toolbar';

/** A graph as it is arranged and coloured. */
export interface Picture {
  graph: FlameGraph;
  focus: number;
  colorBy: ColorBy;
}

interface Props {
  graph: FlameGraph;
  /** `null` if the kinds are loaded only on request; `undefined` if there are none. */
  kinds?: KindOf | null | undefined;
  unit: Unit;
  label: string;
  actions: Omit<FrameActions, 'search'>;
  /** The table of functions; made only when it is shown. */
  table?(text: string): ComponentChildren;
  /** More controls at the end of the toolbar. */
  tools?(picture: Picture): ComponentChildren;
  /** False where the page has one toolbar for several graphs. */
  toolbar?: boolean;
  /** Asks for everything below a node that was cut. */
  onDetail?(path: string[]): void;
  defaultView?: View;
}

function Crumbs({ path, label }: { path: readonly string[]; label: string }) {
  const nav = useRef<HTMLElement>(null);
  // The frame in focus is the last of a path that may be wider than the graph.
  useLayoutEffect(() => {
    if (nav.current) nav.current.scrollLeft = nav.current.scrollWidth;
  }, [formatPath(path)]);
  return (
    <nav ref={nav} class="crumbs" aria-label={`Path of the frame in focus, ${label}`}>
      <button type="button" aria-current={path.length === 0 ? 'true' : undefined} onClick={() => set({ focus: null })}>
        total
      </button>
      {path.map((name, i) => (
        <button
          type="button"
          key={`${i} ${name}`}
          aria-current={i === path.length - 1 ? 'true' : undefined}
          onClick={() => set({ focus: formatPath(path.slice(0, i + 1)) })}
        >
          <FunctionName name={name} />
        </button>
      ))}
    </nav>
  );
}

const CHANGES = { grew: 0.7, unchanged: 0, shrank: -0.7 };

function ChangeLegend({ common }: { common: boolean }) {
  return (
    <ul class="graph-legend" aria-label="Colours">
      {Object.entries(CHANGES).map(([word, change]) => (
        <li key={word}>
          <Swatch color={css(ofChange(change, scheme.value))} />
          {word}
        </li>
      ))}
      {common && <li>beyond the common change</li>}
    </ul>
  );
}

interface TruncatedProps {
  /** The truncated part of the frame at `path`. */
  share: string;
  path: string[];
  onDetail: Props['onDetail'] | undefined;
}

function Truncated({ share, path, onDetail }: TruncatedProps) {
  const below = onDetail && path.length > 0;
  return (
    <p class="truncated">
      Stacks with {share} of {path.length > 0 ? 'this frame' : 'the total'} end early, in “other”: their deeper frames
      are too small to be sent.{' '}
      {(below || defaultNodes() < MOST_NODES) && (
        <button type="button" class="link" onClick={() => (onDetail ? onDetail(path) : loadMoreNodes())}>
          {below ? 'Load everything below this frame' : 'Load more frames'}
        </button>
      )}
    </p>
  );
}

/** A flame graph with its table, search and the actions on frames. Everything chosen is in the address. */
export function GraphPanel(props: Props) {
  const { graph: source, unit, label, actions, table, tools, toolbar = true, onDetail, defaultView = 'graph' } = props;
  const { view, arrangement, upwards, colorBy: chosen, search: text } = look(defaultView);
  const kinds = props.kinds ?? undefined;
  const graph = arranged(source, arrangement, kinds);
  const difference = graph.difference !== undefined;
  const colorBy = difference ? 'difference' : chosen === 'kind' ? (kinds ?? 'package') : chosen;
  const focusPath = location.value.params.get('focus');
  const focus = useMemo(() => nodeAt(graph, parsePath(focusPath)), [graph, focusPath]);
  const found = useMemo(() => search(graph, text), [graph, text]);
  // The server knows no inverted or collapsed paths, so more detail is then loaded for the whole graph.
  const [sent, sentFocus] = changesStacks(arrangement) ? [source, 0] : [graph, focus];
  const cut = useMemo(() => truncatedBelow(sent, sentFocus), [sent, sentFocus]);
  // A node has a meaning only in its graph.
  const [selection, setSelection] = useState<{ graph: FlameGraph; node: number | undefined }>();
  const selected = selection?.graph === graph ? selection.node : undefined;
  const setSelected = (node: number | undefined) => setSelection({ graph, node });
  const [menu, setMenu] = useState<{ name: string; x: number; y: number }>();

  if (isEmpty(graph)) {
    return (
      <div class="empty">
        <h2>No profiles here</h2>
        <p>Nothing matches in this time range. Choose a longer range, or remove a filter.</p>
      </div>
    );
  }
  // The rows of a comparison have no lines.
  const searched = (name: string) => `^${escaped(difference ? functionOf(name) : name)}$`;
  const all: FrameActions = { ...actions, search: (name) => set({ search: searched(name) }) };
  const step = (by: number) => {
    const nodes = found?.nodes ?? new Uint32Array();
    if (nodes.length === 0) return;
    const at = selected === undefined ? -1 : nodes.indexOf(selected);
    setSelected(nodes[(Math.max(at, by < 0 ? 0 : -1) + by + nodes.length) % nodes.length]);
  };
  const path = pathOf(graph, focus);
  // The root, and what was cut, are no functions.
  const isFunction = (node: number) => node > 0 && nameOf(graph, node) !== TRUNCATED;
  const shown = selected !== undefined && selected > 0 ? selected : undefined;
  const legend = (
    <>
      {difference && view !== 'table' && <ChangeLegend common={source.usualRatio !== 1} />}
      {kinds && !difference && (colorBy === kinds || view !== 'graph') && <KindLegend kinds={kinds} graph={source} />}
      {props.kinds !== undefined ? (
        <OwnCodeOnly />
      ) : (
        arrangement.own && <span class="warning">The kinds of code are not available, so all code is shown.</span>
      )}
    </>
  );
  return (
    <div class="graph-panel">
      {toolbar && (
        <Toolbar
          found={[{ found, total: graph.total }]}
          onStep={step}
          defaultView={defaultView}
          difference={difference}
          kinds={props.kinds !== undefined}
        >
          {tools?.({ graph, focus, colorBy })}
        </Toolbar>
      )}
      {table && view === 'table' && <div class="graph-head">{legend}</div>}
      <div class={`graph-and-table ${table ? view : 'graph'}`}>
        {table && view !== 'graph' && table(text)}
        {!(table && view === 'table') && (
          <div class="graph-column">
            <div class="graph-head">
              <Crumbs path={path} label={label} />
              {legend}
            </div>
            {cut > 0 && (
              <Truncated
                share={formatShare(cut, sent.value[sentFocus] ?? 0)}
                path={pathOf(sent, sentFocus)}
                onDetail={onDetail}
              />
            )}
            <Flame
              graph={graph}
              label={label}
              upwards={upwards}
              colorBy={colorBy}
              scheme={scheme.value}
              found={found}
              focus={focus}
              selected={selected}
              zoom={(node) => set({ focus: formatPath(pathOf(graph, node)) })}
              select={setSelected}
              menu={(node, x, y) => isFunction(node) && setMenu({ name: nameOf(graph, node), x, y })}
              describe={(node) => describeNode(graph, unit, node)}
            />
          </div>
        )}
      </div>
      {shown !== undefined && (
        <div class="selected-frame">
          <p>
            <strong>{nameOf(graph, shown)}</strong> {describeNode(graph, unit, shown).slice(1).join(' · ')}
          </p>
          <span class="row">
            {isFunction(shown) && <ActionButtons name={nameOf(graph, shown)} actions={all} />}
            <button type="button" class="chip-remove" aria-label="Close" onClick={() => setSelected(undefined)}>
              ×
            </button>
          </span>
        </div>
      )}
      {menu && <FrameMenu name={menu.name} x={menu.x} y={menu.y} actions={all} close={() => setMenu(undefined)} />}
    </div>
  );
}
