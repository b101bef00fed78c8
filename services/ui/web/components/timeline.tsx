import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import type { DeployMark } from '../api/answers';
import 'uplot/dist/uPlot.min.css';
import type { Selection } from '../api/querier';
import { describeAnnotation } from '../query/annotation';
import { formatMoment, formatPeriod, type Range } from '../query/time';
import { columnUnit, formatRate, formatShare, formatValue, rateUnit } from '../query/units';
import type { Chart, Line } from '../state/chart';
import { scheme, utc } from '../state/session';
import { DeployMarks, describeDeploy, useDeploys } from './deploys';

interface Props {
  chart: Chart;
  /** The deploys of this selection are marked, if it names one service. */
  deploysOf?: Selection;
  /** Those deploys, if the page has loaded them. */
  deploys?: readonly DeployMark[] | undefined;
  height?: number;
  /** The colours of the series, if they mean something. */
  colors?: readonly string[];
  /** The highest value of the scale, where several charts share one. */
  highest?: number;
  onBrush(from: number, to: number): void;
  /** Gets the start of the step that was clicked. */
  onStep?(start: number): void;
  /** The starts of the steps to highlight. */
  marked?: readonly number[];
  /** The start of an open regression, from which the chart has a band. */
  since?: number | undefined;
  /** Lies over the area where values are drawn. */
  children?: ComponentChildren;
}

/** The sizes of the left and the lower axis, and the space on the right. */
const [LEFT, BOTTOM, RIGHT] = [78, 22, 22];
/** The space above the values; what lies over them may have titles there. */
const topOf = ({ children }: Props) => (children ? 26 : 6);
/** Distances of the marks on an axis of bytes, so that they are whole KiB and MiB. */
const BINARY_STEPS = Array.from({ length: 60 }, (_, i) => 2 ** i);
export const REST_COLOR = '#868e96';
/** The rest sets the scale only up to this many times the highest other line, which it would flatten. */
const MOST_REST = 4;
const TIP_LINES = 8;
const NOTE = { light: '#b08900', dark: '#ffd43b' };

const SERIES_COLORS = {
  light: ['#0c8599', '#5b45c2', '#2b8a3e', '#c2255c', '#b08900', '#1971c2', '#ae3ec9', '#7a5c3e', '#5c940d', '#495057'],
  dark: ['#3bc9db', '#b4a7ff', '#69db7c', '#f783ac', '#ffd43b', '#4dabf7', '#e599f7', '#c4b29f', '#a9e34b', '#adb5bd'],
};

/**
 * The colours of lines go by their names, so that a value keeps its colour when its share changes. A line alone has the
 * accent colour, and none is orange.
 */
export function colorsOf(lines: readonly Line[]): string[] {
  const colors = SERIES_COLORS[scheme.value];
  const sorted = [...lines].sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return lines.map((line) => colors[lines.length === 1 ? 1 : sorted.indexOf(line) % colors.length] ?? REST_COLOR);
}

const allLines = ({ lines, rest }: Chart): Line[] => (rest ? [...lines, rest] : lines);

/** A column in the middle of each step, so that the column nearest to the pointer is that of the step below it. */
function columns(chart: Chart): uPlot.AlignedData {
  const { start, end, step } = chart.range;
  const times = Array.from(
    { length: Math.ceil((end - start) / step) },
    (_, i) => Math.min(end, start + (i + 0.5) * step) / 1000,
  );
  const rows = allLines(chart).map(({ points }) => {
    const values = new Map(points.map(({ time, value }) => [time, value]));
    return times.map((_, i) => values.get(start + i * step) ?? null);
  });
  return [times, ...rows];
}

/** The highest value that the scale of a chart must hold. */
export function highestOf({ lines, rest }: Chart): number {
  const highest = Math.max(0, ...lines.map(({ summary }) => summary.highest));
  const others = rest?.summary.highest ?? 0;
  return others > MOST_REST * highest ? highest : Math.max(highest, others);
}

/** The annotations of each step that has some, by the start of the step. */
function notesByStep({ annotated }: Chart): Map<number, string[]> {
  const notes = new Map<number, string[]>();
  for (const { time, annotations } of annotated) {
    notes.set(time, [...new Set([...(notes.get(time) ?? []), ...annotations.map(describeAnnotation)])]);
  }
  return notes;
}

/** Values that stand below each other have one unit. */
function formatAll({ shares, type }: Chart, values: readonly number[]): string[] {
  if (shares) return values.map((value) => formatShare(value, 1));
  if (values.length === 1) return values.map((value) => formatRate(value, type));
  const unit = columnUnit(rateUnit(type), values);
  return values.map((value) => formatValue(value, unit));
}

/** The axis has room for so many characters. */
const LONGEST_TICK = 12;

