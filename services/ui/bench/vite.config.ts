import { defineConfig } from 'vite';

// The benchmark has a build of its own, because the server embeds everything in ../dist.
export default defineConfig({
  root: import.meta.dirname,
  build: { target: 'es2022' },
  preview: { host: '127.0.0.1' },
});
