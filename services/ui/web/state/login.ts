/** Login, logout and the end of a session. Each change of the identity loads the page again, which empties its memory. */

import { effect } from '@preact/signals';
import { ApiError, Client } from '../api/client';
import { fields } from '../api/decode';
import { Sessions, UNKNOWN } from '../api/session';
import { dropAnalysis } from './analysis';
import { base, location, set } from './location';
import { isPrivateServer, keepPrivateToken } from './private-token';
import { loginProblem, returnedFromProvider } from './provider';
import { askLogin, authorization, forgetUser, identity, preferences, refusal, setPreferences, tenant } from './session';

const sessions = new Sessions(new Client(base, () => ({ authorization: authorization() })));
/** All tabs share the cookie, so each tells the others of a login or logout. */
const tabs = new BroadcastChannel('flamestore-session');

/** Whether this page was loaded because the session of the previous one ended. */
export const sessionEnded = fields(history.state).sessionEnded === true;

export async function loadIdentity() {
  identity.value = (await sessions.identity()) ?? UNKNOWN;
  const { name } = identity.value;
  const { user } = preferences.value;
  if (!name || name === user) return;
  if (user) forgetUser();
  setPreferences({ user: name });
}

let leaving = false;

/** Loads the page again if the server knows this browser as somebody else now, or with other roles or tenants. */
async function compareIdentity() {
  const current = await sessions.identity().catch(() => undefined);
  if (leaving || !current || JSON.stringify(current) === JSON.stringify(identity.value)) return;
  leaving = true;
  history.replaceState({ sessionEnded: identity.value.method === 'session' && !current.method }, '');
  window.location.reload();
}

let checking: Promise<void> | undefined;

/** The requests of a page are refused together, and share one check. */
function check(): Promise<void> {
  checking ??= compareIdentity().finally(() => {
    checking = undefined;
  });
  return checking;
}

/** The link of `flamectl open` has the token of its private server. No link can log in to another server. */
function logInByLink() {
  const token = /^#token=(.+)$/.exec(window.location.hash)?.[1];
  if (!token) return;
  history.replaceState(history.state, '', window.location.pathname + window.location.search);
  if (isPrivateServer) keepPrivateToken(token);
}

/** Asks the server for the identity, and follows its changes. */
export async function startSession() {
  logInByLink();
  await loadIdentity();
  // Pasting the link into the tab changes only the fragment.
  window.addEventListener('hashchange', () => {
    if (isPrivateServer && window.location.hash.startsWith('#token=')) window.location.reload();
  });
  if (sessionEnded) history.replaceState(null, '');
  askLogin.value = (sessionEnded || loginProblem !== '') && identity.value.authEnabled && !identity.value.method;
  if (returnedFromProvider) tabs.postMessage('login');

  refusal.subscribe(async (refused) => {
    if (!refused) return;
    await check();
    if (refused.status === 401 && !identity.value.authEnabled && !leaving) askLogin.value = true;
  });
  tabs.addEventListener('message', check);
  // A page also becomes visible when Back restores it from the browser's cache.
  document.addEventListener('visibilitychange', () => {
    if (!document.hidden && identity.value.authEnabled) void check();
  });
  // The default tenant differs between users, so a copied address must name it.
  effect(() => {
    if (identity.value.method && tenant.value && !location.value.params.get('tenant'))
      set({ tenant: tenant.value }, 'replace');
  });
}

/** The address stays, so the user arrives where the link pointed. */
export async function logIn(name: string, secret: string) {
  await sessions.logIn(name, secret);
  leaving = true;
  tabs.postMessage('login');
  window.location.reload();
}

export async function logOut() {
  try {
    await sessions.logOut();
  } catch (e) {
    // With this status, the server has deleted the cookie, but could not end its copies.
    if (!(e instanceof ApiError && e.status === 503)) throw e;
    window.alert(e.message);
  }
  leaving = true;
  forgetUser();
  dropAnalysis();
  tabs.postMessage('logout');
  window.location.replace(base);
}