/** If the axis lacks room, only its zero has the unit. */
function formatTicks(chart: Chart, ticks: readonly number[], isFlat: boolean): string[] {
  // Without values, the scale is arbitrary.
  if (isFlat) return ticks.map((tick) => (tick === 0 ? '0' : ''));
  const texts = formatAll(chart, ticks);
  if (texts.every((text) => text.length <= LONGEST_TICK)) return texts;
  return texts.map((text, i) => (ticks[i] === 0 ? text.replace(/^\S+/, '0') : text.replace(/\s.*/, '')));
}

/** The text beside the pointer: the time of a step, its highest values, its deploys and its annotations. */
function describeStep(chart: Chart, start: number, deploys: readonly DeployMark[]): string {
  const { lines, rest, range, group } = chart;
  const at = ({ name, points }: Line) =>
    points.filter(({ time }) => time === start).map(({ value }) => ({ name, value }));
  const highest = lines.flatMap(at).sort((a, b) => b.value - a.value);
  const listed = [...highest.slice(0, TIP_LINES), ...(rest ? at(rest) : [])];
  const texts = formatAll(
    chart,
    listed.map(({ value }) => value),
  );
  const rows = listed.map(({ name }, i) => `${group || lines.length > 1 ? `${name}: ` : ''}${texts[i]}`);
  const when = formatPeriod({ start, end: Math.min(range.end, start + range.step) }, utc.value);
  const deployed = deploys.filter(({ timeMs }) => timeMs >= start && timeMs < start + range.step).map(describeDeploy);
  const notes = notesByStep(chart).get(start) ?? [];
  return [when, ...(rows.length > 0 ? rows : ['no profiles']), ...deployed, ...notes].join('\n');
}

/** Marks steps that have annotations with a line above them. */
function drawNotes(u: uPlot, times: Iterable<number>, step: number, color: string) {
  const height = 4 * devicePixelRatio;
  u.ctx.fillStyle = color;
  for (const time of times) {
    const [left, right] = [u.valToPos(time / 1000, 'x', true), u.valToPos((time + step) / 1000, 'x', true)];
    u.ctx.fillRect(left, u.bbox.top - height - devicePixelRatio, Math.max(devicePixelRatio, right - left), height);
  }
}

/** The time of day, or the day where one begins. */
function timeTick(seconds: number): string {
  const text = formatMoment(seconds * 1000, utc.value);
  if (text.endsWith('00:00:00')) return text.slice(5, 10);
  return text.endsWith(':00') ? text.slice(11, 16) : text.slice(11);
}

/** A level line over each step that has data, joined to its neighbours; a step without data stays empty. */
function steps({ start, end, step }: Range): uPlot.Series.PathBuilder {
  return (u, series, first, last) => {
    const [stroke, fill] = [new Path2D(), new Path2D()];
    const values = u.data[series] ?? [];
    const bottom = u.valToPos(0, 'y', true);
    for (let i = first; i <= last; i += 1) {
      const value = values[i];
      if (typeof value !== 'number') continue;
      const left = u.valToPos((start + i * step) / 1000, 'x', true);
      const right = u.valToPos(Math.min(end, start + (i + 1) * step) / 1000, 'x', true);
      const y = u.valToPos(value, 'y', true);
      if (typeof values[i - 1] === 'number' && i > first) stroke.lineTo(left, y);
      else stroke.moveTo(left, y);
      stroke.lineTo(right, y);
      fill.rect(left, y, right - left, bottom - y);
    }
    return { stroke, fill, clip: null, band: null, flags: 3 };
  };
}

function options(props: Props, width: number): uPlot.Options {
  const { chart, height = 150, highest = highestOf(chart), colors = colorsOf(chart.lines) } = props;
  const { type, lines, rest, range } = chart;
  const notes = notesByStep(chart);
  const dark = scheme.value === 'dark';
  const [text, grid] = dark ? ['#a6b0bf', '#2c333d'] : ['#566070', '#e7eaef'];
  const axis = {
    stroke: text,
    grid: { stroke: grid, width: 1 },
    ticks: { show: false },
    font: '11px system-ui, sans-serif',
  };
  return {
    width,
    height,
    tzDate: (seconds) => (utc.value ? uPlot.tzDate(new Date(seconds * 1000), 'UTC') : new Date(seconds * 1000)),
    padding: [topOf(props), RIGHT, 0, 0],
    hooks: { draw: [(u) => drawNotes(u, notes.keys(), range.step, NOTE[scheme.value])] },
    legend: { show: false },
    cursor: { drag: { x: true, y: false, setScale: false, dist: 4 }, points: { size: 7 }, focus: { prox: 30 } },
    focus: { alpha: 0.35 },
    scales: {
      x: { time: true, range: [range.start / 1000, range.end / 1000] },
      y: { range: [0, highest * 1.08 || 1] },
    },
    axes: [
      { ...axis, size: BOTTOM, space: 70, values: (_, ticks) => ticks.map(timeTick) },
      {
        ...axis,
        ...(type.unit.kind === 'bytes' && !chart.shares && { incrs: BINARY_STEPS }),
        size: LEFT,
        space: 20,
        values: (_, ticks) => formatTicks(chart, ticks, highest === 0),
      },
    ],
    series: [
      {},
      ...allLines(chart).map((line, i) => {
        const color = colors[i] ?? REST_COLOR;
        return {
          label: line.name,
          stroke: color,
          width: 1.5,
          ...(line === rest && { dash: [4, 3] }),
          ...(lines.length === 1 && !rest && { fill: `${color}2e` }),
          paths: steps(range),
          points: { show: false },
        };
      }),
    ],
  };
}

