import { isDemo, SERVICES } from '../demo/fleet';
import { formatSelector } from '../query/selector';
import { client, may } from '../state/session';
import { refresh } from '../state/time';
import { Confirm } from './confirm';

const NAMES = SERVICES.map(({ name }) => name);

async function remove() {
  const query = formatSelector([{ name: 'service_name', op: '=~', value: NAMES.join('|') }]);
  await client.fetch(`api/v1/delete?${new URLSearchParams({ query, from: '0', until: 'now' })}`, { method: 'POST' });
  refresh();
}

/** Deletes the profiles of the demo, if `services` has any of it. */
export function RemoveDemo({ services }: { services: readonly string[] }) {
  if (!may('manager') || !services.some(isDemo)) return null;
  return (
    <Confirm action="Remove the demo" label="Remove the demo…" run={remove}>
      This deletes all profiles of {NAMES.join(', ')}. Other services stay.
    </Confirm>
  );
}
