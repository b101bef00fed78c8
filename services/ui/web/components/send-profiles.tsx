import { quoted, server } from '../commands';
import { identity, may, tenant } from '../state/session';
import { CopyButton } from './frame-actions';

/** Snippets that send profiles to this server and the chosen tenant. They read a credential from the environment. */
function snippets(login: boolean): { title: string; text: string }[] {
  const url = server();
  const id = tenant.value && JSON.stringify(tenant.value);
  const curl = [
    "printf 'main;work 30\\nmain;idle 5\\n' | curl -sS --data-binary @-",
    login && '-u "$WRITER_NAME:$WRITER_TOKEN"',
    id && `-H ${quoted(`X-Scope-OrgID: ${tenant.value}`)}`,
    `"${url}/ingest?name=demo.cpu&format=folded&from=$(($(date +%s) - 10))&until=$(date +%s)"`,
  ];
  const go = [
    `ApplicationName: "my-service", ServerAddress: "${url}"`,
    id && `TenantID: ${id}`,
    login && '\n  BasicAuthUser: os.Getenv("WRITER_NAME"), BasicAuthPassword: os.Getenv("WRITER_TOKEN")',
  ];
  const python = [
    `application_name="my-service", server_address="${url}"`,
    id && `tenant_id=${id}`,
    login && '\n  basic_auth_username=os.environ["WRITER_NAME"], basic_auth_password=os.environ["WRITER_TOKEN"]',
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
    { title: 'Try it with curl', text: join(curl, ' ') },
    {
      title: 'A Go service, with github.com/grafana/pyroscope-go',
      text: `pyroscope.Start(pyroscope.Config{${join(go, ', ')}})`,
    },
    {
      title: 'A Python service, with pyroscope-io',
      text: `import ${login ? 'os, ' : ''}pyroscope\npyroscope.configure(${join(python, ', ')})`,
    },
    { title: 'Everything on a Linux machine, with Grafana Alloy', text: join(alloy, '\n') },
  ];
}

export function SendProfiles() {
  const login = identity.value.method !== '' || !may('writer');
  return (
    <>
      <h2>Send profiles</h2>
      {login && (
        <p>
          Set the variables <code>WRITER_NAME</code> and <code>WRITER_TOKEN</code> to a credential with the role writer.{' '}
          <code>flamectl token</code> creates one.
        </p>
      )}
      {snippets(login).map(({ title, text }) => (
        <section key={title}>
          <h3>
            {title} <CopyButton text={text} />
          </h3>
          <pre>{text}</pre>
        </section>
      ))}
    </>
  );
}
