import { useEffect } from 'preact/hooks';
import { Header } from './components/header';
import { Help } from './components/help';
import { LazyPage } from './components/lazy-page';
import { Outage, PartialAnswers } from './components/notices';
import { ReadAddress } from './components/query-text';
import { TenantDialog } from './components/tenant-dialog';
import { LoginPage } from './pages/login';
import { NoReader, NoTenant } from './pages/no-access';
import { SendPage } from './pages/send';
import { ServicePage } from './pages/service';
import { Services } from './pages/services';
import { textsOf } from './query/address';
import { focusGraph } from './state/graph-focus';
import { href, location, type Page } from './state/location';
import { readQuery } from './state/selection';
import { askLogin, identity, mayOpen, tenant, tenantAllowed } from './state/session';
import { currentTab, TABS } from './state/tabs';
import { kiosk } from './state/time';

const TITLES: Partial<Record<Page, string>> = {
  '': 'Services',
  costs: 'Costs',
  regression: 'Regression',
  request: 'Request',
  adhoc: 'Files',
  status: 'Status',
};

function Content() {
  const { page, params } = location.value;
  if (params.has('flamectl'))
    return <LazyPage name="flamectl" load={async () => (await import('./pages/flamectl-login')).FlamectlLoginPage} />;
  if (!mayOpen(page)) return <NoReader />;
  // Status has parts that need no tenant.
  if (!tenantAllowed.value && page !== 'status') return <NoTenant />;
  const texts = textsOf(params);
  if (texts.length > 0) return <ReadAddress texts={texts} />;
  const tab = currentTab();
  if (tab) return <ServicePage tab={tab} />;
  switch (page) {
    case '':
      if (params.has('demo'))
        return <LazyPage name="demo page" load={async () => (await import('./pages/demo')).DemoPage} />;
      return params.has('send') ? <SendPage /> : <Services />;
    case 'costs':
      return <LazyPage name={page} load={async () => (await import('./pages/costs')).CostsPage} />;
    case 'regression':
      return <LazyPage name={page} load={async () => (await import('./pages/regression')).RegressionPage} />;
    case 'request':
      return <LazyPage name={page} load={async () => (await import('./pages/request')).RequestPage} />;
    case 'adhoc':
      return <LazyPage name={page} load={async () => (await import('./pages/adhoc')).AdhocPage} />;
    case 'status':
      return <LazyPage name={page} load={async () => (await import('./pages/status')).StatusPage} />;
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
  const tab = currentTab();
  const name = tab ? TABS[tab] : TITLES[page];
  const title = login || forFlamectl ? 'Log in' : [service, name].filter(Boolean).join(' · ');
  // The other pages, and those that refuse, have a visible heading.
  const heading =
    !login &&
    !forFlamectl &&
    page !== 'regression' &&
    name !== undefined &&
    mayOpen(page) &&
    (tenantAllowed.value || page === 'status');
  useEffect(() => {
    document.title = title ? `${title} · Flamestore` : 'Flamestore';
  }, [title]);
  return (
    <>
      <button type="button" class="skip to-graph" onClick={focusGraph}>
        To the flame graph
      </button>
      <button type="button" class="skip" onClick={() => document.getElementById('content')?.focus()}>
        To the content
      </button>
      {(login || !kiosk.value) && <Header login={login} />}
      <main id="content" class={kiosk.value && !login ? 'kiosk' : ''} tabIndex={-1}>
        {heading && <h1 class={kiosk.value ? '' : 'visually-hidden'}>{title}</h1>}
        <Outage />
        <PartialAnswers />
        {login ? <LoginPage optional={allowed} /> : <Content />}
      </main>
      <Help />
      {askLogin.value && !authEnabled && <TenantDialog />}
    </>
  );
}
