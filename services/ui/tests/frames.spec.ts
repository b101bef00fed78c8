/** The UI in a frame of another site: `localhost` and `127.0.0.1` are different sites. */

import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test as base, expect } from '@playwright/test';
import { CPU, push, start } from './server';

const TOKEN = randomUUID();

/** The origin of a page that frames the address in its parameter `src`. */
const test = base.extend<{ portal: string }>({
  portal: async ({ browserName: _ }, use) => {
    const server = createServer((request, response) => {
      const src = new URL(request.url ?? '', 'http://localhost').searchParams.get('src') ?? '';
      response.setHeader('Content-Type', 'text/html');
      response.end(
        `<iframe width="1200" height="800" src="${src.replaceAll('&', '&amp;').replaceAll('"', '')}"></iframe>`,
      );
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await use(`http://localhost:${(server.address() as AddressInfo).port}`);
    server.close();
    server.closeAllConnections();
  },
});

const KIOSK = `explore?${new URLSearchParams({ query: `${CPU}{service_name="shop"}`, kiosk: '1' })}`;
const framing = (portal: string, url: string) => `${portal}/?${new URLSearchParams({ src: url + KIOSK })}`;

for (const login of [false, true]) {
  test(`a named site can frame the UI${login ? ', also behind a login' : ', and no other'}`, async ({
    page,
    portal,
  }, info) => {
    const file = info.outputPath('credentials.yaml');
    const sha256 = createHash('sha256').update(TOKEN).digest('hex');
    writeFileSync(
      file,
      `credentials: [{ name: ann, roles: [reader, writer], all_tenants: true, secrets: [{ sha256: "${sha256}" }] }]`,
    );
    const server = await start([`-ui.frame-ancestors=${portal}`, ...(login ? [`-auth.file=${file}`] : [])]);
    const from = Math.floor(Date.now() / 1000) - 120;
    const profile = { name: 'shop.cpu', format: 'folded', from: `${from}`, until: `${from + 10}` };
    await push(server.url, profile, 'main;work 2000', { Authorization: `Bearer ${TOKEN}` });

    await page.goto(framing(portal, server.url));
    const frame = page.frameLocator('iframe');
    if (login) {
      await frame.getByLabel('Name').fill('ann');
      await frame.getByLabel('Password').fill(TOKEN);
      await frame.getByLabel('Password').press('Enter');
    }
    await expect(frame.locator('.mean')).toContainText('2 cores while it ran');
    await page.reload();
    await expect(frame.getByRole('application')).toBeVisible();

    if (!login) {
      const refused = page.waitForEvent('console', (message) => message.text().includes('frame-ancestors'));
      await page.goto(framing(portal.replace('localhost', '127.0.0.1'), server.url));
      await refused;
      await expect(frame.getByRole('application')).toHaveCount(0);
    }
    await server.stop();
  });
}
