import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { location } from '../state/location';

/** Holds the statistics of a finding. They are loaded when it opens, which a click on a function also does. */
export function Evidence({ children }: { children: ComponentChildren }) {
  const fn = location.value.params.get('fn');
  const [isOpen, setOpen] = useState(fn !== null);
  const details = useRef<HTMLDetailsElement>(null);
  useEffect(() => {
    if (fn !== null) setOpen(true);
  }, [fn]);
  useEffect(() => {
    if (fn !== null && isOpen) details.current?.scrollIntoView();
  }, [fn, isOpen]);
  return (
    <details class="evidence" ref={details} open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>
        Evidence <span class="quiet">shares, intervals, and all functions before and after</span>
      </summary>
      {isOpen && <div class="stack">{children}</div>}
    </details>
  );
}
