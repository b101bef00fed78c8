/** The pointer and the dragged time, which all charts of the overview share. */

import { useRef, useState } from 'preact/hooks';
import type { Period, Range } from '../query/time';
import { setSpan } from '../state/time';

/** A shorter move is a click. */
const LEAST_DRAG_PIXELS = 5;

type ChartEvent = PointerEvent & { currentTarget: Element };

/** The start of the step below the pointer. */
function stepAt(event: ChartEvent, { start, end, step }: Range): number {
  const { left, width } = event.currentTarget.getBoundingClientRect();
  const offset = ((event.clientX - left) / width) * (end - start);
  return start + Math.floor(Math.max(0, Math.min(end - start - 1, offset)) / step) * step;
}

export function usePointer(range: Range) {
  const [time, setTime] = useState<number>();
  const [dragged, setDragged] = useState<Period>();
  const press = useRef<{ x: number; time: number; isDrag: boolean }>(undefined);
  const periodOf = (a: number, b: number) => ({
    start: Math.min(a, b),
    end: Math.min(range.end, Math.max(a, b) + range.step),
  });
  const handlers = {
    onPointerDown(event: ChartEvent) {
      if (event.button !== 0) return;
      press.current = { x: event.clientX, time: stepAt(event, range), isDrag: false };
      event.currentTarget.setPointerCapture(event.pointerId);
    },
    onPointerMove(event: ChartEvent) {
      setTime(stepAt(event, range));
      if (!press.current || !event.currentTarget.hasPointerCapture(event.pointerId)) return;
      if (Math.abs(event.clientX - press.current.x) >= LEAST_DRAG_PIXELS) press.current.isDrag = true;
      if (press.current.isDrag) setDragged(periodOf(press.current.time, stepAt(event, range)));
    },
    onPointerUp(event: ChartEvent) {
      if (!press.current?.isDrag || !event.currentTarget.hasPointerCapture(event.pointerId)) return;
      const { start, end } = periodOf(press.current.time, stepAt(event, range));
      setTime(undefined);
      setSpan({ from: String(start), until: String(end) });
    },
    onLostPointerCapture: () => setDragged(undefined),
    onPointerLeave: () => setTime(undefined),
    onClick(event: MouseEvent) {
      // The chart is within a link, which the end of a drag must not follow.
      if (press.current?.isDrag) event.preventDefault();
    },
  };
  return { time, dragged, handlers };
}

export type Pointer = ReturnType<typeof usePointer>;
