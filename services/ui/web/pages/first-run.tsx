import { useRef, useState } from 'preact/hooks';
import { Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { SendProfiles } from '../components/send-profiles';
import type { Push } from '../demo/push';
import { formatInstant } from '../query/time';
import { useLoad } from '../state/load';
import { client, may, querier, tenant, utc } from '../state/session';
import { refresh, setSpan } from '../state/time';

async function recording(url: URL): Promise<Blob> {
  const answer = await fetch(url);
  if (!answer.ok) throw new Error(`The demo data could not be downloaded: ${answer.status} for ${url.pathname}`);
  return answer.blob();
}

/** Code and recordings of the demo are downloaded only here. */
async function prepare(): Promise<Push> {
  const { prepareDemo } = await import('../demo/push');
  const pause = (ms: number) => new Promise((done) => setTimeout(done, ms));
  return prepareDemo({ client, now: Date.now, pause, read: recording });
}

function Demo() {
  const [done, setDone] = useState<number>();
  const [error, setError] = useState<Error>();
  const push = useRef<Push | undefined>(undefined);
  const load = async () => {
    setError(undefined);
    setDone(0);
    try {
      push.current ??= await prepare();
      await push.current((share) => setDone(Math.floor(share * 100)));
      refresh();
    } catch (e) {
      setError(e instanceof Error ? e : new Error(String(e)));
    }
    setDone(undefined);
  };
  return (
    <>
      <button type="button" class="primary" disabled={done !== undefined} onClick={load}>
        {done === undefined ? 'Load demo data' : `Loading demo data: ${done} %`}
      </button>
      {error && <Problem error={error} retry={load} />}
      <p class="quiet">
        The demo stores profiles of five real programs in Go, Java, Python, C++ and Rust. A recent deploy made one
        function of demo-prometheus slower: “Look for regressions” finds it.
      </p>
    </>
  );
}

/** Replaces the list of services while there are none. */
export function FirstRun() {
  const stored = useLoad(`stored ${tenant.value}`, (signal) => querier.stored(signal));
  if (stored.error) return <Problem error={stored.error} retry={stored.retry} />;
  if (!stored.data) return <div class="placeholder" />;
  const { any, newest } = stored.data;
  if (any) {
    return (
      <>
        <div class="controls">
          <span class="fill" />
          <RangePicker />
        </div>
        <div class="empty">
          <h2>No profiles in this time range</h2>
          <p>The newest profile is of {formatInstant(newest, utc.value)}.</p>
          <button
            type="button"
            class="primary"
            onClick={() => setSpan({ from: String(newest - 3_600_000), until: String(newest + 1000) })}
          >
            Show the hour before it
          </button>
        </div>
      </>
    );
  }
  return (
    <div class="first-run">
      <h2>No profiles yet</h2>
      <p>
        Point an SDK, Grafana Alloy or an OpenTelemetry collector to this server
        {may('writer') && ', or look around with demo data first'}.
      </p>
      {may('writer') && <Demo key={tenant.value} />}
      <SendProfiles />
      <button type="button" onClick={refresh}>
        Look again
      </button>
    </div>
  );
}
