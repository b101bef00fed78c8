// Copies the source text of the demo's programs, at the commit of their recordings, so that the line numbers fit.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';

const git = (...words) => execFileSync('git', words, { cwd: new URL('../../..', import.meta.url), encoding: 'utf8' });

/** The path in the profiles, and that in `tests/bench/scorecard`. */
const FILES = {
  'example.com/shop/catalog.go': 'go/catalog.go',
  'example.com/shop/main.go': 'go/main.go',
  'example.com/shop/orders.go': 'go/orders.go',
  'example.com/shop/visits.go': 'go/visits.go',
  '/opt/shop/apps/python/storefront.py': 'python/storefront.py',
};

const commit = git('log', '-1', '--format=%H', '--', 'tests/recordings/scorecard/go-slower-1.jsonl.xz').trim();
const texts = Object.entries(FILES).map(([file, path]) => [
  file,
  git('show', `${commit}:tests/bench/scorecard/${path}`),
]);
const json = JSON.stringify(Object.fromEntries(texts), null, 2);
writeFileSync(new URL('../web/demo/source.json', import.meta.url), `${json}\n`);
