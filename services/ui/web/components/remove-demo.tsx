import { demosAmong, selectorOf } from '../demo/fleet';
import { dropAnalysis } from '../state/analysis';
import { client, may } from '../state/session';
import { refresh } from '../state/time';
import { Confirm } from './confirm';

async function remove(selectors: readonly string[]) {
  for (const query of selectors) {
    await client.fetch(`api/v1/delete?${new URLSearchParams({ query, from: '0', until: 'now' })}`, { method: 'POST' });
  }
  dropAnalysis();
  refresh();
}

/** Deletes the profiles of the demo, if `services` has any of it. */
export function RemoveDemo({ services }: { services: readonly string[] }) {
  const demos = demosAmong(services);
  if (!may('manager') || demos.length === 0) return null;
  return (
    <Confirm action="Remove the demo" label="Remove the demo…" run={() => remove(demos.map(selectorOf))}>
      This deletes the profiles that the demo has stored. Your own profiles stay.
    </Confirm>
  );
}
