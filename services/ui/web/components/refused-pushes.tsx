import { useEffect } from 'preact/hooks';
import { Status } from '../api/status';
import { useLoad } from '../state/load';
import { client, may } from '../state/session';
import { hasRefused, Refused } from './server-facts';

const LOOK_AGAIN_MS = 5000;

/** Tells why profiles do not arrive, if the server has refused any and the user may read its metrics. */
export function RefusedPushes() {
  const { data, retry } = useLoad(may('monitor') ? 'metrics' : undefined, (signal) =>
    new Status(client).metrics(signal),
  );
  // A port without metrics will not get any.
  const isLive = Boolean(data);
  useEffect(() => {
    if (!isLive) return undefined;
    const timer = setInterval(retry, LOOK_AGAIN_MS);
    return () => clearInterval(timer);
  }, [isLive]);
  if (!data || !hasRefused(data.samples)) return null;
  return (
    <section aria-label="Refused profiles">
      <h3 class="warning">The server has refused or dropped data since its start</h3>
      <Refused samples={data.samples} />
    </section>
  );
}
