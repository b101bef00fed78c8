import { useRef, useState } from 'preact/hooks';
import type { Adhoc } from '../api/adhoc';
import { Problem } from '../components/notices';
import { countOf } from '../state/chart';
import { go, location } from '../state/location';
import { fileAddress } from './list';
import { attempts, enqueue, isWaiting } from './queue';

/** A single file opens, unless the user has gone on meanwhile. Several stay in the list. */
async function upload(adhoc: Adhoc, files: readonly File[]) {
  if (files.length === 0) return;
  const before = location.value;
  await enqueue(adhoc, files);
  const [only, ...others] = attempts.value;
  if (only?.id && others.length === 0 && location.value === before) go(fileAddress(only.id));
}

export function Drop({ adhoc }: { adhoc: Adhoc }) {
  const [over, setOver] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  const all = attempts.value;
  const busy = all.find(isWaiting)?.file.name;
  return (
    <>
      <button
        type="button"
        class={over ? 'drop over' : 'drop'}
        onClick={() => input.current?.click()}
        onDragOver={(e) => {
          e.preventDefault();
          setOver(true);
        }}
        onDragLeave={() => setOver(false)}
        onDrop={(e) => {
          e.preventDefault();
          setOver(false);
          void upload(adhoc, [...(e.dataTransfer?.files ?? [])]);
        }}
      >
        <strong>{busy ? `Uploading ${busy}` : 'Drop profiles here, or choose files'}</strong>
        <span class="quiet">pprof, JFR, speedscope, perf script, collapsed stacks and others</span>
      </button>
      <input
        ref={input}
        type="file"
        multiple
        class="visually-hidden"
        tabIndex={-1}
        aria-label="Profiles to upload"
        onChange={(e) => {
          // Clearing the input empties its list, so that is copied.
          void upload(adhoc, [...(e.currentTarget.files ?? [])]);
          e.currentTarget.value = '';
        }}
      />
      {all.length > 1 && (
        <p class="pad" role="status">
          Stored {all.filter(({ id }) => id).length} of {countOf(all.length, 'file')}.
        </p>
      )}
      {all.map(({ error }, i) => error && <Problem key={i} error={error} />)}
    </>
  );
}
