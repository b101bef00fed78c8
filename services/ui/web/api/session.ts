/** `api/v1/session`: the identity of this browser, its login and its logout. */

import { ApiError, type Client } from './client';
import { fields, list, number, string } from './decode';

const PATH = 'api/v1/session';
const ROLES = ['uploader', 'writer', 'reader', 'editor', 'manager', 'monitor', 'admin'] as const;

export type Role = (typeof ROLES)[number];

/** An identity provider for the login. */
export interface Provider {
  name: string;
  /** Starts the login. It is absolute, or relative to the root of the UI. */
  url: string;
}

export interface Identity {
  /** Whether the server checks credentials. */
  authEnabled: boolean;
  /** The name of the credential; empty without one. */
  name: string;
  /** `session`, `header` or `certificate`; empty without a credential. */
  method: string;
  /** With the roles that these include: an editor is also a reader. */
  roles: readonly string[];
  multitenancy: boolean;
  /** The server says that it has neither credentials nor tenants. A proxy may still ask for them. */
  open?: boolean;
  tenants: readonly string[];
  allTenants: boolean;
  providers: readonly Provider[];
  /** The end of a session from a provider, in Unix milliseconds; otherwise 0. */
  endsAt: number;
}

/** A server without credentials allows everything. A proxy in front of it may ask for a tenant or a login. */
export const UNRESTRICTED: Identity = {
  authEnabled: false,
  name: '',
  method: '',
  roles: ROLES,
  multitenancy: true,
  tenants: [],
  allTenants: true,
  providers: [],
  endsAt: 0,
};

/** A proxy keeps the session from this browser, so the UI offers only to read. */
export const UNKNOWN: Identity = { ...UNRESTRICTED, roles: ['reader'] };

function identityOf(body: unknown): Identity {
  const answer = fields(body);
  if (answer.authEnabled !== true) return { ...UNRESTRICTED, open: answer.multitenancy === false };
  return {
    authEnabled: true,
    name: string(answer.name),
    method: string(answer.method),
    roles: list(answer.roles, string),
    multitenancy: answer.multitenancy === true,
    tenants: list(answer.tenants, string),
    allTenants: answer.allTenants === true,
    providers: list(answer.providers, (one) => ({ name: string(fields(one).name), url: string(fields(one).url) })),
    endsAt: number(answer.endsAtMs),
  };
}

/** Whether the identity has `tenant`, or each tenant of `a|b`. */
export function hasTenant({ allTenants, tenants }: Identity, tenant: string): boolean {
  const names = tenant.split('|').filter(Boolean);
  return names.length > 0 && (allTenants || names.every((name) => tenants.includes(name)));
}

/** The tenant of a page. That of its address is never replaced by another one, even if the identity lacks it. */
export function chooseTenant(identity: Identity, ofAddress: string | null, remembered: string): string {
  if (!identity.multitenancy) return '';
  // A server with one tenant refuses the tenant that another server at this address had.
  if (!identity.authEnabled) return ofAddress ?? (identity.open ? '' : remembered);
  return ofAddress || (hasTenant(identity, remembered) ? remembered : (identity.tenants[0] ?? ''));
}

export class Sessions {
  constructor(private readonly client: Client) {}

  /** Returns `undefined` if a proxy does not pass the route, or asks for a login first. */
  async identity(): Promise<Identity | undefined> {
    try {
      return identityOf(await this.client.json(PATH));
    } catch (e) {
      if (e instanceof ApiError && [401, 403, 404].includes(e.status)) return undefined;
      throw e;
    }
  }

  /** Exchanges a secret for a cookie that scripts cannot read. A secret without a name is a token. */
  async logIn(name: string, secret: string): Promise<void> {
    const send = (text: string) => this.client.call(PATH, { name, secret: text });
    await send(name ? secret : secret.trim()).catch((error: unknown) => {
      // Only a password can have blanks at its ends. A token gets them from the clipboard.
      const mayBeToken = name !== '' && secret !== secret.trim() && error instanceof ApiError && error.status === 401;
      if (!mayBeToken) throw error;
      return send(secret.trim());
    });
    if ((await this.identity())?.method !== 'session') {
      throw new Error(
        'The login is right, but the session did not start. Allow cookies for this site, and check that no proxy removes them or adds an Authorization header.',
      );
    }
  }

  async logOut(): Promise<void> {
    await this.client.fetch(PATH, { method: 'DELETE' });
  }
}
