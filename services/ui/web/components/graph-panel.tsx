import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Selection } from '../api/querier';
import { arranged, changesStacks } from '../flame/arrange';
import { type ColorBy, css, ofChange } from '../flame/colors';
import { type FlameGraph, isEmpty, nameOf, nodeAt, pathOf, truncatedBelow } from '../flame/graph';
import type { CodeOf } from '../flame/kinds';
import { functionOf } from '../flame/names';
import { programThread } from '../flame/program';
import { escaped, search } from '../flame/search';
import type { Unit } from '../query/profile-type';
import { formatShare } from '../query/units';
import { useFiles } from '../state/files';
import { useFolded } from '../state/fold';
import { location, set } from '../state/location';
import { defaultNodes, defaultView, loadMoreNodes, look, MOST_NODES } from '../state/look';
import { formatPath, parsePath } from '../state/path';
import { functionAt, useSelectedFrame } from '../state/selected-frame';
import { scheme } from '../state/session';
import { CallTree } from './call-tree';
import { Crumbs } from './crumbs';
import { describeNode } from './describe';
import { Flame } from './flame';
import { ActionButtons, type FrameActions, FrameMenu } from './frame-actions';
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
  /** `undefined` if the kinds of code are not available. */
  kinds?: CodeOf | undefined;
  /** The profiles in which the files of functions are looked up. */
  selection?: Selection | undefined;
  /** The functions that explain a difference. They are never folded. */
  causes?: readonly string[];
  /** The graph is of one run of a program, and not of a service. It may start with a zoom to the program's thread. */
  isRun?: boolean;
  unit: Unit;
  label: string;
  actions: Omit<FrameActions, 'search'>;
  /** The table of functions; made only when it is shown. */
  table?(text: string): ComponentChildren;
  /** Stands above the table. */
  summary?: ComponentChildren;
  /** One line above the graph, while the summary is not shown. */
  lead?: ComponentChildren;
  /** The details of a function. With them, tabs choose the view, and a side panel has the summary or the selected frame. */
  details?: ((name: string) => ComponentChildren) | undefined;
  /** More rows of the menu Display. */
  display?: ComponentChildren;
  /** More controls at the end of the toolbar. */
  tools?(picture: Picture): ComponentChildren;
  /** False where the page has one toolbar for several graphs. */
  toolbar?: boolean;
  /** Asks for everything below a node that was cut. */
  onDetail?(path: string[]): void;
}

/** The focus that shows all of a graph which would start with a zoom. */
const ALL = 'total';

const CHANGES = { grew: 0.7, unchanged: 0, shrank: -0.7 };

