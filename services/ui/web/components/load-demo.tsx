import { useState } from 'preact/hooks';
import { unreachable } from '../api/client';
import { loadCode } from '../state/code';
import { openDemo } from '../state/demo';
import { client, may } from '../state/session';
import { Problem } from './notices';

async function recording(url: URL): Promise<Blob> {
  const answer = await fetch(url).catch(() => undefined);
  if (!answer?.ok) throw unreachable('The demo data could not be downloaded.');
  return answer.blob();
}

interface Props {
  title: string;
  onStart?: (() => void) | undefined;
}

/** Code and recordings of the demo are downloaded only here. */
function LoadButton({ title, onStart }: Props) {
  const [share, setShare] = useState<number>();
  const [error, setError] = useState<Error>();
  const load = async () => {
    if (share !== undefined) return;
    onStart?.();
    setError(undefined);
    setShare(0);
    try {
      const { loadDemo } = await loadCode('demo', () => import('../demo/push'));
      const pause = (ms: number) => new Promise((done) => setTimeout(done, ms));
      openDemo(
        await loadDemo({ client, now: Date.now(), mayRemove: may('manager'), pause, read: recording }, setShare),
      );
    } catch (e) {
      setError(e instanceof Error ? e : new Error(String(e)));
    }
    setShare(undefined);
  };
  const progress = share === 1 ? 'Looking for regressions…' : `Loading demo data: ${Math.floor(100 * (share ?? 0))} %`;
  return (
    <>
      <button type="button" class="primary" aria-disabled={share !== undefined} onClick={load}>
        {share === undefined ? title : progress}
      </button>
      {error && <Problem error={error} retry={load} />}
    </>
  );
}

export function LoadDemo({ onStart }: Pick<Props, 'onStart'>) {
  return (
    <>
      <LoadButton title="Load demo data" onStart={onStart} />
      <p class="quiet">
        The demo stores 40 minutes of real profiles of a small shop, with two slower deploys, a memory leak, a contended
        lock and a slow downstream call.
      </p>
    </>
  );
}

/** Its load was interrupted, or still runs in another tab. */
export function IncompleteDemo() {
  return (
    <div class="notice row wrapping">
      <p>The demo is incomplete, so it has no findings yet.{!may('writer') && ' Loading it needs the role writer.'}</p>
      {may('writer') && <LoadButton title="Load the rest" />}
    </div>
  );
}
