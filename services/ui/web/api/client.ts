/** Calls of the server: JSON over Connect, with the tenant and the login of this browser. */

import { CallQueue, type Priority } from './queue';

/** The pages show the headers of a partial response, so its body needs no mark. */
const ACCEPT = 'application/json; reads-partial-headers=true';

export class ApiError extends Error {
  constructor(
    message: string,
    readonly status: number,
    readonly code: string,
  ) {
    super(message);
  }
}

const UNREACHABLE = 'unreachable';
/** A proxy answers with these while the server is down. */
const GATEWAY_STATUSES = [502, 503, 504];

export function unreachable(detail = 'Check that it runs and that this browser can reach it.', status = 0): ApiError {
  return new ApiError(`The server does not answer. ${detail}`, status, UNREACHABLE);
}

/** Whether the server or its storage is down, so that all parts of a page are likely to fail. */
export const isOutage = (error: unknown) =>
  error instanceof ApiError && (error.code === UNREACHABLE || error.status === 503);

/** Handles the failure of a call that a page can do without. An outage is passed on, so that its end restores the answer. */
export function fallBackTo<T>(value: T): (error: unknown) => T {
  return (error) => {
    if (isOutage(error)) throw error;
    return value;
  };
}

export interface Credentials {
  tenant?: string | undefined;
  /** The value of the `Authorization` header. */
  authorization?: string | undefined;
}

/** For the calls of a signal that got a partial answer: what the server names as missing, which may be nothing. */
export const missing = new WeakMap<AbortSignal, string>();

/** The priority of the calls of a signal. The default is `main`. */
export const priorities = new WeakMap<AbortSignal, Priority>();

export class Client {
  private readonly queue = new CallQueue();

  constructor(
    /** The address of the server; ends with a slash. */
    readonly base: string,
    private readonly credentials: () => Credentials,
    /** Is told of each 401 and 403. */
    private readonly onRefused: (status: number) => void = () => {},
  ) {}

  call<T = unknown>(method: string, message: unknown, signal?: AbortSignal): Promise<T> {
    const headers = { 'Content-Type': 'application/json', Accept: `${ACCEPT}; allow-utf8-labelnames=true` };
    return this.queued(method, { method: 'POST', headers, body: JSON.stringify(message) }, signal);
  }

  json<T = unknown>(path: string, signal?: AbortSignal): Promise<T> {
    return this.queued(path, { headers: { Accept: ACCEPT } }, signal);
  }

  async download(path: string, message: unknown): Promise<Blob> {
    const headers = { 'Content-Type': 'application/json', Accept: '*/*; reads-partial-headers=true' };
    return (await this.fetch(path, { method: 'POST', headers, body: JSON.stringify(message) })).blob();
  }

  /** `T` is not checked. It is a type of `answers.ts`, which is generated from those of the server. */
  private queued<T>(path: string, init: RequestInit, signal?: AbortSignal): Promise<T> {
    const send = async () => {
      const response = await this.fetch(path, { ...init, signal: signal ?? null });
      return response.json().catch((cause: unknown) => {
        // The connection has ended within the body.
        throw cause instanceof TypeError ? unreachable() : cause;
      }) as Promise<T>;
    };
    return this.queue.run((signal && priorities.get(signal)) ?? 'main', send, signal);
  }

  async text(path: string, signal?: AbortSignal): Promise<string> {
    return (await this.fetch(path, { signal: signal ?? null })).text();
  }

  /** Any request; an answer that is no success is thrown as an {@link ApiError}. */
  async fetch(path: string, init: RequestInit = {}): Promise<Response> {
    const { tenant, authorization } = this.credentials();
    const headers = new Headers(init.headers);
    if (tenant) headers.set('X-Scope-OrgID', tenant);
    if (authorization) headers.set('Authorization', authorization);
    let response: Response;
    try {
      response = await fetch(this.base + path, { ...init, headers });
    } catch (cause) {
      if (cause instanceof DOMException && cause.name === 'AbortError') throw cause;
      throw unreachable();
    }
    if (init.signal && response.headers.get('X-Flamestore-Partial') === 'true')
      missing.set(init.signal, response.headers.get('X-Flamestore-Missing') ?? '');
    if (response.ok) return response;
    if (response.status === 401 || response.status === 403) this.onRefused(response.status);
    throw await failure(response);
  }
}

async function failure(response: Response): Promise<ApiError> {
  const text = await response.text().catch(() => '');
  try {
    const { message, code } = JSON.parse(text) as { message?: unknown; code?: unknown };
    if (typeof message === 'string') return new ApiError(message, response.status, String(code));
  } catch {
    // A proxy may answer with a page of its own.
  }
  const short = text.length < 300 && !text.trimStart().startsWith('<') ? text.trim() : '';
  if (GATEWAY_STATUSES.includes(response.status))
    return unreachable(`The proxy in front of it says: ${short || `status ${response.status}`}.`, response.status);
  return new ApiError(
    short || `The server answered ${response.status} ${response.statusText}`.trim(),
    response.status,
    'unknown',
  );
}
