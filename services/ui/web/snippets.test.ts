import { expect, test } from 'vitest';
import { snippet } from './snippets';

const url = 'https://example.com/profiles';

test.each([
  ['Go', `"${url}",\n\tTenantID:        "shop",\n`],
  ['Java', `=${url} \\\nPYROSCOPE_TENANT_ID='shop' \\\n`],
  ['Python', `"${url}",\n    tenant_id="shop",\n`],
  ['Node.js', `'${url}',\n  tenantID: "shop",\n`],
  ['Rust', 'backend)\n    .tenant_id("shop".to_string())\n    .tags('],
  ['Alloy', `"${url}"\n    headers = {"X-Scope-OrgID" = "shop"}\n    bearer_token = `],
] as const)("the manual's snippet for %s gets the address and the tenant", (profiler, expected) => {
  expect(snippet(profiler, { url, tenant: 'shop', login: true }).code).toContain(expected);

  const plain = snippet(profiler, { url, tenant: '', login: false });
  expect(plain.code).toContain(url);
  expect(plain.code).not.toMatch(/localhost|tenant|OrgID|bearer|```/i);
  // The page cannot show links or further paragraphs.
  expect(plain.instruction).not.toMatch(/\]\(|\n\n/);
});
