/** A real server with its own directories and ports, filled with profiles whose sums are known and with recordings. */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';
import { Client } from '../web/api/client';
import { loadDemo } from '../web/demo/push';

export const ROOT = resolve(import.meta.dirname, '../../..');
const START_TRIES = 4800;

/** The folder of the server and of flamectl. */
export const PROGRAMS = join(process.env.CARGO_TARGET_DIR ?? join(ROOT, 'target'), 'debug');

/** Of real JVMs, by async-profiler. */
export const RECORDINGS = join(ROOT, 'crates/profiles/formats/tests/fixtures/jfr');

export const CPU = 'process_cpu:cpu:nanoseconds:cpu:nanoseconds';

/** A test that fails may not come to stop its server. */
export const running = new Set<ChildProcess>();
process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

export interface Server {
  url: string;
  /** Unix milliseconds. */
  readyAt: number;
  /** What the server has written to its log. */
  log(): string;
  stop(): Promise<void>;
}

/** `configuration` is the content of a configuration file. The clock of the server is `aheadMs` ahead. */
export async function start(flags: readonly string[], configuration = '', aheadMs = 0): Promise<Server> {
  const binary = join(PROGRAMS, 'flamestore');
  if (!existsSync(binary)) throw new Error(`${binary} is missing: run cargo xtask ui-test, which builds it`);
  const dir = mkdtempSync(join(tmpdir(), 'flamestore-ui-'));
  writeFileSync(join(dir, 'config.yaml'), configuration);
  const child = spawn(
    binary,
    [
      `-config.file=${dir}/config.yaml`,
      '-server.http-listen-address=127.0.0.1',
      '-server.http-listen-port=0',
      '-server.grpc-listen-address=127.0.0.1',
      '-server.grpc-listen-port=0',
      // A busy machine reaches the default of 5 s.
      '-distributor.push.timeout=1m',
      '-storage.backend=filesystem',
      `-storage.filesystem.dir=${dir}/bucket`,
      `-pyroscopedb.data-path=${dir}/local`,
      ...flags,
    ],
    { stdio: ['ignore', 'pipe', 'pipe'], env: { ...process.env, FLAMESTORE_TEST_CLOCK_OFFSET_MS: String(aheadMs) } },
  );
  running.add(child);
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (log += data));
  const stop = async () => {
    await ended(child);
    running.delete(child);
    rmSync(dir, { recursive: true, force: true });
  };
  for (let tries = 0; tries < START_TRIES; tries += 1) {
    const address = /msg="?listening.* http="?([\d.]+:\d+)/.exec(log)?.[1];
    // Tests read the lines of the start, which are all in the log before this one.
    if (address && log.includes('msg="ready"')) {
      const url = `http://${address}/`;
      const ready = await fetch(`${url}ready`).catch(() => undefined);
      if (ready?.ok) return { url, readyAt: Date.now(), stop, log: () => log };
    }
    if (child.exitCode !== null) throw new Error(`the server ended instead of starting:\n${log}`);
    await pause(50);
  }
  await stop();
  throw new Error(`the server is not ready:\n${log}`);
}

/** Keeps a port from other programs, until the one that cannot choose its own starts. */
export async function reservePort() {
  const probe = createServer();
  await new Promise<void>((done) => probe.listen(0, '127.0.0.1', done));
  return { port: (probe.address() as AddressInfo).port, release: () => new Promise((done) => probe.close(done)) };
}

export function ended(child: ChildProcess): Promise<void> {
  return new Promise((done) => {
    if (child.exitCode !== null || child.signalCode !== null) return done();
    child.once('exit', () => done());
    child.kill('SIGKILL');
  });
}

/** Runs a command that a page offers, with flamectl in the path, and returns its output. */
export async function shell(command: string, variables: Record<string, string>, cwd?: string): Promise<string> {
  const env = { PATH: `${PROGRAMS}:${process.env.PATH}`, ...variables };
  return (await promisify(execFile)('sh', ['-c', command], { env, cwd })).stdout;
}

export async function push(
  url: string,
  parameters: Record<string, string>,
  body: string | Uint8Array<ArrayBuffer>,
  headers: Record<string, string> = {},
) {
  // Text without a rate would get a mark.
  const query = new URLSearchParams({ ...(typeof body === 'string' && { sampleRate: '100' }), ...parameters });
  const answer = await fetch(`${url}ingest?${query}`, { method: 'POST', body, headers });
  if (!answer.ok) throw new Error(`pushing ${parameters.name}: ${answer.status} ${await answer.text()}`);
}

const DAY = 24 * 3600;

/** Stacks with their samples; one sample stands for 10 ms. `pricing` is what grew since yesterday. */
export function stacks(pricing: number): string {
  const serve = 'main.main;net/http.(*conn).serve;shop/checkout.(*Handler).ServeHTTP';
  return [
    `${serve};shop/cart.Load;encoding/json.Unmarshal 40`,
    `${serve};shop/cart.Load;database/sql.(*DB).QueryContext 25`,
    `${serve};shop/price.Total;shop/price.applyDiscounts ${pricing}`,
    `${serve};shop/mail.Confirm 15`,
    'runtime.gcBgMarkWorker;runtime.gcDrain 20',
  ].join('\n');
}

/** Profiles of the last hour and of the same hour yesterday. The server must take profiles of any age. */
export async function fill(url: string, headers: Record<string, string> = {}) {
  const now = Math.floor(Date.now() / 1000);
  const uploads: { parameters: Record<string, string>; body: string | Uint8Array<ArrayBuffer> }[] = [];
  for (let minute = 2; minute < 52; minute += 0.5) {
    for (const [ago, version, pricing] of [
      [0, minute < 20 ? '2.4.0' : '2.3.1', minute < 20 ? 130 : 90],
      [DAY, '2.3.0', 20],
    ] as const) {
      const from = now - ago - minute * 60;
      const whole = minute % 2 === 0;
      const times = { format: 'folded', from: String(from), until: String(from + 10) };
      const labels = `{version=${version},region=${minute % 1 ? 'eu-west' : 'us-east'}}`;
      uploads.push({ parameters: { ...times, name: `checkout.cpu${labels}` }, body: stacks(pricing) });
      if (whole)
        uploads.push({
          parameters: { ...times, name: `checkout.alloc_space${labels}` },
          body: 'main.main;shop/cart.Load 4194304\nmain.main;bytes.grow 1048576',
        });
      if (minute % 10 === 0)
        uploads.push({
          parameters: { ...times, name: 'search.cpu{region=eu-west}' },
          body: 'main;search::query;search::score 30\nmain;serde_json::to_string 8',
        });
    }
  }
  for (const file of ['async-profiler-4.5', 'async-profiler-3.0-live']) {
    const recording = new Uint8Array(gunzipSync(readFileSync(join(RECORDINGS, `${file}.jfr.gz`))));
    uploads.push({
      parameters: { format: 'jfr', name: 'jvm', from: String(now - 600), until: String(now - 590) },
      body: recording,
    });
  }
  let next = 0;
  const worker = async () => {
    for (let one = uploads[next++]; one; one = uploads[next++]) await push(url, one.parameters, one.body, headers);
  };
  await Promise.all([worker(), worker(), worker(), worker()]);
}

/** Sends the demo, and returns its end. That is a whole hour, so that each run has the same steps. */
export async function fillWithDemo(url: string): Promise<number> {
  const now = new Date().setUTCMinutes(0, 0, 0);
  const read = async (file: URL) => new Blob([new Uint8Array(await readFile(file))]);
  await loadDemo({ client: new Client(url, () => ({})), now, mayRemove: false, pause, read });
  return now;
}
