import { useEffect, useState } from 'preact/hooks';
import { credential, recordCommand } from '../commands';
import { CopyButton } from '../components/frame-actions';
import { LoadDemo } from '../components/load-demo';
import { NewestProfiles } from '../components/newest-profiles';
import { Problem } from '../components/notices';
import { RangePicker } from '../components/range-picker';
import { RefusedPushes } from '../components/refused-pushes';
import { SendLink, SendProfiles } from '../components/send-profiles';
import { grid, HOUR, MINUTE } from '../query/time';
import { useLoad } from '../state/load';
import { go, href } from '../state/location';
import { carriedParams, writeQuery } from '../state/selection';
import { identity, may, querier, severalTenants, tenant } from '../state/session';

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

function RecordProgram() {
  const command = recordCommand();
  return (
    <>
      <h2>Record a program</h2>
      <section aria-label="Record a program">
        <p class="instruction">
          <span>
            On Linux, <code>flamectl record</code> profiles a program without changing it. Put your own command after
            the two dashes:
          </span>{' '}
          <CopyButton text={command} />
        </p>
        <code class="command-line">{command}</code>
        {identity.value.authEnabled && (
          <p class="quiet">It needs the role writer: set {credential()?.flamectl ?? 'FLAMESTORE_TOKEN'}.</p>
        )}
      </section>
    </>
  );
}

/** Replaces the list of services while there are none. */
export function FirstRun() {
  const stored = useLoad(`stored ${tenant.value}`, (signal) => querier.stored(signal));
  const [demo, setDemo] = useState(false);
  const offersDemo = may('writer') && severalTenants.value.length === 0;
  useFirstProfile(stored.data?.any === false && !demo);
  if (stored.error) return <Problem error={stored.error} retry={stored.retry} />;
  if (!stored.data) return <div class="placeholder" />;
  if (stored.data.any) {
    return (
      <>
        <div class="controls">
          <span class="fill" />
          <SendLink />
          <RangePicker />
        </div>
        <div class="empty">
          <h2>No profiles in this time range</h2>
          <NewestProfiles />
        </div>
      </>
    );
  }
  return (
    <div class="first-run">
      <h2>No profiles yet</h2>
      <p>
        Record a program, or point an SDK, Grafana Alloy or an OpenTelemetry collector to this server
        {offersDemo && '. You can also look around with demo data first'}.
      </p>
      {!demo && (
        <p class="notice" role="status">
          Waiting for the first profile. It opens here when it arrives.
        </p>
      )}
      {!demo && <RefusedPushes />}
      {offersDemo && <LoadDemo key={tenant.value} onStart={() => setDemo(true)} />}
      <RecordProgram />
      <SendProfiles />
    </div>
  );
}
