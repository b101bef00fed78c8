import { useEffect, useRef, useState } from 'preact/hooks';
import { Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { RefusedPushes } from '../components/refused-pushes';
import { SendLink, SendProfiles } from '../components/send-profiles';
import type { Push } from '../demo/push';
import { formatInstant, grid, HOUR, MINUTE } from '../query/time';
import { useLoad } from '../state/load';
import { go, href, set } from '../state/location';
import { carriedParams, writeQuery } from '../state/selection';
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
  return prepareDemo({ client, now: Date.now(), pause, read: recording });
}

/** Shows the default range, which has all of the demo, and also the services that start later. */
function openDemo() {
  set({ from: null, until: null }, 'replace');
  refresh();
}

function Demo({ onStart }: { onStart(): void }) {
  const [done, setDone] = useState<number>();
  const [error, setError] = useState<Error>();
  const push = useRef<Push | undefined>(undefined);
  const load = async () => {
    onStart();
    setError(undefined);
    setDone(0);
    try {
      push.current ??= await prepare();
      await push.current((share) => setDone(Math.floor(share * 100)));
      openDemo();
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
        The demo stores 40 minutes of real profiles of a small shop, with two slower deploys, a memory leak, a contended
        lock and a slow downstream call.
      </p>
    </>
  );
}

const WAIT_MS = 2000;

/** Asks until the tenant has a profile, and opens its service. */
function useFirstProfile(waiting: boolean) {
  useEffect(() => {
    if (!waiting) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const look = async () => {
      const { any, newest } = await querier.stored(signal);
      if (!any) return;
      const range = grid(newest - HOUR, newest + MINUTE);
      const [first] = await querier.labelSets(['service_name'], range, [], signal);
      if (!first) return;
      const query = writeQuery({ type: '', service: first.service_name ?? '', matchers: [] });
      const old = Math.abs(Date.now() - newest) > 10 * MINUTE;
      const times = old
        ? { from: String(range.start), until: String(range.end) }
        : { from: 'now-15m', until: 'now', refresh: '10' };
      go(href('explore', { ...carriedParams(), query, ...times }));
    };
    // A failed attempt is followed by the next.
    const next = () => setTimeout(() => signal.aborted || look().then(next, next), WAIT_MS);
    next();
    return () => controller.abort();
  }, [waiting, tenant.value]);
}

/** Replaces the list of services while there are none. */
export function FirstRun() {
  const stored = useLoad(`stored ${tenant.value}`, (signal) => querier.stored(signal));
  const [demo, setDemo] = useState(false);
  useFirstProfile(stored.data?.any === false && !demo);
  if (stored.error) return <Problem error={stored.error} retry={stored.retry} />;
  if (!stored.data) return <div class="placeholder" />;
  const { any, newest } = stored.data;
  if (any) {
    return (
      <>
        <div class="controls">
          <span class="fill" />
          <SendLink />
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
      {!demo && (
        <p class="notice" role="status">
          Waiting for the first profile. It opens here when it arrives.
        </p>
      )}
      {!demo && <RefusedPushes />}
      {may('writer') && <Demo key={tenant.value} onStart={() => setDemo(true)} />}
      <SendProfiles />
    </div>
  );
}
