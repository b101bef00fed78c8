/** A server with a credentials file: login, logout, and what each role is offered. */

import { createHash, randomUUID } from 'node:crypto';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test as base, expect, type Page } from '@playwright/test';
import { expectReadable } from './appearance';
import { loaded, watch } from './fixtures';
import { CPU, push, type Server, shell, start } from './server';

const CREDENTIALS = {
  ann: 'roles: [reader], tenants: [shop, bank]',
  bob: 'roles: [editor], tenants: [bank]',
  leaver: 'roles: [reader], tenants: [shop]',
  agent: 'roles: [writer], tenants: [shop]',
  builder: 'roles: [uploader], tenants: [shop]',
  root: 'roles: [admin], all_tenants: true',
};
type Name = keyof typeof CREDENTIALS;

const RUN = randomUUID();
const tokenOf = (name: Name) => `${name}-${RUN}`;
const explore = (tenant: string) =>
  `explore?${new URLSearchParams({ query: `${CPU}{service_name="${tenant}-api"}`, from: 'now-3h', tenant })}`;

function writeCredentials(file: string, without?: Name) {
  const entries = (Object.keys(CREDENTIALS) as Name[])
    .filter((name) => name !== without)
    .map((name) => {
      const sha256 = createHash('sha256').update(tokenOf(name)).digest('hex');
      return `  - { name: ${name}, ${CREDENTIALS[name]}, secrets: [{ sha256: "${sha256}" }] }`;
    });
  const anonymous = 'anonymous: { roles: [reader], tenants: [public] }';
  writeFileSync(`${file}.new`, ['credentials:', ...entries, anonymous].join('\n'));
  renameSync(`${file}.new`, file);
}

/** Each of the tenants `shop`, `bank` and `public` has one service. */
const test = base.extend<{ sound: undefined }, { server: Server & { file: string } }>({
  server: [
    async ({ browserName: _ }, use, { project }) => {
      mkdirSync(project.outputDir, { recursive: true });
      const file = join(project.outputDir, 'credentials.yaml');
      writeCredentials(file);
      const server = await start([`-auth.file=${file}`, '-auth.multitenancy-enabled'], 'auth: { reload_period: 1s }');
      const from = Math.floor(Date.now() / 1000) - 120;
      for (const tenant of ['shop', 'bank', 'public']) {
        const profile = { name: `${tenant}-api.cpu`, format: 'folded', from: `${from}`, until: `${from + 10}` };
        const headers = { Authorization: `Bearer ${tokenOf('root')}`, 'X-Scope-OrgID': tenant };
        await push(server.url, profile, `main;${tenant}_work 30`, headers);
      }
      await use({ ...server, file });
      await server.stop();
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  baseURL: async ({ server }, use) => use(server.url),
  // No 403 is allowed: the UI asks for nothing that the credential lacks.
  sound: [
    async ({ context, server }, use) => {
      const problems = watch(context, server.url, [401]);
      await use(undefined);
      expect(problems).toEqual([]);
    },
    { auto: true },
  ],
});
test.use({ permissions: ['clipboard-read', 'clipboard-write'] });

/** Uses only the keyboard. */
async function submit(page: Page, name: string, secret: string) {
  await expect(page.getByLabel('Name')).toBeFocused();
  await page.keyboard.insertText(name);
  await page.keyboard.press('Tab');
  await page.keyboard.insertText(secret);
  await page.keyboard.press('Enter');
}

async function logIn(page: Page, name: Name, typed: string = name) {
  await submit(page, typed, tokenOf(name));
  await expect(page.getByRole('button', { name: `Account: ${name}` })).toBeVisible();
}

const stored = (page: Page) => page.evaluate(() => JSON.stringify([localStorage, sessionStorage, document.cookie]));

test('a link leads through the login to its view, whose downloads and commands work', async ({ page, server }) => {
  await page.goto(explore('shop'));
  await submit(page, 'ann', 'wrong');
  await expectReadable(page, 'login', () =>
    expect(page.getByRole('alert')).toContainText('The name or the password is wrong'),
  );
  // The wrong password is selected, so typing replaces it.
  await page.keyboard.insertText(tokenOf('ann'));
  await page.keyboard.press('Enter');
  await expect(page.locator('[data-total]')).toBeVisible();
  expect(page.url()).toBe(server.url + explore('shop'));
  expect(await stored(page)).not.toMatch(new RegExp(`${RUN}|flamestore_session`));

  await page.getByRole('button', { name: 'Export' }).click();
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: /^pprof/ }).click();
  expect((await download).suggestedFilename()).toMatch(/\.pb\.gz$/);
  await page.getByRole('button', { name: 'Copy as curl' }).click();
  await expect(page.getByText('Copied. Set FLAMESTORE_SECRET')).toBeVisible();
  const command = await page.evaluate(() => navigator.clipboard.readText());
  expect(command).not.toContain(RUN);
  expect(await shell(command, { FLAMESTORE_SECRET: tokenOf('ann') })).toContain('shop_work');
});

