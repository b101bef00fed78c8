import { useEffect } from 'preact/hooks';
import { Status } from '../api/status';
import { useLoad } from '../state/load';
import { client, may } from '../state/session';
import { RefusalTable } from './refusals';

const LOOK_AGAIN_MS = 5000;
/** The instructions below must stay in sight. Status has the others. */
const MOST_ROWS = 5;

/** Tells why profiles do not arrive, if the server has refused any that the user may see. */
export function RefusedPushes() {
  const { data, retry } = useLoad(may('reader') ? 'targets' : undefined, (signal) =>
    new Status(client).targets(signal),
  );
  const isLive = Boolean(data);
  useEffect(() => {
    if (!isLive) return undefined;
    const timer = setInterval(retry, LOOK_AGAIN_MS);
    return () => clearInterval(timer);
  }, [isLive]);
  if (!data?.refusals.length) return null;
  return (
    <section aria-label="Refused profiles" class="card-body">
      <h3 class="warning">The server has refused or dropped data</h3>
      <RefusalTable refusals={data.refusals.slice(0, MOST_ROWS)} />
    </section>
  );
}
