/** The benchmark of the flame graph, which is not part of the server. */

import { join } from 'node:path';
import { test as base, expect } from '@playwright/test';
import { build, preview } from 'vite';
import { watch } from './fixtures';

const test = base.extend<{ url: string }>({
  url: async ({ browserName: _ }, use, testInfo) => {
    const config = {
      configFile: join(import.meta.dirname, '../bench/vite.config.ts'),
      logLevel: 'warn',
      build: { outDir: testInfo.outputPath('dist'), emptyOutDir: true },
      preview: { port: 0 },
    } as const;
    await build(config);
    const server = await preview(config);
    await use(server.resolvedUrls?.local[0] ?? '');
    await server.close();
  },
});

test('the flame graph draws 100,000 frames', async ({ page, context, url }) => {
  const problems = watch(context, url);
  await page.goto(url);
  const table = page.locator('[data-result]');
  await expect(table).toBeVisible({ timeout: 240_000 });
  const result = JSON.parse((await table.getAttribute('data-result')) ?? '{}');
  expect(result.nodes).toBeGreaterThan(90_000);
  expect(problems).toEqual([]);
  console.log(JSON.stringify(result));
});
