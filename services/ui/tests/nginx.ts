/** A real nginx that serves a server below a path, which it removes. */

import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from '@playwright/test';
import { ended, running } from './server';

const TEMPORARY = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];

/** It is one process, so that it ends with one signal. All but its files, its port and its location are defaults. */
const configuration = (dir: string, front: URL, upstream: string) => `
daemon off;
master_process off;
pid ${dir}/pid;
error_log stderr;
events {}
http {
  access_log off;
  ${TEMPORARY.map((name) => `${name}_temp_path ${dir}/${name};`).join(' ')}
  server {
    listen 127.0.0.1:${front.port};
    location ${front.pathname} {
      proxy_pass ${upstream};
      proxy_set_header Host $http_host;
      proxy_set_header X-Forwarded-Proto $scheme;
    }
  }
}
`;

/** Both addresses end with a slash. Returns the function that stops it. */
export async function startNginx(url: string, upstream: string): Promise<() => Promise<void>> {
  const dir = mkdtempSync(join(tmpdir(), 'flamestore-nginx-'));
  const file = join(dir, 'nginx.conf');
  writeFileSync(file, configuration(dir, new URL(url), upstream));
  const child = spawn('nginx', ['-c', file], { stdio: ['ignore', 'ignore', 'pipe'] });
  running.add(child);
  let log = '';
  child.stderr.on('data', (data) => (log += data));
  // It writes its id once it has the port.
  const hasPort = () => existsSync(join(dir, 'pid'));
  await expect.poll(() => child.exitCode !== null || hasPort(), { intervals: [50] }).toBe(true);
  if (child.exitCode !== null) throw new Error(`nginx has ended:\n${log}`);
  return async () => {
    await ended(child);
    running.delete(child);
    rmSync(dir, { recursive: true });
  };
}
