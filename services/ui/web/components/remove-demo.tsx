import { DEMO_SELECTOR, includesDemo } from '../demo/fleet';
import { dropAnalysis } from '../state/analysis';
import { client, may } from '../state/session';
import { refresh } from '../state/time';
import { Confirm } from './confirm';

async function remove() {
  const params = new URLSearchParams({ query: DEMO_SELECTOR, from: '0', until: 'now' });
  await client.fetch(`api/v1/delete?${params}`, { method: 'POST' });
  dropAnalysis();
  refresh();
}

/** Deletes the profiles of the demo, if `services` has any of it. */
export function RemoveDemo({ services }: { services: readonly string[] }) {
  if (!may('manager') || !includesDemo(services)) return null;
  return (
    <Confirm action="Remove the demo" label="Remove the demo…" run={remove}>
      This deletes the profiles that the demo has stored. Your own profiles stay.
    </Confirm>
  );
}
