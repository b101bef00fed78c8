import { useRef, useState } from 'preact/hooks';
import type { Adhoc } from '../api/adhoc';
import { fitted } from '../api/large-file';
import { Problem } from '../components/notices';

export function Drop({ adhoc, onDone }: { adhoc: Adhoc; onDone(id: string): void }) {
  const [busy, setBusy] = useState('');
  const [error, setError] = useState<Error>();
  const [over, setOver] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  const upload = async (files: FileList | null | undefined) => {
    setError(undefined);
    let last = '';
    try {
      for (const file of files ?? []) {
        setBusy(file.name);
        last = await adhoc.upload(await fitted(file));
      }
    } catch (e) {
      setError(e instanceof Error ? e : new Error(String(e)));
    }
    setBusy('');
    if (last) onDone(last);
  };
  return (
    <>
      <button
        type="button"
        class={over ? 'drop over' : 'drop'}
        disabled={busy !== ''}
        onClick={() => input.current?.click()}
        onDragOver={(e) => {
          e.preventDefault();
          setOver(true);
        }}
        onDragLeave={() => setOver(false)}
        onDrop={(e) => {
          e.preventDefault();
          setOver(false);
          void upload(e.dataTransfer?.files);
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
          void upload(e.currentTarget.files);
          e.currentTarget.value = '';
        }}
      />
      {error && <Problem error={error} />}
    </>
  );
}
