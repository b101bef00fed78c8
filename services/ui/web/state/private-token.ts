/**
 * The token of the private server of `flamectl open`. A cookie would also go to every other port of the machine, so the
 * page sends it in a header. The storage belongs to one port, and lets further tabs work.
 */

import { base } from './location';

const KEY = `flamestore-token ${base}`;

export const isPrivateServer = /^\/local-\d+\/$/.test(new URL(base, window.location.href).pathname);

function load(): string {
  try {
    return localStorage.getItem(KEY) ?? '';
  } catch {
    return '';
  }
}

let token = isPrivateServer ? load() : '';

/** Returns the value of the `Authorization` header, or nothing. */
export const privateAuthorization = () => token && `Bearer ${token}`;

export function keepPrivateToken(secret: string) {
  token = secret;
  try {
    localStorage.setItem(KEY, secret);
  } catch {
    // A browser that stores nothing needs the link again after a reload.
  }
}
