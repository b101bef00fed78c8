/** Takes the snippets that send profiles from the manual, whose code the tests of the SDKs run. */

import manual from '../../../docs/using/send-profiles.md?raw';
import { quoted } from './shell';

export interface Snippet {
  /** The paragraph above the code, with names between backticks. */
  instruction: string;
  code: string;
}

interface Destination {
  url: string;
  tenant: string;
  login: boolean;
}

interface Section {
  heading: string;
  tenant(id: string): string;
  /** The setting for a credential, unless the code of the manual reads one. */
  credential?: string;
}

const SECTIONS = {
  Go: { heading: 'Go', tenant: (id) => `\tTenantID:        ${JSON.stringify(id)},` },
  Java: { heading: 'Java', tenant: (id) => `PYROSCOPE_TENANT_ID=${quoted(id)} \\` },
  Python: { heading: 'Python', tenant: (id) => `    tenant_id=${JSON.stringify(id)},` },
  'Node.js': { heading: 'Node.js', tenant: (id) => `  tenantID: ${JSON.stringify(id)},` },
  Rust: { heading: 'Rust', tenant: (id) => `    .tenant_id(${JSON.stringify(id)}.to_string())` },
  Alloy: {
    heading: 'eBPF with Alloy',
    tenant: (id) => `    headers = {"X-Scope-OrgID" = ${JSON.stringify(id)}}`,
    credential: '    bearer_token = sys.env("PYROSCOPE_AUTH_TOKEN")',
  },
} satisfies Record<string, Section>;

export type Profiler = keyof typeof SECTIONS;

/** Returns the first code block of a profiler's section. The tenant and the credential follow the address. */
export function snippet(profiler: Profiler, { url, tenant, login }: Destination): Snippet {
  const section: Section = SECTIONS[profiler];
  const below = manual.split(`\n## ${section.heading}\n`)[1] ?? '';
  const [instruction, code] = below.split(/\n```.*\n/);
  if (!instruction || !code) throw new Error(`The manual has no code below "${section.heading}".`);
  const settings = [tenant && section.tenant(tenant), login && section.credential].filter(Boolean);
  return {
    instruction: instruction.trim(),
    code: code.replace(/http:\/\/localhost:4040(.*)/, (_, rest: string) => [url + rest, ...settings].join('\n')),
  };
}
