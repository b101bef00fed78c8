/** The state that this browser keeps and no address has: login, theme. The tenant is in both. */

import { computed, signal } from '@preact/signals';
import { Client } from '../api/client';
import { Querier } from '../api/querier';
import type { Scheme } from '../flame/colors';
import { base, location } from './location';

export type Theme = 'auto' | 'light' | 'dark';

interface Preferences {
  theme: Theme;
  utc: boolean;
  tenant: string;
  /** Tenants that were chosen before, the last one first. */
  tenants: string[];
  authorization: string;
  /** An address with `{trace}`, `{span}` or `{profile}` in it. */
  traceLink: string;
  /** The address of a Grafana, and the UID of its Pyroscope data source. */
  grafana: string;
  grafanaSource: string;
}

const KEY = 'flamestore';
const DEFAULTS: Preferences = {
  theme: 'auto',
  utc: false,
  tenant: '',
  tenants: [],
  authorization: '',
  traceLink: '',
  grafana: '',
  grafanaSource: '',
};

function load(): Preferences {
  try {
    return { ...DEFAULTS, ...(JSON.parse(localStorage.getItem(KEY) ?? '{}') as Partial<Preferences>) };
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

export const utc = computed(() =>
  location.value.params.has('utc') ? location.value.params.get('utc') === '1' : preferences.value.utc,
);
export const tenant = computed(() => location.value.params.get('tenant') ?? preferences.value.tenant);

const prefersDark = window.matchMedia('(prefers-color-scheme: dark)');
const systemDark = signal(prefersDark.matches);
prefersDark.addEventListener('change', (e) => {
  systemDark.value = e.matches;
});

export const scheme = computed<Scheme>(() => {
  const { theme } = preferences.value;
  return theme === 'auto' ? (systemDark.value ? 'dark' : 'light') : theme;
});

/** Whether the server asked who is there. */
export const askLogin = signal(false);

export const client = new Client(
  base,
  () => ({ tenant: tenant.value, authorization: preferences.value.authorization }),
  () => {
    askLogin.value = true;
  },
);
export const querier = new Querier(client);
