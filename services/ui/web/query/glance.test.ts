import { expect, test } from 'vitest';
import { readSummary, type Series } from '../api/quantities';
import { changedServices, joinedBy, outliersOf, versionOf } from './glance';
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

test('an outlier is above the pods of its own time, and not only once', () => {
  const pod = (name: string, from: number, values: number[]) => series({ pod: name }, from, values);
  const all = [
    pod('old', 0, flat(0.4, 56)),
    pod('hot', 56, flat(1.5, 4)),
    pod('spike', 56, [1, 1, 5, 1]),
    ...['a', 'b'].map((name) => pod(name, 56, flat(1, 4))),
  ];
  expect(outliersOf(all, 'pod', MINUTE)).toEqual([{ name: 'hot', factor: 1.5, start: 56 * MINUTE, end: 60 * MINUTE }]);
  expect(outliersOf([pod('hot', 0, flat(2, 9)), pod('a', 0, flat(1, 9))], 'pod', MINUTE)).toEqual([]);
});

test('the large process of a pod is no outlier beside the small ones of other pods', () => {
  const process = (pod: string, instance: string, value: number) => ({
    labels: { pod, instance },
    points: [0, 1, 2, 3].map((time) => ({ time, value, instances: 1 })),
  });
  const all = ['a', 'b', 'c'].flatMap((pod) => [process(pod, 'main', 1), process(pod, 'helper', 0.1)]);
  expect(outliersOf(joinedBy(all, 'pod'), 'pod', 1)).toEqual([]);
  const withLarger = [...all, process('d', 'main', 2.1), process('d', 'helper', 0.1)];
  expect(outliersOf(joinedBy(withLarger, 'pod'), 'pod', 1)).toEqual([{ name: 'd', factor: 2, start: 0, end: 4 }]);
});
