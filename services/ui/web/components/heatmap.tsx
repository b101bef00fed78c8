import { useState } from 'preact/hooks';
import type { Exemplar, HeatmapSlot } from '../api/querier';
import type { Unit } from '../query/profile-type';
import { formatInstant, formatMoment, type Range } from '../query/time';
import { formatValue } from '../query/units';
import { utc } from '../state/session';

interface Props {
  slots: readonly HeatmapSlot[];
  range: Range;
  unit: Unit;
  /** The unit that a cell counts: profiles or spans. */
  of: string;
  onPick(exemplar: Exemplar): void;
}

interface Cell {
  slot: HeatmapSlot;
  bucket: number;
  count: number;
}

/** The exemplar that lies in a cell. */
function exemplarOf({ slot, bucket }: Cell): Exemplar | undefined {
  const [low, high] = [slot.edges[bucket] ?? 0, slot.edges[bucket + 1] ?? Number.POSITIVE_INFINITY];
  return slot.exemplars.find(({ value }) => value >= low && value < high);
}

/** Shows the number of profiles, or spans, by time and value. A click opens one of them. */
export function Heatmap({ slots: all, range, unit, of, onPick }: Props) {
  // A slot stands for the step that ends at its time, so the slot at the start lies before the range.
  const slots = all.filter(({ time }) => time > range.start);
  const [hovered, setHovered] = useState<Cell>();
  const edges = slots[0]?.edges ?? [];
  const rows = edges.length;
  const most = Math.max(1, ...slots.flatMap(({ counts }) => counts));
  const steps = Math.round((range.end - range.start) / range.step);
  if (rows === 0) return <p class="quiet pad">There are no {of} in this time range.</p>;
  const cells = slots.flatMap((slot) =>
    slot.counts.flatMap((count, bucket): Cell[] => (count > 0 ? [{ slot, bucket, count }] : [])),
  );
  const about = ({ slot, bucket, count }: Cell) =>
    `${formatInstant(slot.time, utc.value)}: ${count} ${of} from ${formatValue(slot.edges[bucket] ?? 0, unit)}`;
  return (
    <figure class="heatmap">
      <div class="heatmap-scale" aria-hidden="true">
        <span>{formatValue(edges.at(-1) ?? 0, unit)}</span>
        <span>{formatValue(edges[0] ?? 0, unit)}</span>
      </div>
      <svg
        viewBox={`0 0 ${steps} ${rows}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`Distribution of ${of} by value`}
      >
        {cells.map((cell) => (
          // biome-ignore lint/a11y/noStaticElementInteractions: what a cell opens can be reached by its id, too
          <rect
            key={`${cell.slot.time} ${cell.bucket}`}
            x={Math.round((cell.slot.time - range.start) / range.step) - 1}
            y={rows - 1 - cell.bucket}
            width="0.95"
            height="0.9"
            fill-opacity={0.25 + 0.75 * Math.sqrt(cell.count / most)}
            onPointerEnter={() => setHovered(cell)}
            onPointerLeave={() => setHovered(undefined)}
            onClick={() => {
              const exemplar = exemplarOf(cell);
              if (exemplar) onPick(exemplar);
            }}
          />
        ))}
      </svg>
      <div class="heatmap-times" aria-hidden="true">
        {[0, 0.25, 0.5, 0.75, 1].map((share) => (
          <span key={share}>
            {formatMoment(range.start + share * (range.end - range.start), utc.value, false).slice(11)}
          </span>
        ))}
      </div>
      <figcaption class="quiet">{hovered ? about(hovered) : `Click a cell to open one of its ${of}.`}</figcaption>
    </figure>
  );
}
