import { useState } from 'preact/hooks';
import { fields, string } from '../api/decode';
import { CopyButton } from '../components/frame-actions';
import { href, location } from '../state/location';
import { client, identity } from '../state/session';

function Code({ code }: { code: string }) {
  return (
    <>
      <p role="status">Paste this code into your terminal. Give it to nobody else.</p>
      <input type="text" aria-label="Code" readOnly value={code} />
      <CopyButton text={code} />
    </>
  );
}

/** The header shows one tenant, but the token has all tenants of the session. */
function Tenants() {
  const { multitenancy, allTenants, tenants } = identity.value;
  if (!multitenancy || (!allTenants && tenants.length < 2)) return null;
  return (
    <p>
      It gets all your tenants{!allTenants && `: ${tenants.join(', ')}`}. Choose among them with <code>--tenant</code>{' '}
      or <code>FLAMESTORE_TENANT</code>.
    </p>
  );
}

function Confirmation() {
  const [code, setCode] = useState('');
  const [problem, setProblem] = useState('');

  async function confirm() {
    const { params } = location.value;
    const request = { challenge: params.get('flamectl'), listener: params.get('listener') ?? undefined };
    try {
      const answer = fields(await client.call('api/v1/login/code', request));
      if (answer.redirect) window.location.replace(string(answer.redirect));
      else setCode(string(answer.code));
    } catch (e) {
      setProblem(e instanceof Error ? e.message : String(e));
    }
  }

  // A page that may frame the UI could hide the question, and steer a click to the button.
  if (window.top !== window) return <p>Open this link in a tab of its own.</p>;
  // The server hands over only a cookie, which may be absent or belong to another name.
  if (identity.value.method !== 'session') {
    return (
      <p>Your login is by a certificate or a proxy, so it cannot be handed over. Give flamectl a token instead.</p>
    );
  }
  if (code) return <Code code={code} />;
  return (
    <>
      <p>
        flamectl will act as <strong>{identity.value.name}</strong> until this session expires. Confirm only if you have
        just run <code>flamectl login</code> yourself.
      </p>
      <Tenants />
      {problem && (
        <p class="notice error" role="alert">
          {problem}
        </p>
      )}
      <button type="button" class="primary" onClick={confirm}>
        Confirm
      </button>
      <a href={href('')}>Cancel</a>
    </>
  );
}

/** The link of `flamectl login` leads here. */
export function FlamectlLoginPage() {
  return (
    <div class="card login">
      <h1>Log in to flamectl</h1>
      <Confirmation />
    </div>
  );
}
