/** A real Gitea, as an identity provider and as the host of a private repository. */

import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@playwright/test';
import { ended, ROOT, reservePort, running } from './server';

export interface Gitea {
  /** Without a slash at its end. */
  url: string;
  tokenFile: string;
  post(path: string, body: object): Promise<Record<string, unknown>>;
  stop(): Promise<void>;
}

export async function startGitea(): Promise<Gitea> {
  const dir = mkdtempSync(join(tmpdir(), 'flamestore-gitea-'));
  // Gitea must know its port before it listens, because that is part of its name as an issuer.
  const { port, release } = await reservePort();
  await release();
  const child = spawn(join(ROOT, 'tests/harness/gitea.sh'), [dir, String(port)], { stdio: ['ignore', 'pipe', 'pipe'] });
  running.add(child);
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (log += data));
  const url = `http://127.0.0.1:${port}`;
  const answers = () =>
    fetch(`${url}/api/healthz`).then(
      ({ ok }) => ok,
      () => false,
    );
  const hasEnded = () => child.exitCode !== null || child.signalCode !== null;
  const listens = () => log.includes(`Starting new Web server: tcp:127.0.0.1:${port}`);
  await expect.poll(async () => hasEnded() || (listens() && (await answers())), { intervals: [100] }).toBe(true);
  if (hasEnded()) throw new Error(`Gitea has ended:\n${log}`);
  const tokenFile = join(dir, 'token');
  const headers = {
    Authorization: `Bearer ${readFileSync(tokenFile, 'utf8').trim()}`,
    'Content-Type': 'application/json',
  };
  return {
    url,
    tokenFile,
    async post(path, body) {
      const answer = await fetch(`${url}/api/v1/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
      if (!answer.ok) throw new Error(`${path}: ${answer.status} ${await answer.text()}`);
      return answer.json();
    },
    async stop() {
      await ended(child);
      running.delete(child);
      rmSync(dir, { recursive: true, force: true });
    },
  };
}
