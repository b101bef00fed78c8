import { removeDemo } from '../api/demo';
import { dropAnalysis } from '../state/analysis';
import { client, may, severalTenants } from '../state/session';
import { refresh } from '../state/time';
import { Confirm } from './confirm';

async function remove() {
  await removeDemo(client);
  dropAnalysis();
  refresh();
}

export function RemoveDemo() {
  if (!may('manager') || severalTenants.value.length > 0) return null;
  return (
    <Confirm action="Remove the demo" label="Remove the demo…" run={remove}>
      This deletes the profiles and the findings of the demo. Your own profiles stay.
    </Confirm>
  );
}
