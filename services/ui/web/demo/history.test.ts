import { readFileSync } from 'node:fs';
import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { DAY, HOUR, MINUTE } from '../query/time';
import { DEPLOY, SERVICES } from './fleet';
import { history, LONGEST, type Upload } from './history';
import { decode, type Stack } from './recording';

const END = Date.UTC(2026, 0, 31, 14);
const read = (url: URL) => decode(new Blob([new Uint8Array(readFileSync(url))]));
const day = await history({ end: END, length: LONGEST }, 'test', read);

const cpuOf = (name: string) =>
  day.filter(({ service, source }) => service === name && SERVICES.some(({ sources }) => sources[0] === source));
const sum = (stacks: readonly Stack[]) => stacks.reduce((total, { value }) => total + value, 0);

async function stacksOf(uploads: readonly Upload[]): Promise<Stack[]> {
  const profiles = uploads.map((upload) => decode(new Blob([new Uint8Array(gzipSync(upload.pprof()))])));
  return (await Promise.all(profiles)).flatMap(({ stacks }) => stacks);
}

describe('the history of the demo', { timeout: 120_000 }, () => {
  it('has over a thousand functions in each service, and no absolute paths', async () => {
    for (const { name, sources } of SERVICES) {
      const recordings = await Promise.all(sources.map(({ recording }) => read(recording)));
      const functions = new Set(recordings.flatMap(({ stacks }) => stacks.flatMap(({ frames }) => frames)));
      expect(functions.size, name).toBeGreaterThan(1000);
      expect([...functions].filter((one) => /^$|(^|\()\//.test(one))).toEqual([]);
    }
  });

  it('depends on the seed', async () => {
    const last = async (seed: string) => (await history({ end: END, length: HOUR }, seed, read)).at(-1)?.pprof();
    expect(await last('test')).toEqual(day.at(-1)?.pprof());
    expect(await last('other')).not.toEqual(day.at(-1)?.pprof());
  });

  it('has neither gaps nor overlaps, also across the deploy, except for the outage', () => {
    const missing = SERVICES.map(({ name, pods }) => {
      const open = new Set<number>();
      const gaps: number[] = [];
      for (const { start, end } of cpuOf(name)) {
        // Each profile begins where another ended, except for the first of each pod.
        if (!open.delete(start)) gaps.push(start);
        open.add(end);
      }
      return gaps.slice(pods.length).map((start) => Math.round((END - start) / MINUTE));
    });
    expect(missing).toEqual([[], [], [], [35, 35], []]);
  });

  it('makes one function in the middle of the stacks slower with the deploy', async () => {
    const recent = cpuOf(DEPLOY.service).filter(({ start }) => start > END - 50 * MINUTE);
    const againstRest = async (version: string) => {
      const stacks = await stacksOf(recent.filter(({ labels }) => labels.version === version));
      const inside = stacks.filter(({ frames }) => frames.includes(DEPLOY.slower));
      expect(sum(inside.filter(({ frames }) => frames[0] === DEPLOY.slower))).toBeLessThan(0.1 * sum(inside));
      return sum(inside) / (sum(stacks) - sum(inside));
    };
    const factor = (await againstRest(DEPLOY.to)) / (await againstRest(DEPLOY.from));
    expect(Math.abs(factor - 4)).toBeLessThan(0.3);
  });

  it('follows the daily curve at every sampling rate', async () => {
    const cores = async (age: number, length: number) => {
      const uploads = cpuOf('demo-flamestore').filter(({ end }) => end <= END - age && end > END - age - length);
      return sum(await stacksOf(uploads)) / 1e6 / uploads.reduce((ms, { start, end }) => ms + end - start, 0);
    };
    // A pod has 0.35 * 0.975 cores at the load 1. The load is 1.0 in the last hour and 0.43 around the trough.
    expect(await cores(0, HOUR)).toBeCloseTo(0.34, 1);
    expect(await cores(DAY, HOUR)).toBeCloseTo(0.34, 1);
    expect(await cores(12 * HOUR, 4 * HOUR)).toBeCloseTo(0.15, 1);
  });
});
