import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { Popover } from './popover';

export interface Option {
  value: string;
  title: string;
  detail?: string;
  group?: string;
}

interface ListProps {
  label: string;
  options: readonly Option[];
  value?: string;
  placeholder?: string;
  /** Takes what is typed when no option fits. */
  free?: boolean;
  loading?: boolean;
  /** Tells whether the list is shown, so that its options can load only then. */
  onShown?(isShown: boolean): void;
  onPick(value: string): void;
}

const MOST_SHOWN = 200;

/** An input that narrows a list of options; arrow keys and Enter choose. */
export function OptionList({
  label,
  options,
  value,
  placeholder = 'Search',
  free,
  loading,
  onShown,
  onPick,
}: ListProps) {
  const [text, setText] = useState('');
  const [at, setAt] = useState(0);
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  const list = useRef<HTMLDivElement>(null);
  useEffect(() => input.current?.focus({ preventScroll: true }), []);
  useEffect(() => {
    onShown?.(true);
    return () => onShown?.(false);
  }, [onShown]);

  const words = text.toLowerCase().split(/\s+/).filter(Boolean);
  const fitting = options.filter((o) => {
    const all = `${o.title} ${o.value} ${o.detail ?? ''} ${o.group ?? ''}`.toLowerCase();
    return words.every((word) => all.includes(word));
  });
  const own = free && text.trim() !== '' && !options.some((o) => o.value === text.trim());
  const shown: Option[] = fitting.slice(0, MOST_SHOWN);
  if (own) shown.push({ value: text.trim(), title: `Use “${text.trim()}”` });
  const current = Math.min(at, Math.max(0, shown.length - 1));

  const move = (to: number) => {
    setAt(to);
    list.current?.querySelector(`[data-at="${to}"]`)?.scrollIntoView({ block: 'nearest' });
  };
  const key = (e: KeyboardEvent) => {
    const chosen = shown[current];
    if (e.key === 'ArrowDown') move(Math.min(shown.length - 1, current + 1));
    else if (e.key === 'ArrowUp') move(Math.max(0, current - 1));
    else if (e.key === 'Enter' && chosen) onPick(chosen.value);
    else return;
    e.preventDefault();
  };
  return (
    <div class="option-list">
      <input
        ref={input}
        type="text"
        role="combobox"
        aria-label={label}
        aria-expanded="true"
        aria-controls={id}
        aria-activedescendant={shown.length > 0 ? `${id}-${current}` : undefined}
        autocomplete="off"
        spellcheck={false}
        placeholder={placeholder}
        value={text}
        onInput={(e) => {
          setText(e.currentTarget.value);
          setAt(0);
        }}
        onKeyDown={key}
      />
      <div class="options" role="listbox" id={id} aria-label={label} ref={list}>
        {shown.map((option, i) => (
          <>
            {option.group && option.group !== shown[i - 1]?.group && (
              <div class="option-group" role="presentation">
                {option.group}
              </div>
            )}
            {/* biome-ignore lint/a11y/useKeyWithClickEvents: the keys are those of the input */}
            <div
              key={option.value}
              id={`${id}-${i}`}
              data-at={i}
              role="option"
              tabIndex={-1}
              aria-selected={option.value === value}
              class={i === current ? 'option current' : 'option'}
              onClick={() => onPick(option.value)}
            >
              <span class="option-title">{option.title}</span>
              {option.detail && <span class="option-detail">{option.detail}</span>}
            </div>
          </>
        ))}
      </div>
      {shown.length === 0 && <p class="quiet pad">{loading ? 'Loading…' : free ? 'Type a value.' : 'Nothing fits.'}</p>}
      {fitting.length > MOST_SHOWN && (
        <p class="quiet pad">{fitting.length - MOST_SHOWN} more: type to narrow the list.</p>
      )}
    </div>
  );
}

interface Props extends ListProps {
  /** The text of the button; default: the title of the chosen option. */
  text?: string | undefined;
  /** Shows the label in the button. */
  prefix?: boolean;
}

export function Picker({ text, prefix, ...list }: Props) {
  const chosen = list.options.find((o) => o.value === list.value);
  return (
    <Popover
      label={`${list.label}: ${text ?? chosen?.title ?? list.value ?? 'none'}`}
      button={
        <>
          {prefix && <span class="prefix">{list.label}:</span>}{' '}
          <span class="clip">{text ?? chosen?.title ?? (list.value || 'Choose')}</span>
        </>
      }
    >
      {(close) => (
        <OptionList
          {...list}
          onPick={(value) => {
            close();
            list.onPick(value);
          }}
        />
      )}
    </Popover>
  );
}
