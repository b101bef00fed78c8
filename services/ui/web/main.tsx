import { effect } from '@preact/signals';
import { render } from 'preact';
import { App } from './app';
import { Notice } from './components/notices';
import { interceptLinks } from './state/location';
import { startSession } from './state/login';
import { scheme } from './state/session';
import { keepEarlierSideFirst } from './state/sides';
import { keepZonesInAddress, refreshByClock, refreshByNavigation } from './state/time';
import './style/tokens.css';
import './style/base.css';
import './style/controls.css';
import './style/tables.css';
import './style/charts.css';
import './style/overview.css';
import './style/flame.css';
import './style/costs.css';
import './style/source.css';
import './style/services.css';
import './style/comparison.css';
import './style/attention.css';
import './style/finding.css';
import './style/briefs.css';
import './style/service.css';
import './style/requests.css';
import './style/adhoc.css';
import './style/status.css';
import './style/login.css';

effect(() => {
  document.documentElement.dataset.theme = scheme.value;
});
interceptLinks();
keepZonesInAddress();
keepEarlierSideFirst();
refreshByNavigation();
refreshByClock();

/** No page is shown before the server has said what the user may do. */
function start(root: HTMLElement) {
  startSession().then(
    () => render(<App />, root),
    (error: Error) =>
      render(
        <main>
          <h1>Flamestore</h1>
          <Notice error={error} retry={() => start(root)} />
        </main>,
        root,
      ),
  );
}

const root = document.getElementById('app');
if (root) start(root);
