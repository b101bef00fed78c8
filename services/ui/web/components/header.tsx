import { useEffect, useRef } from 'preact/hooks';
import { href, location, type Page } from '../state/location';
import { askLogin, preferences, setPreferences, type Theme, tenant } from '../state/session';
import { Icon } from './icon';

const PAGES: readonly [Page, string][] = [
  ['', 'Services'],
  ['explore', 'Explore'],
  ['diff', 'Difference'],
  ['compare', 'Compare'],
  ['label-explorer', 'Labels'],
  ['adhoc', 'Ad hoc'],
  ['status', 'Status'],
];

const THEMES: Record<Theme, { next: Theme; title: string }> = {
  auto: { next: 'light', title: 'Theme of the system' },
  light: { next: 'dark', title: 'Light theme' },
  dark: { next: 'auto', title: 'Dark theme' },
};

/** The parameters that a link to another page keeps. */
function carried(page: Page): URLSearchParams {
  const next = new URLSearchParams();
  const names =
    page === '' ? ['from', 'until', 'tenant', 'utc'] : ['query', 'from', 'until', 'tenant', 'utc', 'keep', 'hide'];
  for (const name of names) for (const value of location.value.params.getAll(name)) next.append(name, value);
  return next;
}

export function Header() {
  const theme = THEMES[preferences.value.theme];
  const { page: current } = location.value;
  const nav = useRef<HTMLElement>(null);
  // On a phone the row of pages is wider than the screen.
  useEffect(() => {
    const link = nav.current?.querySelector<HTMLElement>('[aria-current]');
    if (nav.current && link)
      nav.current.scrollLeft = link.offsetLeft - (nav.current.clientWidth - link.offsetWidth) / 2;
  }, [current]);
  return (
    <header class="top">
      <a class="brand" href={href('', carried(''))} data-page>
        <img src="./icon.svg" alt="" width="22" height="22" />
        Flamestore
      </a>
      <nav aria-label="Pages" ref={nav}>
        {PAGES.map(([page, title]) => (
          <a key={page} href={href(page, carried(page))} data-page aria-current={current === page ? 'page' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <span class="fill" />
      <button type="button" class="control" title="Tenant and login" onClick={() => (askLogin.value = true)}>
        <Icon name="person" />
        <span class="clip">{tenant.value || 'Tenant'}</span>
      </button>
      <button
        type="button"
        class="control icon"
        title={theme.title}
        aria-label={theme.title}
        onClick={() => setPreferences({ theme: theme.next })}
      >
        <Icon name={preferences.value.theme} />
      </button>
    </header>
  );
}
