import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';

/** Controls that stand in their row on a wide screen, and behind one button on a narrow one. */
export function Fold({ label, children }: { label: string; children: ComponentChildren }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="control fold-button" aria-expanded={open} onClick={() => setOpen(!open)}>
        <span class="clip">{label}</span>
        <span class="caret" aria-hidden="true" />
      </button>
      <div class={open ? 'fold open' : 'fold'}>{children}</div>
    </>
  );
}
