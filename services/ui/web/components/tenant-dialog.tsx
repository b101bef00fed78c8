import { useEffect, useRef, useState } from 'preact/hooks';
import { set } from '../state/location';
import { loadIdentity } from '../state/login';
import {
  askLogin,
  client,
  preferences,
  proxyAuthorization,
  rememberTenant,
  setPreferences,
  tenant,
} from '../state/session';
import { refresh } from '../state/time';

type Way = 'none' | 'basic' | 'bearer';

function read(authorization: string): { way: Way; user: string; secret: string } {
  if (authorization.startsWith('Bearer ')) return { way: 'bearer', user: '', secret: authorization.slice(7) };
  if (authorization.startsWith('Basic ')) {
    const bytes = Uint8Array.from(atob(authorization.slice(6)), (c) => c.charCodeAt(0));
    const [user = '', ...secret] = new TextDecoder().decode(bytes).split(':');
    return { way: 'basic', user, secret: secret.join(':') };
  }
  return { way: 'none', user: '', secret: '' };
}

function basic(user: string, secret: string): string {
  const bytes = new TextEncoder().encode(`${user}:${secret}`);
  return `Basic ${btoa(String.fromCharCode(...bytes))}`;
}

/** The tenant, and the login of a proxy, for a server without credentials. The login stays in memory only. */
export function TenantDialog() {
  const before = read(proxyAuthorization.value);
  const [way, setWay] = useState<Way>(before.way);
  const [name, setName] = useState(tenant.value);
  const [user, setUser] = useState(before.user);
  const [secret, setSecret] = useState(before.secret);
  const [problem, setProblem] = useState('');
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => dialog.current?.showModal(), []);

  const close = () => {
    askLogin.value = false;
  };
  const submit = async (event: Event) => {
    event.preventDefault();
    proxyAuthorization.value = { none: '', basic: basic(user, secret), bearer: `Bearer ${secret.trim()}` }[way];
    setPreferences({ tenant: name.trim() });
    set({ tenant: name.trim() });
    try {
      await loadIdentity();
      await client.call('querier.v1.QuerierService/GetProfileStats', {});
      rememberTenant(name.trim());
      close();
      refresh();
    } catch (e) {
      setProblem(e instanceof Error ? e.message : String(e));
    }
  };
  return (
    <dialog ref={dialog} onClose={close} aria-labelledby="login-title">
      <form onSubmit={submit}>
        <h2 id="login-title">Tenant and login</h2>
        <label>
          Tenant
          <input
            type="text"
            value={name}
            spellcheck={false}
            autocomplete="off"
            list="tenants"
            placeholder="only where the server has several"
            onInput={(e) => setName(e.currentTarget.value)}
          />
        </label>
        <datalist id="tenants">
          {preferences.value.tenants.map((tenant) => (
            <option key={tenant} value={tenant} />
          ))}
        </datalist>
        <p class="quiet">Several tenants are read together as a|b.</p>
        <label>
          Log in with
          <select value={way} onChange={(e) => setWay(e.currentTarget.value as Way)}>
            <option value="none">nothing</option>
            <option value="basic">name and password</option>
            <option value="bearer">a token</option>
          </select>
        </label>
        {way === 'basic' && (
          <label>
            Name
            <input type="text" autocomplete="username" value={user} onInput={(e) => setUser(e.currentTarget.value)} />
          </label>
        )}
        {way !== 'none' && (
          <label>
            {way === 'basic' ? 'Password' : 'Token'}
            <input
              type="password"
              autocomplete="current-password"
              value={secret}
              onInput={(e) => setSecret(e.currentTarget.value)}
            />
          </label>
        )}
        {way !== 'none' && <p class="quiet">The login is not stored: it lasts until the page is loaded again.</p>}
        {problem && (
          <p class="field-error" role="alert">
            {problem}
          </p>
        )}
        <div class="row end">
          <button type="button" onClick={close}>
            Cancel
          </button>
          <button type="submit" class="primary">
            Continue
          </button>
        </div>
      </form>
    </dialog>
  );
}
