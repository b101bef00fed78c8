import { existsSync } from 'node:fs';
import { defineConfig } from '@playwright/test';

/** The whole browser builds a window for each test, even if it is headless, and needs twice the CPU time. */
const HEADLESS_SHELL = '/usr/bin/chromium-headless-shell';

/** The gate runs the tests of the main pages. */
const SHORT = '{access,compare,explore,flame,local,one-answer,regressions,services}.spec.ts';

export default defineConfig({
  testDir: 'tests',
  projects: [
    { name: 'short', testMatch: SHORT },
    { name: 'long', testMatch: '*.spec.ts', testIgnore: SHORT },
  ],
  // The test, the browser and the server mostly wait for each other. Each worker has servers of its own.
  workers: 2,
  forbidOnly: Boolean(process.env.CI),
  // A busy machine takes ten times as long as an idle one.
  timeout: 300_000,
  expect: { timeout: 60_000 },
  reporter: process.env.CI ? [['list']] : [['line']],
  use: {
    browserName: 'chromium',
    viewport: { width: 1440, height: 900 },
    locale: 'en-GB',
    timezoneId: 'UTC',
    contextOptions: { reducedMotion: 'reduce' },
    launchOptions: {
      executablePath: process.env.CHROMIUM ?? (existsSync(HEADLESS_SHELL) ? HEADLESS_SHELL : '/usr/bin/chromium'),
      args: ['--disable-gpu', '--disable-dev-shm-usage'],
    },
  },
});
