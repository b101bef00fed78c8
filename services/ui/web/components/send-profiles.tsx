import { useState } from 'preact/hooks';
import { server } from '../commands';
import { quoted } from '../shell';
import type { Profiler, Snippet } from '../snippets';
import { useCode } from '../state/code';
import { href, location } from '../state/location';
import { identity, may, tenant } from '../state/session';
import { CopyButton } from './frame-actions';
import { Answer } from './notices';
import { Segments } from './segments';

const CLIENTS = ['curl', 'Go', 'Java', 'Python', 'Node.js', 'Rust', 'Alloy'] as const;
type Client = (typeof CLIENTS)[number];

function curl(login: boolean): Snippet {
  const words = [
    "printf 'main;work 30\\nmain;idle 5\\n' | curl -sS --data-binary @-",
    login && '-u "$WRITER_NAME:$WRITER_TOKEN"',
    tenant.value && `-H ${quoted(`X-Scope-OrgID: ${tenant.value}`)}`,
    quoted(`${server()}/ingest?name=demo.cpu&format=folded&from=now-10s&until=now`),
  ];
  return { instruction: 'Send one profile, to try it:', code: words.filter(Boolean).join(' ') };
}

function credentialInstruction(client: Client): string {
  if (client === 'Node.js' || client === 'Alloy') return 'Set `PYROSCOPE_AUTH_TOKEN` to the token';
  if (client === 'curl') return 'Set `WRITER_NAME` and `WRITER_TOKEN` to the name and the token';
  return 'Set `PYROSCOPE_BASIC_AUTH_USER` and `PYROSCOPE_BASIC_AUTH_PASSWORD` to the name and the token';
}

/** Shows the parts between backticks as code. */
function withCode(text: string) {
  return text.split('`').map((part, index) => (index % 2 === 1 ? <code key={part}>{part}</code> : part));
}

function Code({ of: { instruction, code } }: { of: Snippet }) {
  return (
    <section>
      <p class="instruction">
        <span>{withCode(instruction)}</span> <CopyButton text={code} />
      </p>
      <pre>{code}</pre>
      {code.includes('APP_VERSION') && (
        <p class="quiet">
          Replace checkout with the name of your service, and set the variables where it runs. The version marks
          deploys, the pod tells instances apart, and the repository and the commit link lines to their source.
        </p>
      )}
    </section>
  );
}

/** Loads the manual on demand, so that it is no part of the first load. */
function ProfilerCode({ profiler, login }: { profiler: Profiler; login: boolean }) {
  const manual = useCode('snippets', () => import('../snippets'));
  const destination = { url: server(), tenant: tenant.value, login };
  return <Answer of={manual}>{({ snippet }) => <Code of={snippet(profiler, destination)} />}</Answer>;
}

export function SendLink() {
  return (
    <a href={href('', { send: '1', tenant: location.value.params.get('tenant') })} data-page>
      Send profiles
    </a>
  );
}

export function SendProfiles() {
  const login = identity.value.method !== '' || !may('writer');
  const [chosen, choose] = useState<Client>('curl');
  return (
    <>
      <h2>Send profiles</h2>
      <Segments<Client> label="Client" value={chosen} options={CLIENTS.map((name) => [name, name])} onPick={choose} />
      {login && (
        <p>
          {withCode(credentialInstruction(chosen))} of a credential with the role writer. <code>flamectl token</code>{' '}
          creates one.
        </p>
      )}
      {chosen === 'curl' ? <Code of={curl(login)} /> : <ProfilerCode profiler={chosen} login={login} />}
      <p class="quiet">If the roles of a cluster have separate addresses, use that of the distributors.</p>
    </>
  );
}
