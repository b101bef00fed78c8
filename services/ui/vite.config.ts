import { defineConfig } from 'vitest/config';

// Relative addresses: the server puts the base path into index.html.
export default defineConfig({
  root: 'web',
  cacheDir: '../node_modules/.vite',
  base: './',
  publicDir: 'public',
  build: {
    outDir: '../dist',
    emptyOutDir: true,
    target: 'es2022',
    modulePreload: { polyfill: false },
    assetsInlineLimit: 0,
  },
  server: {
    // The snippets come from the manual.
    fs: { allow: ['..', '../../../docs/using'] },
    proxy: Object.fromEntries(
      [
        '/querier.v1',
        '/adhocprofiles.v1',
        '/api/v1/',
        '/pyroscope/',
        '/ingest',
        '/config',
        '/ready',
        '/metrics',
        '/ring',
        '/distributor/',
        '/store-gateway/',
        '/compactor/',
        '/memberlist',
      ].map((path) => [path, process.env.FLAMESTORE_URL ?? 'http://localhost:4040']),
    ),
  },
  // A busy machine takes ten times as long as an idle one.
  test: { include: ['**/*.test.ts'], testTimeout: 120_000 },
});
