import { useEffect } from 'preact/hooks';
import { Header } from './components/header';
import { Login } from './components/login';
import { AdhocPage } from './pages/adhoc';
import { Bench } from './pages/bench';
import { Compare } from './pages/compare';
import { Difference } from './pages/diff';
import { Explore } from './pages/explore';
import { Labels } from './pages/labels';
import { Services } from './pages/services';
import { StatusPage } from './pages/status';
import { href, location, type Page } from './state/location';
import { askLogin } from './state/session';

const TITLES: Partial<Record<Page, string>> = {
  '': 'Services',
  explore: 'Explore',
  compare: 'Compare',
  diff: 'Difference',
};

function Content() {
  switch (location.value.page) {
    case '':
      return <Services />;
    case 'explore':
      return <Explore />;
    case 'compare':
      return <Compare />;
    case 'diff':
      return <Difference />;
    case 'label-explorer':
      return <Labels />;
    case 'adhoc':
      return <AdhocPage />;
    case 'bench':
      return <Bench />;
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
  const title = TITLES[location.value.page];
  useEffect(() => {
    document.title = title ? `${title} · Flamestore` : 'Flamestore';
  }, [title]);
  return (
    <>
      <button type="button" class="skip" onClick={() => document.getElementById('content')?.focus()}>
        To the content
      </button>
      <Header />
      <main id="content" tabIndex={-1}>
        <Content />
      </main>
      {askLogin.value && <Login />}
    </>
  );
}
