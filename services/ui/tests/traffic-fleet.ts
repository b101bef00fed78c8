/** The fleet whose pages are recorded. The benchmark replaces the names in capitals, and the ids. */

import { Profile, StringTable } from 'pprof-format';
import { DAY, HOUR, MINUTE, type Scrape, sendPprof, T0, times } from './scenes';

/** The recording has this time. It is no whole minute, so each request shows the grid to which it keeps. */
export const RECORDED_NOW = Date.parse('2026-01-31T17:25:30Z') / 1000;
/** The same time of a day that the server retains. */
export const NOW = T0 - (T0 % DAY) + (RECORDED_NOW % DAY);
const YESTERDAY = NOW - (NOW % DAY) - DAY;

/** Sends only CPU time. */
export const SERVICE = 'SERVICE';
/** Sends all five profiles of Go, from three pods. */
export const GO_APP = 'GO_APP';
/** Sends CPU time with spans, and was deployed at noon of yesterday and of today. */
export const TRACED_APP = 'TRACED_APP';
export const FUNCTION = 'FUNCTION';
export const SPAN_ID = 'aaaaaaaaaaaaaaaa';
export const TRACE_ID = 'bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb';
/** The page of a span asks for the ten minutes before this time. They include the span for which the benchmark searches. */
const SPAN_TIME = YESTERDAY + 14 * HOUR + 25 * MINUTE;

/** Each type is a name and a unit. */
const GO_TYPES = {
  process_cpu: { period: 'cpu:nanoseconds', samples: ['samples:count', 'cpu:nanoseconds'] },
  memory: {
    period: 'space:bytes',
    samples: ['alloc_objects:count', 'alloc_space:bytes', 'inuse_objects:count', 'inuse_space:bytes'],
  },
  goroutine: { period: 'goroutine:count', samples: ['goroutine:count'] },
  mutex: { period: 'contentions:count', samples: ['contentions:count', 'delay:nanoseconds'] },
  block: { period: 'contentions:count', samples: ['contentions:count', 'delay:nanoseconds'] },
};
type Kind = keyof typeof GO_TYPES;
const VALUE_BY_UNIT: Record<string, number> = { count: 1000, bytes: 1e8, nanoseconds: 1e10 };

interface GoProfile {
  kind: Kind;
  labels: Record<string, string>;
  from: number;
  seconds: number;
  /** Those of its only sample. */
  sampleLabels?: Record<string, string>;
}

function encode({ kind, from, seconds, sampleLabels = {} }: GoProfile): string {
  const stringTable = new StringTable();
  const text = (value = '') => stringTable.dedup(value);
  const valueType = (type: string) => ({ type: text(type.split(':')[0]), unit: text(type.split(':')[1]) });
  const { period, samples } = GO_TYPES[kind];
  const profile = new Profile({
    stringTable,
    sampleType: samples.map(valueType),
    periodType: valueType(period),
    period: kind === 'process_cpu' ? 1e7 : 1,
    timeNanos: BigInt(from) * 1_000_000_000n,
    durationNanos: seconds * 1e9,
    function: [{ id: 1, name: text(FUNCTION), filename: text('main.go') }],
    location: [{ id: 1, line: [{ functionId: 1, line: 1 }] }],
    sample: [
      {
        locationId: [1],
        value: samples.map((type) => VALUE_BY_UNIT[type.split(':')[1] ?? ''] ?? 0),
        label: Object.entries(sampleLabels).map(([key, value]) => ({ key: text(key), str: text(value) })),
      },
    ],
  });
  return Buffer.from(profile.encode()).toString('base64');
}

async function sendGoProfiles(url: string, profiles: readonly GoProfile[]) {
  const series = profiles.map((profile) => {
    const labels = { __name__: profile.kind, __delta__: 'false', ...profile.labels };
    return {
      labels: Object.entries(labels).map(([name, value]) => ({ name, value })),
      samples: [{ rawProfile: encode(profile) }],
    };
  });
  const answer = await fetch(`${url}push.v1.PusherService/Push`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ series }),
  });
  if (!answer.ok) throw new Error(`pushing: ${answer.status} ${await answer.text()}`);
}

const labelsOf = (service: string, pod = 'a', version = '1') => ({
  service_name: service,
  pod,
  zone: 'eu-central-1a',
  version,
});

/** The last six hours, and the same hours eight days before. */
function ofGoApp(): GoProfile[] {
  const seconds = 30 * MINUTE;
  const starts = [NOW, NOW - 8 * DAY].flatMap((end) => times(12, (i) => end - (i + 1) * seconds));
  const kinds = Object.keys(GO_TYPES) as Kind[];
  return ['a', 'b', 'c'].flatMap((pod) =>
    starts.flatMap((from) => kinds.map((kind) => ({ kind, labels: labelsOf(GO_APP, pod), from, seconds }))),
  );
}

function versionAt(time: number): string {
  if (time < YESTERDAY + 12 * HOUR) return 'OLD_VERSION';
  return time < YESTERDAY + DAY + 12 * HOUR ? 'NEW_VERSION' : 'NEWEST_VERSION';
}

/** Each profile since the start of yesterday has one span. */
function ofTracedApp(): GoProfile[] {
  const seconds = 5 * MINUTE;
  return times(Math.floor((NOW - YESTERDAY) / seconds), (i) => {
    const from = YESTERDAY + i * seconds;
    const version = versionAt(from);
    const otherIds = { span_id: String(i + 1).padStart(16, 'c'), trace_id: String(i + 1).padStart(32, 'c') };
    const ids = from === SPAN_TIME ? { span_id: SPAN_ID, trace_id: TRACE_ID } : otherIds;
    const labels = labelsOf(TRACED_APP, version.toLowerCase(), version);
    return { kind: 'process_cpu', labels, from, seconds, sampleLabels: { span_name: 'ENDPOINT', ...ids } };
  });
}

/** A hundred more services make the UI treat the fleet as large. `SERVICE` has a profile in each ten minutes of two days. */
export async function fill(url: string) {
  const profile = (service: string, ago: number): Scrape => ({
    labels: { __name__: 'process_cpu', ...labelsOf(service) },
    from: NOW - ago * 10 * MINUTE,
    seconds: 10 * MINUTE,
    used: MINUTE,
    function: { name: FUNCTION, file: 'main.go' },
  });
  await sendPprof({ url }, [...times(288, (i) => profile(SERVICE, i + 1)), ...times(100, (i) => profile(`s${i}`, 1))]);
  await sendGoProfiles(url, [...ofGoApp(), ...ofTracedApp()]);
}
