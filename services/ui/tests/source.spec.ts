/** A login at a real Gitea, and the source of its private repository beside the costs. The UI is below a path prefix. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test as base, expect, type Page } from '@playwright/test';
import { expectReadable, settled } from './appearance';
import { barriers, WIDE_LIMITS } from './fixtures';
import { type Gitea, startGitea } from './gitea';
import { type Sample, sendGo } from './go-profiles';
import { startNginx } from './nginx';
import { MINUTE, query, times } from './scenes';
import { reservePort, start } from './server';

const SLICE = 2 * MINUTE;
const DEPLOYED = Math.floor(Date.now() / 1000 / SLICE) * SLICE - 30 * MINUTE;
const MARKUP = '// <img src=x onerror="alert(1)"> stays text';
const COMPILE = 'code := regexp.MustCompile(`^[A-Z]{3}-\\d+$`)';

/** `validate` starts at line 41. Version 2 has two more lines at its start, and compiles an expression in line 44. */
function program(version: 1 | 2): string {
  const added = version === 2 ? [`\t${MARKUP}`, `\t${COMPILE}`] : [];
  const lines = [
    'package main',
    ...times(39, (i) => `var limit${i} = ${i}`),
    'func validate(cart *Cart) error {',
    '\tseen := map[string]bool{}',
    ...added,
    '\tfor _, item := range cart.Items {',
    '\t\tseen[item.Code] = item.Count > 0',
    '\t}',
    '\treturn check(seen)',
    '}',
    ...times(30, (i) => `var price${i} = ${i}`),
  ];
  return `${lines.join('\n')}\n`;
}

/** The loop costs more than the new call, so the most expensive line is not that of the finding. */
function samples(version: 1 | 2): Sample[] {
  const serve = 'net/http.(*conn).serve;main.handle:20';
  const compile: Sample = [`${serve};main.validate:44;regexp.MustCompile;regexp.compile`, 0.2 * SLICE];
  const loop: Sample = [`${serve};main.validate:${version === 2 ? 46 : 44}`, 0.3 * SLICE];
  return [[`${serve};encoding/json.Marshal`, 0.7 * SLICE], loop, ...(version === 2 ? [compile] : [])];
}

async function fillRepository(gitea: Gitea) {
  await gitea.post('orgs', { username: 'acme' });
  await gitea.post('orgs/acme/repos', { name: 'shop', private: true, default_branch: 'main' });
  for (const version of [1, 2] as const) {
    const files = [{ operation: 'upload', path: 'main.go', content: btoa(program(version)) }];
    await gitea.post('repos/acme/shop/contents', { branch: 'main', message: `Release ${version}`, files });
    await gitea.post('repos/acme/shop/tags', { tag_name: `v${version}`, target: 'main' });
  }
}

/** Three pods run version 1 for an hour, and then version 2 for half an hour. Another service has an unknown tag. */
async function fillServer(url: string, repository: string) {
  const send = (service: string, version: 1 | 2, gitRef: string, pod: number, from: number) => {
    const labels = `version=${version},pod=p${version}-${pod},service_repository=${repository},service_git_ref=${gitRef}`;
    return sendGo(url, `${service}{${labels}}`, from, SLICE, samples(version));
  };
  const pod = async (number: number) => {
    for (let slice = -30; slice < 15; slice += 1) {
      const version = slice < 0 ? 1 : 2;
      await send('checkout', version, `v${version}`, number, DEPLOYED + slice * SLICE);
    }
  };
  await Promise.all(times(3, pod));
  await send('preview', 1, 'v3', 0, DEPLOYED);
}

/** The tokens of Gitea last an hour, so a login still works on a clock that is this much ahead. */
const SESSION_MINUTES = 30;

interface Site {
  url: string;
  gitea: Gitea;
  /** Starts the server again, with its clock so many minutes ahead. */
  restartAhead(minutes: number): Promise<void>;
}

