/** The way to an identity provider and back. Importing this reads the result of a login, and removes it from the address. */

import type { Provider } from '../api/session';
import { base, go, href, location } from './location';

/** The server keeps a link of this length in a cookie. A longer one waits in the storage of the tab. */
const MAX_NEXT = 2000;
const LINK_KEY = 'flamestore-login';
const RESUME = 'resume';
const PROBLEM_COOKIE = 'flamestore_login_problem';
const PROBLEM_FRAGMENT = '#login-failed';

function takeProblem(): string {
  if (window.location.hash !== PROBLEM_FRAGMENT) return '';
  history.replaceState(null, '', window.location.pathname + window.location.search);
  const cookie = document.cookie.split('; ').find((one) => one.startsWith(`${PROBLEM_COOKIE}=`));
  return new URLSearchParams(cookie).get(PROBLEM_COOKIE) ?? 'this browser keeps no cookies of this site';
}

/** Returns whether this tab has left for a provider. */
function restoreLink(): boolean {
  try {
    const link = sessionStorage.getItem(LINK_KEY);
    sessionStorage.removeItem(LINK_KEY);
    // An attempt that has expired has lost its link.
    if (link && (loginProblem || location.value.params.has(RESUME))) go(base + link, 'replace');
    return link !== null;
  } catch {
    return false;
  }
}

/** The cause of a failed login; empty if there is none. */
export const loginProblem = takeProblem();
export const returnedFromProvider = restoreLink();

export function leaveForProvider({ url }: Provider, account?: 'another') {
  const { page, params } = location.value;
  const link = href(page, params).slice(base.length);
  try {
    sessionStorage.setItem(LINK_KEY, link);
  } catch {
    // Only a very long link is lost then.
  }
  const start = new URL(url, document.baseURI);
  start.searchParams.set('next', link.length > MAX_NEXT ? `?${RESUME}` : link);
  if (account) start.searchParams.set('account', account);
  window.location.assign(start);
}
