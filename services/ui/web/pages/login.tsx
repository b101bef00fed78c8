import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from '../api/client';
import { logIn, sessionEnded } from '../state/login';
import { isPrivateServer } from '../state/private-token';
import { leaveForProvider, loginProblem } from '../state/provider';
import { askLogin, identity } from '../state/session';

function describe(error: unknown, name: string): string {
  if (error instanceof ApiError && (error.status === 429 || error.status === 503))
    return `The server cannot check the login now. Try again in a moment. (${error.message})`;
  if (error instanceof ApiError && error.status === 401) {
    return name
      ? 'The name or the password is wrong, or the password has expired.'
      : 'The token is wrong or has expired. A password needs its name.';
  }
  return error instanceof Error ? error.message : String(error);
}

/** Takes the place of a page, at its address. It is `optional` if anonymous users may see that page. */
export function LoginPage({ optional }: { optional: boolean }) {
  const [busy, setBusy] = useState(false);
  const [problem, setProblem] = useState('');
  // Password managers fill the fields without events, so the values are read from the elements.
  const name = useRef<HTMLInputElement>(null);
  const secret = useRef<HTMLInputElement>(null);
  const firstProvider = useRef<HTMLButtonElement>(null);
  const { providers } = identity.value;
  useEffect(() => (firstProvider.current ?? name.current)?.focus(), []);

  const submit = async (event: Event) => {
    event.preventDefault();
    if (busy) return;
    const user = name.current?.value.trim() ?? '';
    setBusy(true);
    setProblem('');
    try {
      await logIn(user, secret.current?.value ?? '');
    } catch (e) {
      setProblem(describe(e, user));
      setBusy(false);
      secret.current?.focus();
      secret.current?.select();
    }
  };
  if (isPrivateServer) {
    return (
      <div class="card login">
        <h1>Log in</h1>
        <p>
          Open the whole address that <code>flamectl</code> has printed, with the token at its end.
        </p>
      </div>
    );
  }
  return (
    <form class="card login" method="post" aria-labelledby="login-title" onSubmit={submit}>
      <h1 id="login-title">Log in</h1>
      {sessionEnded && (
        <p class="notice" role="status">
          Your session has ended. Log in to return to this view.
        </p>
      )}
      {loginProblem && (
        <p class="notice error" role="alert">
          The login has failed: {loginProblem}.
        </p>
      )}
      {providers.map((provider, i) => (
        <button
          key={provider.url}
          ref={i === 0 ? firstProvider : null}
          type="button"
          class="primary"
          onClick={() => leaveForProvider(provider)}
        >
          Log in with {provider.name}
        </button>
      ))}
      {loginProblem &&
        providers.map((provider) => (
          <button key={provider.url} type="button" onClick={() => leaveForProvider(provider, 'another')}>
            Use another account{providers.length > 1 && ` of ${provider.name}`}
          </button>
        ))}
      {loginProblem && <p class="quiet">If the provider offers no other account, log out there first.</p>}
      {providers.length > 0 && <p class="quiet alternative">or with a password or a token</p>}
      <label>
        Name
        <input
          ref={name}
          type="text"
          name="username"
          autocomplete="username"
          autocapitalize="none"
          spellcheck={false}
          placeholder="not needed with a token"
        />
      </label>
      <label>
        Password or token
        <input
          ref={secret}
          type="password"
          name="password"
          autocomplete="current-password"
          required
          aria-invalid={problem !== ''}
          aria-describedby={problem ? 'login-problem' : undefined}
        />
      </label>
      {problem && (
        <p id="login-problem" class="notice error" role="alert">
          {problem}
        </p>
      )}
      <button type="submit" class={providers.length > 0 ? '' : 'primary'} aria-disabled={busy}>
        {busy ? 'Logging in…' : 'Log in'}
      </button>
      {optional && (
        <button type="button" onClick={() => (askLogin.value = false)}>
          Continue without login
        </button>
      )}
      {!window.isSecureContext && <p class="quiet">This connection is not encrypted: the server needs TLS for that.</p>}
    </form>
  );
}
