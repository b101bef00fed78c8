import type { DeployMark } from '../api/answers';
import type { Point } from '../api/quantities';
import type { Regression } from '../api/regressions';
import { countFindings, startOfRegressions, toneOfFindings } from '../finding/words';
import { DAY, formatMoment, type Period, type Range } from '../query/time';
import { utc } from '../state/session';
import type { Pointer } from './pointer';

/** The width and the height of the drawing, which is stretched to its room. */
const SIZE = 100;
/** The highest value leaves some room above it. */
const HIGHEST = 0.9 * SIZE;

/** The time axis of all charts. */
export interface Axis {
  range: Range;
  deploys: readonly DeployMark[];
  pointer: Pointer;
}

interface Props {
  title: string;
  link: string | undefined;
  isBusy: boolean;
  points: readonly Point[];
  /** The step of the points, if it is not that of the axis. */
  step?: number | undefined;
  /** Stands below the title, unless the pointer is on a step. */
  summary: string;
  /** Follows the summary. */
  note?: string | undefined;
  format(value: number): string;
  findings?: readonly Regression[];
  axis: Axis;
}

const xOf = (time: number, { start, end }: Period) => SIZE * Math.max(0, Math.min(1, (time - start) / (end - start)));

/** A level line over each step, and the area below it. A step without data stays empty. */
function pathsOf(points: readonly Point[], range: Range) {
  const highest = Math.max(0, ...points.map(({ value }) => value)) || 1;
  let line = '';
  let area = '';
  points.forEach(({ time, value }, i) => {
    const left = xOf(time, range);
    const right = xOf(time + range.step, range);
    const y = SIZE - (HIGHEST * value) / highest;
    line += `${points[i - 1]?.time === time - range.step ? 'L' : 'M'}${left} ${y}H${right}`;
    area += `M${left} ${SIZE}V${y}H${right}V${SIZE}z`;
  });
  return { line, area };
}

function Band({ kind, start, end, range }: Period & { kind: string; range: Period }) {
  return <rect class={kind} x={xOf(start, range)} width={xOf(end, range) - xOf(start, range)} height={SIZE} />;
}

/** The time of day, with the day in a long range. */
function formatClock(time: number, { start, end }: Period): string {
  return formatMoment(time, utc.value, false).slice(end - start > DAY ? 5 : 11);
}

export function Tile({ title, link, isBusy, points, step, summary, note, format, findings = [], axis }: Props) {
  const { range, deploys, pointer } = axis;
  const { line, area } = pathsOf(points, { ...range, step: step ?? range.step });
  const pointed = points.find(({ time }) => time === pointer.time);
  const since = startOfRegressions(findings);
  return (
    <a class="card tile" href={link} data-page={link ? true : undefined} draggable={false} aria-busy={isBusy}>
      <span class="tile-line">
        <span class="tile-title clip" title={title}>
          {title}
        </span>
      </span>{' '}
      <span class="tile-line">
        <b class="clip">{pointer.time === undefined ? summary : pointed ? format(pointed.value) : '–'}</b>
      </span>{' '}
      <span class="tile-line tile-note">
        {pointer.time === undefined && findings.length > 0 ? (
          <span class={`${toneOfFindings(findings)} clip`} title={findings.map((one) => one.headline).join('\n')}>
            {countFindings(findings)}
          </span>
        ) : (
          <span class="quiet clip">{pointer.time === undefined ? note : formatClock(pointer.time, range)}</span>
        )}
      </span>
      <svg viewBox={`0 0 ${SIZE} ${SIZE}`} preserveAspectRatio="none" aria-hidden="true" {...pointer.handlers}>
        {since !== undefined && <Band kind="tile-finding" start={since} end={range.end} range={range} />}
        <path class="tile-area" d={area} />
        <path class="tile-values" d={line} />
        <path class="tile-deploys" d={deploys.map(({ timeMs }) => `M${xOf(timeMs, range)} 0V${SIZE}`).join('')} />
        {pointer.dragged && <Band kind="tile-dragged" {...pointer.dragged} range={range} />}
        {pointer.time !== undefined && (
          <path class="tile-pointer" d={`M${xOf(pointer.time + range.step / 2, range)} 0V${SIZE}`} />
        )}
      </svg>
    </a>
  );
}