/** A chart of rates or levels over time. Dragging chooses a range, and a click a step. */
export function Timeline(props: Props) {
  const host = useRef<HTMLDivElement>(null);
  const tip = useRef<HTMLDivElement>(null);
  const loaded = useDeploys(props.deploys ? undefined : props.deploysOf, props.chart.range);
  const { start, end, step } = props.chart.range;
  const deploys = props.deploys?.filter(({ timeMs }) => timeMs >= start && timeMs < end) ?? loaded;
  const latest = useRef({ ...props, deploys });
  latest.current = { ...props, deploys };
  const look = `${scheme.value} ${utc.value}`;

  useEffect(() => {
    const element = host.current;
    if (!element) return;
    const chart = new uPlot(options(props, element.clientWidth), columns(props.chart), element);
    const select = () => {
      const { left, width } = chart.select;
      if (width < 4) return;
      const { onBrush } = latest.current;
      const { range } = latest.current.chart;
      const snap = (x: number, round: (n: number) => number) => {
        const at = (chart.posToVal(x, 'x') * 1000 - range.start) / range.step;
        return range.start + round(at) * range.step;
      };
      const from = Math.max(range.start, snap(left, Math.floor));
      const to = Math.min(range.end, snap(left + width, Math.ceil));
      chart.setSelect({ left: 0, width: 0, top: 0, height: 0 }, false);
      if (to > from) onBrush(from, to);
    };
    const pointedStep = () => {
      const { idx, left = -1 } = chart.cursor;
      return typeof idx === 'number' && left >= 0 ? start + idx * step : undefined;
    };
    const move = () => {
      const [line, start] = [tip.current, pointedStep()];
      if (!line) return;
      line.hidden = start === undefined;
      if (start === undefined) return;
      line.textContent = describeStep(props.chart, start, latest.current.deploys);
      const left = (chart.cursor.left ?? 0) + chart.over.offsetLeft;
      const limit = element.clientWidth - line.offsetWidth;
      line.style.transform = `translateX(${Math.max(0, Math.min(limit, left + 12))}px)`;
    };
    const click = () => {
      const start = pointedStep();
      if (start !== undefined) latest.current.onStep?.(start);
    };
    chart.hooks.setSelect = [select];
    chart.hooks.setCursor = [move];
    chart.over.addEventListener('click', click);
    const resized = new ResizeObserver(() => {
      if (element.clientWidth !== chart.width) chart.setSize({ width: element.clientWidth, height: chart.height });
    });
    resized.observe(element);
    return () => {
      resized.disconnect();
      chart.destroy();
    };
  }, [props.chart, props.height, props.highest, look]);

  const { marked = [], since } = props;
  const percent = (ms: number) => `${(ms / (end - start)) * 100}%`;
  const notes = [...new Set([...notesByStep(props.chart).values()].flat())];
  return (
    <>
      <div class="timeline">
        <div ref={host} role="img" aria-label={`${props.chart.type.title} over time`}>
          <div class="timeline-tip" ref={tip} hidden />
        </div>
        {(props.children || deploys.length > 0 || marked.length > 0 || since !== undefined) && (
          <div
            class="plot"
            style={{ left: `${LEFT}px`, right: `${RIGHT}px`, top: `${topOf(props)}px`, bottom: `${BOTTOM}px` }}
          >
            {since !== undefined && <span class="finding" style={{ left: percent(Math.max(0, since - start)) }} />}
            {props.deploysOf && <DeployMarks selection={props.deploysOf} deploys={deploys} range={props.chart.range} />}
            {marked.map((time) => (
              <span key={time} class="marked" style={{ left: percent(time - start), width: percent(step) }} />
            ))}
            {props.children}
          </div>
        )}
      </div>
      {props.chart.isEstimate && (
        <p class="quiet pad">Estimated from summaries: a profile may count whole in the step in which it starts.</p>
      )}
      {notes.length > 0 && (
        <ul class="notes" aria-label="Annotations">
          {notes.map((note) => (
            <li key={note}>{note}</li>
          ))}
        </ul>
      )}
    </>
  );
}
