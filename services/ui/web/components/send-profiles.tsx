import { useState } from 'preact/hooks';
import { quoted, server } from '../commands';
import { href, location } from '../state/location';
import { identity, may, tenant } from '../state/session';
import { CopyButton } from './frame-actions';
import { Segments } from './segments';

/** The labels that deploys, instances and links to the source need, each with the variable that has its value. */
const LABELS = [
  ['version', 'APP_VERSION'],
  ['pod', 'HOSTNAME'],
  ['service_repository', 'GIT_REPOSITORY'],
  ['service_git_ref', 'GIT_COMMIT'],
] as const;

const labels = (write: (name: string, variable: string) => string, between = '\n') =>
  LABELS.map(([name, variable]) => write(name, variable)).join(between);

/** Snippets that send profiles to this server and the chosen tenant. They read a credential from the environment. */
function snippets(login: boolean): { name: string; title: string; text: string }[] {
  const url = server();
  const id = tenant.value && JSON.stringify(tenant.value);
  const curl = [
    "printf 'main;work 30\\nmain;idle 5\\n' | curl -sS --data-binary @-",
    login && '-u "$WRITER_NAME:$WRITER_TOKEN"',
    id && `-H ${quoted(`X-Scope-OrgID: ${tenant.value}`)}`,
    `"${url}/ingest?name=demo.cpu&format=folded&from=$(($(date +%s) - 10))&until=$(date +%s)"`,
  ];
  const go = [
    'pyroscope.Start(pyroscope.Config{',
    '  ApplicationName: "my-service",',
    `  ServerAddress: "${url}",`,
    id && `  TenantID: ${id},`,
    login && '  BasicAuthUser: os.Getenv("WRITER_NAME"), BasicAuthPassword: os.Getenv("WRITER_TOKEN"),',
    '  Tags: map[string]string{',
    labels((name, variable) => `    "${name}": os.Getenv("${variable}"),`),
    '  },',
    '})',
  ];
  const java = [
    'PYROSCOPE_APPLICATION_NAME=my-service',
    `PYROSCOPE_SERVER_ADDRESS=${quoted(url)}`,
    id && `PYROSCOPE_TENANT_ID=${quoted(tenant.value)}`,
    login && 'PYROSCOPE_BASIC_AUTH_USER="$WRITER_NAME" PYROSCOPE_BASIC_AUTH_PASSWORD="$WRITER_TOKEN"',
    `PYROSCOPE_LABELS="${labels((name, variable) => `${name}=$${variable}`, ',')}"`,
    'PYROSCOPE_FORMAT=jfr PYROSCOPE_PROFILER_EVENT=itimer',
    'PYROSCOPE_PROFILER_ALLOC=512k',
    'java -javaagent:agent.jar -jar app.jar',
  ];
  const python = [
    'import os, pyroscope',
    'pyroscope.configure(',
    '    application_name="my-service",',
    `    server_address="${url}",`,
    id && `    tenant_id=${id},`,
    login && '    basic_auth_username=os.environ["WRITER_NAME"], basic_auth_password=os.environ["WRITER_TOKEN"],',
    '    mem_enabled=True,',
    '    tags={',
    labels((name, variable) => `        "${name}": os.getenv("${variable}", "unknown"),`),
    '    },',
    ')',
  ];
  const node = [
    "const Pyroscope = require('@pyroscope/nodejs');",
    'Pyroscope.init({',
    "  appName: 'my-service',",
    `  serverAddress: "${url}",`,
    id && `  tenantID: ${id},`,
    login && '  authToken: process.env.WRITER_TOKEN,',
    '  wall: { collectCpuTime: true },',
    '  tags: {',
    labels((name, variable) => `    ${name}: process.env.${variable} ?? 'unknown',`),
    '  },',
    '});',
    'Pyroscope.start();',
  ];
  const rust = [
    'use pyroscope::backend::{BackendConfig, PprofConfig, pprof_backend};',
    'use pyroscope::pyroscope::PyroscopeAgentBuilder;',
    'let var = |name: &str| std::env::var(name).unwrap_or_else(|_| "unknown".into());',
    'let backend = pprof_backend(PprofConfig { sample_rate: 100 }, BackendConfig::default());',
    `let agent = PyroscopeAgentBuilder::new("${url}", "my-service", 100, "pyroscope-rs", "2.1.5", backend)`,
    id && `    .tenant_id(${id}.to_string())`,
    login && '    .basic_auth(var("WRITER_NAME"), var("WRITER_TOKEN"))',
    '    .tags(vec![',
    labels((name, variable) => `        ("${name}", var("${variable}").as_str()),`),
    '    ])',
    '    .build()?',
    '    .start()?;',
  ];
  const alloy = [
    'discovery.process "all" { }',
    'pyroscope.ebpf "all" {',
    '  targets    = discovery.process.all.targets',
    '  forward_to = [pyroscope.write.flamestore.receiver]',
    '}',
    'pyroscope.write "flamestore" {',
    '  endpoint {',
    `    url = "${url}"`,
    id && `    headers = {"X-Scope-OrgID" = ${id}}`,
    login &&
      '    basic_auth {\n      username = sys.env("WRITER_NAME")\n      password = sys.env("WRITER_TOKEN")\n    }',
    '  }',
    '}',
  ];
  const join = (parts: (string | false)[], between: string) => parts.filter(Boolean).join(between);
  return [
    { name: 'curl', title: 'One profile, to try it', text: join(curl, ' ') },
    { name: 'Go', title: 'go get github.com/grafana/pyroscope-go', text: join(go, '\n') },
    {
      name: 'Java',
      title: 'Download io.pyroscope:agent as agent.jar, for Java 11 or later',
      text: join(java, ' \\\n'),
    },
    { name: 'Python', title: 'pip install pyroscope-io', text: join(python, '\n') },
    { name: 'Node.js', title: 'npm install @pyroscope/nodejs', text: join(node, '\n') },
    { name: 'Rust', title: 'cargo add pyroscope --features backend-pprof-rs', text: join(rust, '\n') },
    { name: 'Alloy', title: 'Everything on a Linux machine, with Grafana Alloy', text: join(alloy, '\n') },
  ];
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
  const all = snippets(login);
  const [chosen, choose] = useState('curl');
  return (
    <>
      <h2>Send profiles</h2>
      {login && (
        <p>
          Set the variables <code>WRITER_NAME</code> and <code>WRITER_TOKEN</code> to a credential with the role writer.{' '}
          <code>flamectl token</code> creates one.
        </p>
      )}
      <Segments label="Client" value={chosen} options={all.map(({ name }) => [name, name])} onPick={choose} />
      {all
        .filter(({ name }) => name === chosen)
        .map(({ title, text }) => (
          <section key={title}>
            <h3>
              {title} <CopyButton text={text} />
            </h3>
            <pre>{text}</pre>
            {text.includes('APP_VERSION') && (
              <p class="quiet">
                Set these variables where the service runs. The version marks deploys, the pod tells instances apart,
                and the repository and the commit link lines to their source.
              </p>
            )}
          </section>
        ))}
      <p class="quiet">If the roles of a cluster have separate addresses, use that of the distributors.</p>
    </>
  );
}