function ChangeLegend({ loadFactor }: { loadFactor: number | undefined }) {
  return (
    <ul class="graph-legend" aria-label="Colours">
      {Object.entries(CHANGES).map(([word, change]) => (
        <li key={word}>
          <Swatch color={css(ofChange(change, scheme.value))} />
          {word}
        </li>
      ))}
      {loadFactor !== 1 && <li>{loadFactor ? 'apart from the load' : 'as a share of the total'}</li>}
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
  const {
    graph: source,
    unit,
    label,
    actions,
    kinds,
    table,
    summary,
    details,
    display,
    tools,
    toolbar = true,
    onDetail,
  } = props;
  const { view, arrangement, opened, upwards, colorBy: chosen, search: text } = look();
  const whole = arranged(source, arrangement, kinds);
  const difference = whole.difference !== undefined;
  const colorBy = difference ? 'difference' : chosen === 'kind' ? (kinds ?? 'package') : chosen;
  const focusPath = location.value.params.get('focus');
  // The address has the whole path, so that it does not depend on what is folded.
  const chosenFocus = useMemo(() => nodeAt(whole, parsePath(focusPath)), [whole, focusPath]);
  const rearranged = changesStacks(arrangement);
  const mayStartZoomed = props.isRun && !rearranged;
  const firstFocus = useMemo(
    () => (mayStartZoomed && kinds ? programThread(whole, kinds) : 0),
    [whole, kinds, mayStartZoomed],
  );
  const wholeFocus = focusPath === null ? firstFocus : chosenFocus;
  const folded = useFolded(whole, kinds, wholeFocus, props.causes);
  const { graph, sourceOf, shownAs } = folded;
  const focus = shownAs(wholeFocus);
  const found = useMemo(() => search(graph, text), [graph, text]);
  // The server knows no inverted or collapsed paths, so more detail is then loaded for the whole graph.
  const sent = rearranged ? source : whole;
  const sentFocus = rearranged ? 0 : wholeFocus;
  const cut = useMemo(() => truncatedBelow(sent, sentFocus), [sent, sentFocus]);
  const { selected, select: setSelected } = useSelectedFrame(whole, folded, details !== undefined);
  const files = useFiles(props.selection);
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
  const zoom = (node: number) =>
    set({ focus: node === 0 && firstFocus > 0 ? ALL : formatPath(pathOf(whole, sourceOf(node))) });
  const enter = (node: number) =>
    graph.folds?.has(node) ? set({ open: [...opened, nameOf(graph, node)] }) : zoom(node);
  const isFunction = (node: number) => functionAt(graph, node) !== null;
  const withFile: CodeOf = (frame) => {
    const code = kinds?.(frame);
    return code && { ...code, file: code.file || files.of(frame) };
  };
  const describe = (node: number) => describeNode(graph, unit, node, withFile);
  const lacksFile = (node: number) => isFunction(node) && kinds?.(nameOf(graph, node))?.file === '';
  const shown = selected !== undefined && selected > 0 ? selected : undefined;
  const legend = (
    <>
      {difference && view !== 'table' && <ChangeLegend loadFactor={source.loadFactor} />}
      {kinds && !difference && (colorBy === kinds || view !== 'graph') && <KindLegend kinds={kinds} graph={source} />}
      {kinds ? (
        <OwnCodeOnly />
      ) : (
        arrangement.own && <span class="warning">The kinds of code are not available, so all code is shown.</span>
      )}
    </>
  );
  const hasGraph = !table || view !== 'table';
  const graphColumn = (
    <div class="graph-column">
      <div class="graph-head">
        {details && view === 'graph' && <div class="lead">{props.lead}</div>}
        {(!details || focus > 0) && <Crumbs graph={graph} focus={focus} label={label} zoom={zoom} />}
        {opened.length > 0 && (
          <button type="button" class="link" onClick={() => set({ open: null, focus: null })}>
            Fold again
          </button>
        )}
        {legend}
      </div>
      {firstFocus > 0 && wholeFocus === firstFocus && (
        <p class="truncated">
          {formatShare(whole.total - (whole.value[firstFocus] ?? 0), whole.total)} of the total is outside this thread,
          mostly in the runtime.{' '}
          <button type="button" class="link" onClick={() => zoom(0)}>
            Show all threads
          </button>
        </p>
      )}
      {cut > 0 && (
        <Truncated
          share={formatShare(cut, sent.value[sentFocus] ?? 0)}
          path={pathOf(sent, sentFocus)}
          onDetail={onDetail}
        />
      )}
      {view === 'tree' ? (
        <CallTree
          graph={graph}
          focus={focus}
          selected={selected}
          found={found}
          kinds={kinds}
          unit={unit}
          select={(node) => (graph.folds?.has(node) ? enter(node) : setSelected(node))}
        />
      ) : (
        <Flame
          graph={graph}
          label={label}
          upwards={upwards}
          colorBy={colorBy}
          scheme={scheme.value}
          found={found}
          focus={focus}
          hidesCallers
          selected={selected}
          zoom={enter}
          select={setSelected}
          menu={(node, x, y) => isFunction(node) && setMenu({ name: nameOf(graph, node), x, y })}
          describe={describe}
          point={(node, changed) => files.find(node && lacksFile(node) ? nameOf(graph, node) : undefined, changed)}
        />
      )}
    </div>
  );
  const fn = details ? location.value.params.get('fn') : null;
  const name = shown === undefined ? fn : functionAt(graph, shown);
  const hasDetails = fn !== null && fn === name;
  // The details name the file above its lines.
  const withoutFile: CodeOf = (frame) => {
    const code = kinds?.(frame);
    return code && { ...code, file: '' };
  };
  const [title, ...facts] =
    shown === undefined ? [fn] : describeNode(graph, unit, shown, hasDetails ? withoutFile : withFile);
  const frame = title !== null && (
    <div class="selected-frame">
      <p>
        <strong>{title}</strong> {hasDetails && shown !== undefined && 'in this frame: '}
        {facts.join(' · ')}
      </p>
      <span class="row">
        {name !== null && <ActionButtons name={name} actions={all} />}
        <button type="button" class="chip-remove" aria-label="Close" onClick={() => setSelected(undefined)}>
          ×
        </button>
      </span>
    </div>
  );
  const toggleSummary = () => {
    const next = view === 'both' && !frame ? 'graph' : 'both';
    setSelected(undefined);
    set({ view: next === defaultView() ? null : next });
  };
  return (
    <div class="graph-panel">
      {toolbar && (
        <Toolbar
          found={[{ found, total: graph.total }]}
          onStep={step}
          display={display}
          difference={difference}
          kinds={kinds !== undefined}
          views={!details && table !== undefined}
          hasGraph={hasGraph}
        >
          {tools?.({ graph, focus, colorBy })}
          {details && (view === 'graph' || view === 'both') && (
            <button
              type="button"
              class="toggle"
              title="Advice and the most expensive functions, beside the graph"
              aria-pressed={view === 'both' && !frame}
              onClick={toggleSummary}
            >
              Summary
            </button>
          )}
        </Toolbar>
      )}
      {!hasGraph && <div class="graph-head">{legend}</div>}
      {details ? (
        <div class={`with-panel ${view}`}>
          {hasGraph ? graphColumn : <div>{table?.(text)}</div>}
          {frame ? (
            <section class="side-panel of-function" aria-label="Selected frame">
              {frame}
              {hasDetails && details(fn)}
            </section>
          ) : (
            (view === 'both' || view === 'table') && (
              <div class="side-panel table-column">
                {(view === 'table' || !text) && summary}
                {view === 'both' && table?.(text)}
              </div>
            )
          )}
        </div>
      ) : (
        <>
          <div class={`graph-and-table ${table ? view : 'graph'} ${difference ? 'of-sides' : ''}`}>
            {table && view !== 'graph' && (
              <div class="table-column">
                {view === 'both' && !text && summary}
                {table(text)}
              </div>
            )}
            {hasGraph && graphColumn}
          </div>
          {frame}
        </>
      )}
      {menu && <FrameMenu name={menu.name} x={menu.x} y={menu.y} actions={all} close={() => setMenu(undefined)} />}
    </div>
  );
}
