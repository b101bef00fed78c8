import { RefusedPushes } from '../components/refused-pushes';
import { SendProfiles } from '../components/send-profiles';

/** The snippets of the empty page, for a server that already has profiles. */
export function SendPage() {
  return (
    <div class="first-run">
      <SendProfiles />
      <RefusedPushes />
    </div>
  );
}
