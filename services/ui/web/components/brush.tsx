import { useRef, useState } from 'preact/hooks';
import { formatMoment, type Period, type Range } from '../query/time';
import { utc } from '../state/session';

interface Props {
  title: string;
  class: string;
  value: Period;
  /** The time that the chart below shows. */
  within: Range;
  onChange(value: Period): void;
}

type Part = 'start' | 'end' | 'whole';

/** Moves the period, or one end of it, by whole steps; it stays within what is shown and keeps a step of length. */
function moved(value: Period, part: Part, by: number, { start, end, step }: Range): Period {
  const clamp = (n: number, low: number, high: number) => Math.max(low, Math.min(high, n));
  const way = Math.round(by / step) * step;
  if (part === 'start') return { start: clamp(value.start + way, start, value.end - step), end: value.end };
  if (part === 'end') return { start: value.start, end: clamp(value.end + way, value.start + step, end) };
  const fits = clamp(way, start - value.start, end - value.end);
  return { start: value.start + fits, end: value.end + fits };
}

/** A period in a chart, to be dragged as a whole by its title, or at either end. Arrow keys do the same. */
export function Brush({ title, class: name, value, within, onChange }: Props) {
  const root = useRef<HTMLDivElement>(null);
  const [draft, setDraft] = useState<Period>();
  const shown = draft ?? value;
  const share = (time: number) => `${((time - within.start) / (within.end - within.start)) * 100}%`;
  const text = ({ start, end }: Period) =>
    `${formatMoment(start, utc.value, false)} – ${formatMoment(end, utc.value, false).slice(11)}`;

  const drag = (part: Part) => (down: PointerEvent) => {
    const width = root.current?.parentElement?.clientWidth;
    if (!width || down.button !== 0 || !(down.currentTarget instanceof HTMLElement)) return;
    const handle = down.currentTarget;
    const listening = new AbortController();
    const options = { signal: listening.signal };
    const now = (event: PointerEvent) =>
      moved(value, part, ((event.clientX - down.clientX) / width) * (within.end - within.start), within);
    handle.setPointerCapture(down.pointerId);
    handle.addEventListener('pointermove', (event) => setDraft(now(event)), options);
    for (const end of ['pointerup', 'pointercancel'] as const) {
      const finish = (event: PointerEvent) => {
        listening.abort();
        setDraft(undefined);
        const next = now(event);
        if (end === 'pointerup' && (next.start !== value.start || next.end !== value.end)) onChange(next);
      };
      handle.addEventListener(end, finish, options);
    }
  };
  const key = (event: KeyboardEvent) => {
    const by = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (!by) return;
    event.preventDefault();
    const next = moved(value, event.shiftKey ? 'end' : 'whole', by * within.step, within);
    if (next.start !== value.start || next.end !== value.end) onChange(next);
  };
  return (
    <div
      ref={root}
      class={`brush ${name}`}
      style={{ left: share(shown.start), width: `calc(${share(shown.end)} - ${share(shown.start)})` }}
    >
      <button
        type="button"
        class="brush-title"
        title="Drag to move. Arrow keys move it, with Shift its end."
        aria-label={`${title}: ${text(shown)}`}
        onPointerDown={drag('whole')}
        onKeyDown={key}
      >
        {draft ? text(draft).slice(11) : title}
      </button>
      <span class="brush-end start" onPointerDown={drag('start')} />
      <span class="brush-end end" onPointerDown={drag('end')} />
    </div>
  );
}
