import type { Demo } from '../api/demo';
import { IncompleteDemo, LoadDemo } from '../components/load-demo';
import { Answer } from '../components/notices';
import { ChooseOneTenant } from '../components/one-tenant';
import { RemoveDemo } from '../components/remove-demo';
import { formatInstant } from '../query/time';
import { openDemo, useDemo } from '../state/demo';
import { may, severalTenants, tenant, utc } from '../state/session';

function StoredDemo({ demo }: { demo: Demo }) {
  return (
    <div class="row wrapping">
      {demo.isLoaded ? (
        <>
          <p>The demo is loaded. It ends at {formatInstant(demo.untilMs, utc.value)}.</p>
          <button type="button" class="primary" onClick={() => openDemo(demo)}>
            Show it
          </button>
        </>
      ) : (
        <IncompleteDemo />
      )}
      <RemoveDemo />
    </div>
  );
}

function Offer() {
  return (
    <div class="first-run">
      {may('writer') ? <LoadDemo key={tenant.value} /> : <p>To load the demo, you need the role writer.</p>}
      <p class="quiet">
        The names of its services start with demo-. It sends no alerts, and can be removed without your own profiles.
      </p>
    </div>
  );
}

/** Offers the demo on a server that already has profiles. */
export function DemoPage() {
  const demo = useDemo();
  return (
    <div class="first-run">
      <h2>Demo</h2>
      {severalTenants.value.length > 0 && (
        <p>
          <ChooseOneTenant what="The profiles of the demo" />
        </p>
      )}
      <Answer of={demo}>{(found) => (found ? <StoredDemo demo={found} /> : <Offer />)}</Answer>
    </div>
  );
}
