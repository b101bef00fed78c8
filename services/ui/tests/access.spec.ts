/** Servers that are reached in other ways: with a login, with tenants, empty, behind a path. */

import { request as ask, createServer, type Server as HttpServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test, watch } from './fixtures';
import { every, send } from './scenes';
import { CPU, start } from './server';

interface Rules {
  /** The path under which the proxy shows the server. */
  prefix?: string;
  authorization?: string;
}

/** A reverse proxy, as people put in front of the server. */
async function proxy(
  target: string,
  { prefix = '', authorization }: Rules,
): Promise<{ url: string; server: HttpServer }> {
  const server = createServer((incoming, outgoing) => {
    const path = incoming.url ?? '/';
    const api = /v1|ingest/.test(path);
    if (!path.startsWith(prefix)) {
      outgoing.writeHead(404).end();
    } else if (authorization && api && incoming.headers.authorization !== authorization) {
      const challenge = `${authorization.split(' ')[0]} realm="proxy"`;
      outgoing.writeHead(401, { 'Content-Type': 'text/plain', 'WWW-Authenticate': challenge }).end('who are you?');
    } else {
      const forwarded = ask(
        new URL(path.slice(prefix.length) || '/', target),
        { method: incoming.method, headers: incoming.headers },
        (answer) => {
          outgoing.writeHead(answer.statusCode ?? 502, answer.headers);
          answer.pipe(outgoing);
        },
      );
      // The browser aborts requests that it no longer needs.
      forwarded.on('error', () => outgoing.destroy());
      incoming.pipe(forwarded);
    }
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}/`, server };
}

test('the login of a proxy is asked for, and is in no address and no storage', async ({ browser, server }) => {
  const front = await proxy(server.url, { authorization: 'Bearer s3cret' });
  const context = await browser.newContext({ baseURL: front.url });
  const problems = watch(context, front.url, [401]);
  const page = await context.newPage();
  await page.goto('');
  // Earlier versions stored the header.
  await page.evaluate(() => localStorage.setItem('flamestore', '{"theme":"dark","authorization":"Bearer s3cret"}'));
  await page.reload();
  await expect(page.locator('html')).toHaveAttribute('data-theme', 'dark');
  expect(await page.evaluate(() => localStorage.getItem('flamestore'))).toBe('{"theme":"dark"}');
  await page.getByLabel('Log in with').selectOption('bearer');
  await page.getByRole('textbox', { name: 'Token' }).fill('wrong');
  await page.getByRole('button', { name: 'Continue' }).click();
  await expect(page.getByRole('dialog').getByRole('alert')).toContainText('who are you?');
  await page.getByRole('textbox', { name: 'Token' }).fill('s3cret');
  await page.getByRole('button', { name: 'Continue' }).click();
  await expect(page.locator('.service').first()).toBeVisible();
  expect(page.url()).not.toContain('s3cret');
  expect(JSON.stringify(await context.storageState())).not.toContain('s3cret');
  expect(problems).toEqual([]);
  await context.close();
  front.server.close();
});

test('the browser answers the Basic challenge of a proxy', async ({ browser, server }) => {
  const front = await proxy(server.url, { authorization: `Basic ${btoa('ann:s3cret')}` });
  const page = await browser.newPage({ httpCredentials: { username: 'ann', password: 's3cret' } });
  await page.goto(front.url);
  await expect(page.locator('.service').first()).toBeVisible();
  await expect(page.getByRole('dialog')).toHaveCount(0);
  await page.close();
  front.server.close();
});

test('pages work under the path of a reverse proxy', async ({ browser, server }) => {
  const front = await proxy(server.url, { prefix: '/tools/profiles' });
  const context = await browser.newContext({ baseURL: front.url });
  const problems = watch(context, front.url);
  const page = await context.newPage();
  await page.goto(`explore?${new URLSearchParams({ query: `${CPU}{service_name="checkout"}` })}`);
  await expect(page.locator('[data-total]')).toBeVisible();
  await page.getByRole('link', { name: 'Services' }).click();
  await expect(page.locator('.service').first()).toBeVisible();
  expect(new URL(page.url()).pathname).toBe('/tools/profiles/');
  expect(problems).toEqual([]);
  await context.close();
  front.server.close();
});

test('the empty page names the limit that refuses a push, and the one that is too short for the demo', async ({
  browser,
}) => {
  const server = await start(['-validation.reject-older-than=10m']);
  const page = await browser.newPage({ baseURL: server.url });
  const old = every(10, Math.floor(Date.now() / 1000) - 3600, 10, 'late.cpu', 'main 1');
  await expect(send(server, old)).rejects.toThrow('pushing late.cpu');
  await page.goto('');
  await expect(page.getByRole('region', { name: 'Refused profiles' })).toContainText('reject_older_than');
  await page.getByRole('button', { name: 'Load demo data' }).click();
  await expect(page.getByRole('alert')).toContainText(
    'This server rejects profiles older than 10m. The demo needs limits.reject_older_than of 43m or more.',
  );

  // The menu still offers the demo once the server has profiles.
  await send(server, every(10, Math.floor(Date.now() / 1000) - 60, 10, 'own.cpu', 'main 1'));
  await page.goto('');
  await expect(page.locator('.service')).toHaveCount(1);
  await page.getByRole('button', { name: 'Menu' }).click();
  await page.getByRole('link', { name: 'Demo', exact: true }).click();
  await page.getByRole('button', { name: 'Load demo data' }).click();
  await expect(page.getByRole('alert')).toContainText('This server rejects profiles older than 10m.');
  await page.close();
  await server.stop();
});
