import { useEffect } from 'preact/hooks';
import { Header } from './components/header';
import { Keys } from './components/keys';
import { PartialAnswers } from './components/notices';
import { ReadAddress } from './components/query-text';
import { TenantDialog } from './components/tenant-dialog';
import { AdhocPage } from './pages/adhoc';
import { Compare } from './pages/compare';
import { CostsPage } from './pages/costs';
import { Difference } from './pages/diff';
import { EndpointsPage } from './pages/endpoints';
import { Explore } from './pages/explore';
import { FlamectlLoginPage } from './pages/flamectl-login';
import { Labels } from './pages/labels';
import { LoginPage } from './pages/login';
import { NoReader, NoTenant } from './pages/no-access';
import { RegressionPage } from './pages/regression';
import { RequestPage } from './pages/request';
import { SendPage } from './pages/send';
import { Services } from './pages/services';
import { StatusPage } from './pages/status';
import { textsOf } from './query/address';
import { href, location, type Page } from './state/location';
import { readQuery } from './state/selection';
import { askLogin, identity, mayOpen, tenant, tenantAllowed } from './state/session';
import { kiosk } from './state/time';

const TITLES: Partial<Record<Page, string>> = {
  '': 'Services',
  costs: 'Costs',
  explore: 'Explore',
  compare: 'Compare',
  diff: 'Compare',
  regression: 'Regression',
  request: 'Endpoints',
  'label-explorer': 'Labels',
  adhoc: 'Files',
  status: 'Status',
};

function Content() {
  const { page, params } = location.value;
  if (params.has('flamectl')) return <FlamectlLoginPage />;
  if (!mayOpen(page)) return <NoReader />;
  // Status has parts that need no tenant.
  if (!tenantAllowed.value && page !== 'status') return <NoTenant />;
  const texts = textsOf(params);
  if (texts.length > 0) return <ReadAddress texts={texts} />;
  switch (page) {
    case '':
      return params.has('send') ? <SendPage /> : <Services />;
    case 'costs':
      return <CostsPage />;
    case 'explore':
      return <Explore />;
    case 'compare':
      return <Compare />;
    case 'diff':
      return <Difference />;
    case 'regression':
      return <RegressionPage />;
    case 'request':
      return params.get('id') ? <RequestPage /> : <EndpointsPage />;
    case 'label-explorer':
      return <Labels />;
    case 'adhoc':
      return <AdhocPage />;
    case 'status':
      return <StatusPage />;
    default:
      return (
        <div class="empty">
          <h1>There is no such page</h1>
          <p>
            <a href={href('')} data-page>
              All services
            </a>
          </p>
        </div>
      );
  }
}

export function App() {
  const { page, params } = location.value;
  const { authEnabled, method } = identity.value;
  const forFlamectl = params.has('flamectl');
  const allowed = !forFlamectl && mayOpen(page) && (tenantAllowed.value || !tenant.value);
  const login = authEnabled && !method && (askLogin.value || !allowed);
  const service = page === 'regression' ? params.get('service') : readQuery(params.get('query')).service;
  const title = login || forFlamectl ? 'Log in' : [service, TITLES[page]].filter(Boolean).join(' · ');
  // The other pages, and those that refuse, have a visible heading.
  const heading =
    !login &&
    !forFlamectl &&
    page !== 'regression' &&
    page in TITLES &&
    mayOpen(page) &&
    (tenantAllowed.value || page === 'status');
  useEffect(() => {
    document.title = title ? `${title} · Flamestore` : 'Flamestore';
  }, [title]);
  return (
    <>
      <button
        type="button"
        class="skip to-graph"
        onClick={() => document.querySelector<HTMLElement>('.flame-canvas')?.focus()}
      >
        To the flame graph
      </button>
      <button type="button" class="skip" onClick={() => document.getElementById('content')?.focus()}>
        To the content
      </button>
      {(login || !kiosk.value) && <Header login={login} />}
      <main id="content" class={kiosk.value && !login ? 'kiosk' : ''} tabIndex={-1}>
        {heading && <h1 class={kiosk.value ? '' : 'visually-hidden'}>{title}</h1>}
        <PartialAnswers />
        {login ? <LoginPage optional={allowed} /> : <Content />}
      </main>
      <Keys />
      {askLogin.value && !authEnabled && <TenantDialog />}
    </>
  );
}
