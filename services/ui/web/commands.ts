/** Commands for a shell that ask what a page asks. They name the tenant, and read secrets from the environment. */

import { type Selection, selectMerge } from './api/querier';
import { option, quoted } from './shell';
import { identity, tenant } from './state/session';

export const server = () => new URL('./', document.baseURI).href.replace(/\/$/, '');

/** The options of curl for the credential, and the variables that the user must set for curl and for flamectl. */
export function credential(): { options: string; curl: string; flamectl: string } | undefined {
  const { method, name } = identity.value;
  if (!method) return undefined;
  if (method === 'certificate') {
    const variables = 'FLAMESTORE_TLS_CERT and FLAMESTORE_TLS_KEY';
    return {
      options: '--cert "$FLAMESTORE_TLS_CERT" --key "$FLAMESTORE_TLS_KEY"',
      curl: variables,
      flamectl: variables,
    };
  }
  const flamectl = 'FLAMESTORE_TOKEN, or FLAMESTORE_BASIC_AUTH to name:password';
  // Basic takes the password and the token of a credential. A header comes from a proxy, and usually has a JWT.
  return method === 'session'
    ? {
        options: `-u ${quoted(name)}:"$FLAMESTORE_SECRET"`,
        curl: 'FLAMESTORE_SECRET to your password or token',
        flamectl,
      }
    : { options: '-H "Authorization: Bearer $FLAMESTORE_TOKEN"', curl: 'FLAMESTORE_TOKEN', flamectl };
}

function call(method: string, body: object): string {
  const login = credential();
  return [
    `curl -s ${quoted(`${server()}/querier.v1.QuerierService/${method}`)}`,
    ...(login ? [login.options] : []),
    ...(tenant.value ? [`-H ${quoted(`X-Scope-OrgID: ${tenant.value}`)}`] : []),
    "-H 'Content-Type: application/json'",
    `-d ${quoted(JSON.stringify(body))}`,
  ].join(' ');
}

/** With a baseline, the command compares. */
export function curl(selection: Selection, baseline?: Selection): string {
  if (!baseline) return call('SelectMergeStacktraces', selectMerge(selection));
  return call('Diff', { left: selectMerge(baseline), right: selectMerge(selection) });
}

function flamectlFor(tenantId: string): string {
  return `flamectl --url ${quoted(server())}${tenantId && ` ${option('--tenant', tenantId)}`}`;
}

export const recordCommand = () => `${flamectlFor(tenant.value)} record --service my-app -- python3 app.py`;

export function flamectl(selection: Selection, baseline?: Selection): string {
  const { type, selector, range } = selection;
  const asked = baseline
    ? [
        `diff ${quoted(baseline.selector)} ${quoted(selector)} ${option('--type', type)}`,
        `--left-from ${baseline.range.start} --left-until ${baseline.range.end}`,
        `--right-from ${range.start} --right-until ${range.end}`,
      ]
    : [`query ${quoted(selector)} ${option('--type', type)} --from ${range.start} --until ${range.end}`];
  return [flamectlFor(tenant.value), ...asked].join(' ');
}

/** The name of a binary comes from profiles. It must not become an option, a path, or input for the terminal. */
export function uploadDebuginfo(binary: string, tenantId: string): string {
  const file = binary.split(/[/\\]/).at(-1)?.replace(/\p{C}/gu, '?').replace(/^\.*$/, '');
  return `${flamectlFor(tenantId)} debuginfo upload ${quoted(`./${file || 'BINARY'}`)}`;
}