const test = base.extend<object, { site: Site }>({
  site: [
    async ({ browserName: _ }, use) => {
      const dir = mkdtempSync(join(tmpdir(), 'flamestore-ui-'));
      const data = [`-storage.filesystem.dir=${dir}/bucket`, `-pyroscopedb.data-path=${dir}/local`];
      // Gitea comes first, so that the server cannot take the port that it has chosen.
      const gitea = await startGitea();
      const filling = await start([...data, '-regressions.enabled=false'], WIDE_LIMITS);
      const repository = `${gitea.url}/acme/shop`;
      await Promise.all([fillRepository(gitea), fillServer(filling.url, repository)]);
      await filling.stop();

      const front = await reservePort();
      // With another name than Gitea, the way back is from another site, for which browsers hold back cookies.
      const url = `http://localhost:${front.port}/tools/profiles/`;
      const application = await gitea.post('user/applications/oauth2', {
        name: 'Flamestore',
        redirect_uris: [`${url}api/v1/login/callback`],
        confidential_client: true,
      });
      writeFileSync(join(dir, 'client-secret'), String(application.client_secret));
      const login = {
        name: 'Gitea',
        client_id: application.client_id,
        client_secret_file: 'client-secret',
        session_lifetime: `${SESSION_MINUTES}m`,
      };
      const grants = [{ claim: 'groups', has: 'acme', roles: ['reader'] }];
      writeFileSync(join(dir, 'credentials.yaml'), JSON.stringify({ issuers: [{ issuer: gitea.url, login, grants }] }));
      const flags = [
        ...data,
        `-api.external-url=${url}`,
        '-regressions.evaluation-interval=1s',
        `-auth.file=${dir}/credentials.yaml`,
        `-query-frontend.source-hosts=${JSON.stringify({ [new URL(gitea.url).host]: 'gitea' })}`,
        `-query-frontend.source-repositories=${JSON.stringify([repository])}`,
        `-outbound.credentials-files=${gitea.url}/api ${gitea.tokenFile}`,
      ];
      let server = await start(flags);
      await front.release();
      let stopNginx = await startNginx(url, server.url);
      const restartAhead = async (minutes: number) => {
        await server.stop();
        server = await start(flags, '', minutes * 60_000);
        await stopNginx();
        stopNginx = await startNginx(url, server.url);
      };

      await use({ url, gitea, restartAhead });
      await Promise.all([stopNginx(), server.stop(), gitea.stop()]);
      rmSync(dir, { recursive: true });
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  baseURL: async ({ site }, use) => use(site.url),
});

/** Gitea asks each user once. */
const consents = new Set<string>();

async function logIn(page: Page, user: string) {
  await page.getByRole('button', { name: 'Log in with Gitea' }).click();
  await page.getByLabel('Username or Email Address').fill(user);
  await page.getByLabel('Password', { exact: true }).fill(`${user}-password`);
  await page.getByRole('button', { name: 'Sign In', exact: true }).click();
  if (!consents.has(user)) await page.getByRole('button', { name: 'Authorize Application' }).click();
  consents.add(user);
}

const marked = (page: Page) => page.getByRole('region', { name: 'Source of main.go' }).locator('[aria-current] td');
const lines = (service: string) => `explore?${new URLSearchParams({ query: query(service), fn: 'main.validate' })}`;

test('after a login, a finding leads to its line in a private repository in two clicks', async ({ page, site }) => {
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(error.message));
  await page.goto('');
  await logIn(page, 'owner');
  await expect(page.getByRole('button', { name: 'Account: owner' })).toBeVisible();
  const findings = async () => (await (await page.request.get('api/v1/regressions/current')).json()).regressions;
  await expect.poll(findings, { intervals: [200] }).toHaveLength(1);
  await page.reload();

  await expectReadable(page, 'source', async () => {
    await page.getByRole('link', { name: /^Slower / }).click();
    await expect(marked(page)).toHaveText(['', '40 %', '44', COMPILE]);
    await expect(marked(page).last()).toBeInViewport();
  });
  const opened = page.waitForEvent('popup');
  await marked(page).getByRole('link').click();
  const inGitea = await opened;
  await expect(inGitea).toHaveURL(/\/acme\/shop\/src\/commit\/[0-9a-f]{40}\/main\.go#L44$/);
  await expect(inGitea.locator('.lines-code[rel="L44"]')).toHaveText(COMPILE);

  await expect(page.getByRole('cell', { name: MARKUP })).toBeVisible();
  await page.getByRole('button', { name: 'Show 39 more lines' }).click();
  await expect(page.getByRole('cell', { name: 'package main' })).toBeAttached();
  const commits = await page.getByRole('link', { name: 'Commits from v1 to v2' }).getAttribute('href');
  expect(commits).toBe(`${site.gitea.url}/acme/shop/compare/v1...v2`);
  expect(await (await page.request.get(String(commits))).text()).toContain('Release 2');

  expect(errors).toEqual([]);
});

test('a long link survives the login, each version has its own text, and a logout ends it', async ({ page, site }) => {
  const link = `${lines('checkout')}&hide=${'x'.repeat(3000)}`;
  await page.goto(link);
  await logIn(page, 'owner');
  await expect(marked(page).nth(2)).toHaveText('46');
  expect(page.url()).toBe(site.url + link);
  await page.getByLabel('Build').selectOption({ index: 1 });
  await expect(marked(page).nth(2)).toHaveText('44');
  await expect(marked(page).last()).toHaveText('seen[item.Code] = item.Count > 0');

  await page.goto(lines('preview'));
  await expect(page.getByText(/^No source text: .* has no commit or tag v3/)).toBeVisible();
  await page.getByRole('button', { name: 'Account: owner' }).click();
  await expect(page.getByText(/^The session ends /)).toBeVisible();
  await page.getByRole('button', { name: 'Log out' }).click();
  await expect(page.getByRole('button', { name: 'Log in with Gitea' })).toBeFocused();
  expect((await page.request.get('api/v1/source?file=main.go')).status()).toBe(401);
});

test('a user without a grant is told so, at the link that was asked for', async ({ page, site }) => {
  await page.goto(lines('checkout'));
  await logIn(page, 'guest');
  await expect(page.getByRole('alert')).toContainText('guest has no access to this server, because no grant');
  expect(await barriers(page)).toEqual([]);
  expect(page.url()).toBe(site.url + lines('checkout'));
  const asked = page.waitForRequest(/[?&]prompt=login/);
  await page.getByRole('button', { name: 'Use another account' }).click();
  await asked;
});

test('the link survives an attempt that has expired', async ({ page, site }) => {
  await page.goto(lines('checkout'));
  await page.getByRole('button', { name: 'Log in with Gitea' }).click();
  await expect(page.getByLabel('Username or Email Address')).toBeVisible();
  await page.context().clearCookies({ name: 'flamestore_login' });
  await page.goto('api/v1/login/callback');
  await expect(page.getByRole('alert')).toContainText('no login in progress');
  expect(page.url()).toBe(site.url + lines('checkout'));
});

test('a refresh keeps the text, and a narrow screen shows whole lines, also those beyond the end', async ({ page }) => {
  let requests = 0;
  // With this text, line 46 is beyond the end, as inlined code of Kotlin is.
  await page.route('**/api/v1/source?*', (route) => {
    requests += 1;
    return route.fulfill({ json: { source: { path: 'main.go', text: `${COMPILE}\n`.repeat(44) } } });
  });
  await page.goto(lines('checkout'));
  await logIn(page, 'owner');
  await expect(marked(page).nth(2)).toHaveText('46');
  const refreshed = page.waitForResponse('**/api/v1/lines');
  await page.getByRole('button', { name: /^Refresh/ }).click();
  await refreshed;
  expect(requests).toBe(1);

  await page.setViewportSize({ width: 390, height: 800 });
  const hiddenWidth = () => page.locator('.source-text').evaluate((box) => box.scrollWidth - box.clientWidth);
  await expect.poll(hiddenWidth).toBe(0);
});

// It comes last, because the clock of the server stays ahead.
test('a session outlasts a restart, and at its end leads to the login and back to its view', async ({ page, site }) => {
  const refresh = () => page.getByRole('button', { name: /^Refresh/ }).click();
  await page.goto(lines('checkout'));
  await logIn(page, 'owner');
  await expect(marked(page).nth(2)).toHaveText('46');
  await settled(page);
  await site.restartAhead(SESSION_MINUTES / 2);
  await expect(await page.request.get('api/v1/regressions/current')).toBeOK();

  await site.restartAhead(SESSION_MINUTES + 1);
  await refresh();
  await expect(page.getByRole('form', { name: 'Log in' }).getByRole('status')).toContainText('Your session has ended');
  // The session at the provider has not ended, so it asks nothing.
  await page.getByRole('button', { name: 'Log in with Gitea' }).press('Enter');
  await expect(marked(page).nth(2)).toHaveText('46');
  expect(page.url()).toBe(site.url + lines('checkout'));
});
