import { expect, test } from 'vitest';
import { readSummary, type Series } from '../api/quantities';
import { changedServices, versionOf } from './glance';
import { MINUTE } from './time';

/** A series with a value for each minute, from the minute `from` on. */
function series(labels: Record<string, string>, from: number, values: number[]): Series {
  return {
    labels,
    summary: readSummary({ firstTime: from * MINUTE, lastTime: (from + values.length) * MINUTE }),
    points: values.map((value, i) => ({
      time: (from + i) * MINUTE,
      value,
      instances: 1,
      annotations: [],
      profile: '',
    })),
  };
}

const flat = (value: number, minutes: number): number[] => Array(minutes).fill(value);

test('the version is the first label that changes, and a canary runs beside its predecessor', () => {
  const old = (minutes: number) => series({ version: '1', commit: 'a' }, 0, flat(1, minutes));
  const next = series({ version: '1', commit: 'b' }, 10, flat(1, 10));
  const deploy = {
    service: 's',
    versionLabel: 'commit',
    version: 'b',
    previousVersion: 'a',
    timeMs: 10 * MINUTE,
    lastMs: 30 * MINUTE,
  };
  expect(versionOf([old(10), next], ['version', 'commit'], [deploy])).toEqual({ running: ['b'], deploy });
  expect(versionOf([old(20), next], ['version', 'commit'], [deploy])).toEqual({ running: ['b', 'a'], deploy });
  // After a rollback, the old version runs again.
  expect(versionOf([old(30), next], ['version', 'commit'], [deploy])).toEqual({ running: ['a'], deploy: undefined });
  expect(versionOf([next], ['release'], [])).toBeUndefined();
});

test('the newest change of a version is first, and a sidecar is none', () => {
  const pod = (container: string, v: string, from: number) =>
    series({ namespace: 'shop', container, v }, from, flat(1, 10));
  const services = new Map([
    ['meshed', [pod('proxy', '1.27', 0), pod('app', '1', 0)]],
    ['early', [pod('app', '1', 0), pod('app', '2', 5)]],
    ['late', [pod('app', '1', 0), pod('app', '2', 10)]],
  ]);
  expect(changedServices(services, ['v'])).toEqual(['late', 'early']);
});
