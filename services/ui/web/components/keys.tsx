import { useEffect, useRef } from 'preact/hooks';

const KEYS = [
  ['/', 'Search functions'],
  ['n p', 'Next and previous match'],
  ['i', 'Invert the graph'],
  ['h', 'Heaviest first, or by name'],
  ['o', 'Only own code'],
  ['f', 'Fold frameworks, or show all frames'],
  ['r l', 'Collapse recursion, libraries'],
  ['← ↑ ↓ →', 'Move between frames'],
  ['Enter', 'Zoom to the frame, or open a folded one'],
  ['Esc', 'Show the whole graph'],
  ['m', 'Menu of the frame'],
  ['?', 'This list'],
];

/** Whether a key press is a command for the page, and no text or shortcut of the browser. */
export function isCommand({ target, ctrlKey, metaKey, altKey }: KeyboardEvent): boolean {
  const typing =
    target instanceof HTMLElement && target.closest('input:not([type="checkbox"]), textarea, select, dialog');
  return !(typing || ctrlKey || metaKey || altKey);
}

/** The list of keys, which `?` opens. */
export function Keys() {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const key = (event: KeyboardEvent) => {
      if (event.key === '?' && isCommand(event)) dialog.current?.showModal();
    };
    document.addEventListener('keydown', key);
    return () => document.removeEventListener('keydown', key);
  }, []);
  return (
    <dialog ref={dialog} aria-label="Keys">
      <form method="dialog">
        <h2>Keys</h2>
        <dl class="keys">
          {KEYS.map(([keys, action]) => (
            <div key={keys}>
              <dt>{keys}</dt>
              <dd>{action}</dd>
            </div>
          ))}
        </dl>
        <button type="submit">Close</button>
      </form>
    </dialog>
  );
}