test('a logout reaches every tab and leaves nothing of the user', async ({ page, context }) => {
  await page.goto('?tenant=shop');
  await logIn(page, 'ann', '');
  await page.getByRole('button', { name: 'Tenant: shop' }).click();
  await expect(page.getByRole('listbox').getByRole('option')).toHaveText(['bank', 'shop', 'All together']);
  await page.getByRole('option', { name: 'bank' }).click();
  await expect(page.locator('.service')).toHaveText([/bank-api/]);
  expect(await stored(page)).toMatch(/ann.*bank/);
  const other = await context.newPage();
  await other.goto(explore('bank'));
  await expect(other.locator('[data-total]')).toBeVisible();

  const copied = await context.cookies();
  await page.getByRole('button', { name: 'Account: ann' }).click();
  await page.getByRole('button', { name: 'Log out' }).click();
  await expect(page.locator('.service')).toHaveText([/public-api/]);
  await expect(other.getByRole('heading', { name: 'Log in' })).toBeVisible();
  expect(await stored(page)).not.toMatch(/ann|bank|shop/);
  expect(await context.cookies()).toEqual([]);
  const withCopy = { Cookie: copied.map(({ name, value }) => `${name}=${value}`).join('; '), 'X-Scope-OrgID': 'bank' };
  expect((await page.request.get('api/v1/regressions/current', { headers: withCopy })).status()).toBe(401);
  await page.getByRole('button', { name: 'Log in' }).click();
  await page.getByRole('button', { name: 'Continue without login' }).click();
  await expect(page.locator('.service')).toHaveText([/public-api/]);
});

test('an ended session leads to the login and back to the view, also for another user', async ({ page, server }) => {
  await page.goto(explore('shop'));
  await logIn(page, 'leaver');
  await expect(page.locator('[data-total]')).toBeVisible();
  await loaded(page);
  // Any request would find that the session has ended, and take the button away before the click.
  let release = () => {};
  const clicked = new Promise<void>((resolve) => {
    release = resolve;
  });
  await page.route('**/*', (route) => clicked.then(() => route.fallback()));
  writeCredentials(server.file, 'leaver');
  await expect.poll(async () => (await (await page.request.get('api/v1/session')).json()).name).toBeNull();
  await page.getByRole('button', { name: /^Refresh/ }).click();
  release();
  await expect(page.getByRole('form', { name: 'Log in' }).getByRole('status')).toContainText('Your session has ended');
  await logIn(page, 'ann');
  await expect(page.locator('[data-total]')).toBeVisible();
  expect(page.url()).toBe(server.url + explore('shop'));
  expect(await stored(page)).not.toContain('leaver');
});

test('readers and editors are offered their tenants and actions only', async ({ page, context }) => {
  await page.goto('adhoc?tenant=shop');
  await logIn(page, 'bob');
  await expect(page.getByText('bob may not read the tenant shop')).toBeVisible();
  await page.goto('adhoc');
  await expect(page).toHaveURL(/tenant=bank/);
  const file = { name: 'one.txt', mimeType: 'text/plain', buffer: Buffer.from('main;work 3\n') };
  await page.getByLabel('Profiles to upload').setInputFiles(file);
  await page.getByRole('link', { name: 'All files' }).click();
  await expect(page.getByRole('button', { name: 'Delete one.txt' })).toBeVisible();

  await context.clearCookies();
  await page.reload();
  await logIn(page, 'ann');
  await expect(page.getByRole('link', { name: 'one.txt' })).toBeVisible();
  await expect(page.getByRole('button', { name: 'Delete one.txt' })).toHaveCount(0);
  await expect(page.getByLabel('Profiles to upload')).toHaveCount(0);
  await page.getByRole('button', { name: 'Menu' }).click();
  await page.getByRole('link', { name: 'Status' }).click();
  await expect(page.locator('.status h2')).toHaveText([
    'Server',
    'Stored blocks of bank',
    'Retention',
    'Limits of bank',
  ]);
  await expect(page.getByText('Version', { exact: true })).toBeVisible();
  await expect(page.locator('.links a')).toHaveText(['ready', 'build']);
});

