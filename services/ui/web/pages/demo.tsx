import { LoadDemo } from '../components/load-demo';
import { Answer } from '../components/notices';
import { RemoveDemo } from '../components/remove-demo';
import { includesDemo } from '../demo/fleet';
import { grid, HOUR } from '../query/time';
import { findDemo, openDemo } from '../state/demo';
import { useLoad } from '../state/load';
import { useServices } from '../state/services';
import { may, tenant } from '../state/session';
import { now } from '../state/time';

/** Offers the demo on a server that already has profiles. */
export function DemoPage() {
  const range = grid(now.value - HOUR, now.value);
  const services = useServices(range);
  const demo = useLoad('demo', (signal) => findDemo(range, signal), tenant.value);
  return (
    <div class="first-run">
      <h2>Demo</h2>
      <Answer of={services}>
        {(found) =>
          // A second demo would overlap the first, and double its costs.
          includesDemo([...found.keys()]) ? (
            <div class="row wrapping">
              <p>The last hour has profiles of the demo.</p>
              <button
                type="button"
                class="primary"
                disabled={demo.loading}
                onClick={() => openDemo(demo.data ?? range)}
              >
                Show them
              </button>
              <RemoveDemo services={[...found.keys()]} />
            </div>
          ) : (
            <div class="first-run">
              {may('writer') ? <LoadDemo key={tenant.value} /> : <p>To load the demo, you need the role writer.</p>}
              <p class="quiet">
                The names of its services start with demo-. It sends no alerts, and can be removed without your own
                profiles.
              </p>
            </div>
          )
        }
      </Answer>
    </div>
  );
}
