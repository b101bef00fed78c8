import type { ComponentChildren } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';

const LEAST_HEIGHT = 260;
/** The least distance of a panel from the edges of the window. */
const MARGIN = 8;

interface Props {
  /** The content of the button. */
  button: ComponentChildren;
  label?: string;
  class?: string;
  align?: 'start' | 'end';
  children(close: () => void): ComponentChildren;
}

/** A button that opens a panel below itself. Escape, and a click elsewhere, close it. */
export function Popover({ button, label, class: name = '', align = 'start', children }: Props) {
  const [open, setOpen] = useState(false);
  const root = useRef<HTMLDivElement>(null);
  const panel = useRef<HTMLDivElement>(null);
  const trigger = useRef<HTMLButtonElement>(null);

  useLayoutEffect(() => {
    const element = panel.current;
    if (!open || !element) return;
    // A long panel scrolls instead of ending below the window.
    const room = window.innerHeight - element.getBoundingClientRect().top - MARGIN;
    if (room > LEAST_HEIGHT) element.style.maxHeight = `${room}px`;
    // A button that has wrapped to another row may lack room on the side of its panel.
    const { left, right } = element.getBoundingClientRect();
    const shift = Math.max(0, MARGIN - left) || Math.min(0, document.documentElement.clientWidth - MARGIN - right);
    element.style.translate = `${shift}px`;
  }, [open]);
  useEffect(() => {
    if (!open) return;
    const elsewhere = (event: Event) => {
      if (event.target instanceof Node && !root.current?.contains(event.target)) setOpen(false);
    };
    document.addEventListener('pointerdown', elsewhere);
    document.addEventListener('focusin', elsewhere);
    return () => {
      document.removeEventListener('pointerdown', elsewhere);
      document.removeEventListener('focusin', elsewhere);
    };
  }, [open]);

  const close = () => {
    setOpen(false);
    trigger.current?.focus();
  };
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: Escape reaches it from the controls inside
    <div
      class={`popover ${name}`}
      ref={root}
      onKeyDown={(e) => {
        if (open && e.key === 'Escape') {
          e.stopPropagation();
          close();
        }
      }}
    >
      <button
        type="button"
        class="control"
        ref={trigger}
        aria-label={label}
        title={label}
        aria-haspopup="dialog"
        aria-expanded={open}
        onClick={() => setOpen(!open)}
      >
        {button}
        <span class="caret" aria-hidden="true" />
      </button>
      {open && (
        <div class={`panel ${align}`} ref={panel}>
          {children(close)}
        </div>
      )}
    </div>
  );
}