test('an admin types a tenant, and its first-run snippet works with a credential', async ({ page }) => {
  await page.goto('status?tenant=shop');
  await logIn(page, 'root');
  await expect(page.getByRole('region', { name: 'Members' }).locator('tbody tr')).toHaveCount(1);
  await expect(page.locator('.links a')).toHaveText(['ready', 'metrics', 'config', 'build']);
  // A link carries only the cookie.
  for (const link of await page.locator('.links a').all())
    await expect(await page.request.get(String(await link.getAttribute('href')))).toBeOK();
  await page.goto('');
  await page
    .getByRole('main')
    .getByRole('button', { name: /^Tenant/ })
    .click();
  await page.getByRole('combobox', { name: 'Tenant' }).fill("it's");
  await page.keyboard.press('Enter');
  await expect(page.getByRole('button', { name: 'Load demo data' })).toBeVisible();
  for (const name of ['Go', 'Java', 'Python', 'Node.js', 'Rust']) {
    await page.getByRole('button', { name, exact: true }).click();
    await expect(page.locator('pre')).toHaveText(
      /tenant_?id\W+it\W+s.*version.*pod.*service_repository.*service_git_ref/is,
    );
    await expect(page.getByText('of a credential with the role writer')).toContainText('PYROSCOPE_');
  }
  await page.getByRole('button', { name: 'curl' }).click();
  await shell(await page.locator('pre').first().innerText(), { WRITER_NAME: 'root', WRITER_TOKEN: tokenOf('root') });
  // The page waits for the profile: 35 samples of 10 ms.
  await expect(page.locator('[data-total]')).toHaveText('350 ms CPU time in a run of 10 s');
  await expect(page.getByRole('button', { name: 'Service: demo' })).toBeVisible();
});

test('Status counts the pushes that were refused for their credentials', async ({ page, server }) => {
  const reader = { Authorization: `Bearer ${tokenOf('ann')}` };
  for (const headers of [{}, {}, {}, reader]) {
    const refused = push(server.url, { name: 'lost.cpu' }, 'main 1', { ...headers, 'X-Scope-OrgID': 'shop' });
    await expect(refused).rejects.toThrow(/ 40[13] /);
  }
  await page.goto('status?tenant=shop');
  await logIn(page, 'root');
  await expect(page.getByRole('region', { name: /^Refused credentials/ }).locator('tbody tr')).toHaveText([
    'no credential missing3',
    'a credential without the role writer missing_role1',
  ]);
  const rows = page.getByRole('region', { name: 'Refused or dropped profiles' }).locator('tbody tr');
  await expect(rows.filter({ hasText: 'no-credential' })).toHaveText(/^lostunknown3.*send a valid token/);
});

test('a token with a blank from the clipboard is accepted, with or without its name', async ({ page, context }) => {
  for (const name of ['ann', '']) {
    await context.clearCookies();
    await page.goto(explore('shop'));
    await submit(page, name, `${tokenOf('ann')} `);
    await expect(page.getByRole('button', { name: 'Account: ann' })).toBeVisible();
  }
});

test('a writer is told that it cannot read', async ({ page }) => {
  await page.goto(explore('shop'));
  await logIn(page, 'agent');
  await expect(page.getByText('agent may send profiles, but not read them')).toBeVisible();
  await expect(page.getByRole('navigation')).toHaveCount(0);
});

test('an uploader is offered only the upload command', async ({ page, server }) => {
  await page.goto(explore('shop'));
  await logIn(page, 'builder');
  await expect(page.getByText('builder may upload debug information, but not read profiles')).toBeVisible();
  const command = `flamectl --url '${server.url.slice(0, -1)}' --tenant 'shop' debuginfo upload './BINARY'`;
  await expect(page.locator('pre')).toHaveText([command]);
});

test('the link of flamectl leads through the login and a confirmation to a code', async ({ page, request }) => {
  const verifier = randomUUID();
  await page.goto(`?flamectl=${createHash('sha256').update(verifier).digest('hex')}`);
  await logIn(page, 'ann');
  await expect(page.getByText(/all your tenants: (bank, shop|shop, bank)\./)).toBeVisible();
  await page.getByRole('button', { name: 'Confirm' }).click();
  const code = await page.getByRole('textbox', { name: 'Code' }).inputValue();
  const issued = await request.post('api/v1/login/token', { data: { code, verifier } });
  expect(await issued.json()).toMatchObject({ name: 'ann' });

  const body = `<link rel="icon" href="icon.svg"><iframe src="${page.url()}"></iframe>`;
  await page.route('**/framing', (route) => route.fulfill({ contentType: 'text/html', body }));
  await page.goto('framing');
  await expect(page.frameLocator('iframe').getByText('Open this link in a tab of its own')).toBeVisible();
});

test('the link of flamectl offers no confirmation if a proxy has logged the person in', async ({ page }) => {
  await page.setExtraHTTPHeaders({ Authorization: `Bearer ${tokenOf('ann')}` });
  await page.goto(`?flamectl=${'0'.repeat(64)}`);
  await expect(page.getByText('Give flamectl a token instead')).toBeVisible();
  await expect(page.getByRole('button', { name: 'Confirm' })).toHaveCount(0);
});
