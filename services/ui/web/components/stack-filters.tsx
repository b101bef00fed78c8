import { useState } from 'preact/hooks';
import { location, set } from '../state/location';
import { FunctionName } from './function-name';
import { Popover } from './popover';

const PRESETS = [
  { title: 'Without the Go runtime', value: '/^runtime\\./' },
  { title: 'Without garbage collection', value: '/(gcBgMarkWorker|GarbageCollect|gc_collect|G1|ZGC)/' },
  { title: 'Without idle and waiting', value: '/(?i)(epoll_?wait|futex|park|sleep|poll_schedule|select_wait)/' },
];

function add(param: 'keep' | 'hide', value: string) {
  set({ [param]: [...new Set([...location.value.params.getAll(param), value])], focus: null });
}

function remove(param: 'keep' | 'hide', value: string) {
  set({ [param]: location.value.params.getAll(param).filter((one) => one !== value), focus: null });
}

/** Edits the functions that a stack must hold, or must not, for it to count. */
export function StackFilters() {
  const { params } = location.value;
  const [text, setText] = useState('');
  return (
    <div class="filters" role="group" aria-label="Stack filters">
      {(['keep', 'hide'] as const).flatMap((param) =>
        params
          .getAll(param)
          .map((value) => (
            <FunctionChip
              key={`${param} ${value}`}
              word={param === 'keep' ? 'with' : 'without'}
              name={value}
              onRemove={() => remove(param, value)}
            />
          )),
      )}
      <Popover button="Filter stacks">
        {(close) => (
          <div class="stack-form">
            <label>
              Function name, or a regular expression in slashes
              <input
                type="text"
                spellcheck={false}
                placeholder="/^encoding\/json\./"
                value={text}
                onInput={(e) => setText(e.currentTarget.value)}
              />
            </label>
            <div class="row">
              {(
                [
                  ['keep', 'Only stacks with it'],
                  ['hide', 'Hide stacks with it'],
                ] as const
              ).map(([param, title]) => (
                <button
                  type="button"
                  key={param}
                  disabled={text.trim() === ''}
                  onClick={() => {
                    close();
                    add(param, text.trim());
                  }}
                >
                  {title}
                </button>
              ))}
            </div>
            {PRESETS.map(({ title, value }) => (
              <button
                type="button"
                class="option"
                key={title}
                onClick={() => {
                  close();
                  add('hide', value);
                }}
              >
                {title}
              </button>
            ))}
          </div>
        )}
      </Popover>
    </div>
  );
}

export function FunctionChip({ word, name, onRemove }: { word: string; name: string; onRemove(): void }) {
  return (
    <span class="chip">
      <span class="chip-text stack-chip">
        {word} <FunctionName name={name} />
      </span>
      <button type="button" class="chip-remove" aria-label={`Remove the filter ${name}`} onClick={onRemove}>
        ×
      </button>
    </span>
  );
}
