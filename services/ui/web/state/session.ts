/** The state that no address has: identity and preferences. The tenant is in both. It stores no secret. */

import { computed, signal } from '@preact/signals';
import { Client } from '../api/client';
import { Querier } from '../api/querier';
import { Regressions } from '../api/regressions';
import { chooseTenant, hasTenant, type Role, UNKNOWN } from '../api/session';
import type { Scheme } from '../flame/colors';
import { base, location, type Page, set } from './location';
import { privateAuthorization } from './private-token';

export type Theme = 'auto' | 'light' | 'dark';

interface Preferences {
  theme: Theme;
  utc: boolean;
  /** The credential to which the preferences below belong. */
  user: string;
  tenant: string;
  /** Tenants that were chosen before, the last one first. */
  tenants: string[];
  /** An address with `{trace}`, `{span}` or `{profile}` in it. */
  traceLink: string;
  /** The address of a Grafana, and the UID of its Pyroscope data source. */
  grafana: string;
  grafanaSource: string;
}

const KEY = 'flamestore';
const MOST_TENANTS = 20;
const DEFAULTS: Preferences = {
  theme: 'auto',
  utc: false,
  user: '',
  tenant: '',
  tenants: [],
  traceLink: '',
  grafana: '',
  grafanaSource: '',
};

function load(): Preferences {
  try {
    // Earlier versions stored an Authorization header.
    const { authorization, ...stored } = JSON.parse(localStorage.getItem(KEY) ?? '{}');
    if (authorization !== undefined) localStorage.setItem(KEY, JSON.stringify(stored));
    return { ...DEFAULTS, ...(stored as Partial<Preferences>) };
  } catch {
    return DEFAULTS;
  }
}

export const preferences = signal(load());

export function setPreferences(changes: Partial<Preferences>) {
  preferences.value = { ...preferences.value, ...changes };
  try {
    localStorage.setItem(KEY, JSON.stringify(preferences.value));
  } catch {
    // A browser that stores nothing forgets with the page.
  }
}

export function rememberTenant(tenant: string) {
  const recent = new Set([tenant, ...preferences.value.tenants].filter(Boolean));
  setPreferences({ tenant, tenants: [...recent].slice(0, MOST_TENANTS) });
}

/** Removes all preferences but theme and time zone. */
export function forgetUser() {
  const { theme, utc } = preferences.value;
  setPreferences({ ...DEFAULTS, theme, utc });
}

/** Is set before the first page is shown. */
export const identity = signal(UNKNOWN);

/** Decides whether the UI offers an action. The server checks it again. */
export const may = (role: Role) => identity.value.roles.includes(role);

export const mayOpen = (page: Page) => may('reader') || (page === 'status' && may('monitor'));

export const utc = computed(() =>
  location.value.params.has('utc') ? location.value.params.get('utc') === '1' : preferences.value.utc,
);
export const tenant = computed(() =>
  chooseTenant(identity.value, location.value.params.get('tenant'), preferences.value.tenant),
);

/** The tenants of `a|b`. It is empty unless there are several. */
export const severalTenants = computed(() => {
  const names = [...new Set(tenant.value.split('|').filter(Boolean))];
  return names.length > 1 ? names : [];
});

/** Whether the credential has the chosen tenant, if the server needs one. */
export const tenantAllowed = computed(() => {
  const { authEnabled, multitenancy } = identity.value;
  return !authEnabled || !multitenancy || hasTenant(identity.value, tenant.value);
});

const prefersDark = window.matchMedia('(prefers-color-scheme: dark)');
const systemDark = signal(prefersDark.matches);
prefersDark.addEventListener('change', (e) => {
  systemDark.value = e.matches;
});

/** The theme of the address that opened the UI. It holds for the following pages too, and is not stored. */
const linkedTheme = signal((['light', 'dark'] as const).find((one) => one === location.value.params.get('theme')));

export const theme = computed<Theme>(() => linkedTheme.value ?? preferences.value.theme);

export function setTheme(chosen: Theme) {
  linkedTheme.value = undefined;
  setPreferences({ theme: chosen });
  set({ theme: null }, 'replace');
}

export const scheme = computed<Scheme>(() => {
  if (theme.value !== 'auto') return theme.value;
  return systemDark.value ? 'dark' : 'light';
});

/** Shows the login page, or the dialog for tenant and login if the server has no credentials. */
export const askLogin = signal(false);

/** The `Authorization` header for a proxy in front of the server. It ends with the page. */
export const proxyAuthorization = signal('');

export const authorization = () => proxyAuthorization.value || privateAuthorization();

/** The last 401 or 403. */
export const refusal = signal<{ status: number } | undefined>(undefined);

export const client = new Client(
  base,
  () => ({ tenant: tenant.value, authorization: authorization() }),
  (status) => {
    refusal.value = { status };
  },
);
export const querier = new Querier(client);
export const regressions = new Regressions(client);
