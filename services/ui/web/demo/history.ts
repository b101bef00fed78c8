/** Generates the profiles that the services of the demo would have sent. README.md describes the model. */

import { DAY, HOUR, MINUTE } from '../query/time';
import { DEPLOY, SERVICES, type Service, type Source } from './fleet';
import { Random } from './random';
import { encode, type Recording, type Stack } from './recording';

/** A day and an hour, so that the last hour can be compared with yesterday's. */
export const LONGEST = DAY + HOUR + 10 * MINUTE;

/** Profiles of this age or less have the full sampling rate. */
const RECENT = 70 * MINUTE;
/** Each upload costs the browser a few milliseconds, so only CPU profiles come each minute. */
const OTHER_INTERVAL = 4 * MINUTE;
const OLD_INTERVAL = 5 * MINUTE;
const REGIONS = ['eu-west', 'us-east'];

export interface Upload {
  service: string;
  labels: Readonly<Record<string, string>>;
  source: Source;
  /** Unix milliseconds. */
  start: number;
  end: number;
  /** Draws the samples. The result is the same at each call. */
  pprof(): Uint8Array<ArrayBuffer>;
}

interface Pod {
  labels: { pod: string; region: string; version: string };
  load: number;
  /** Ages, in milliseconds before the end of the history. */
  born: number;
  gone: number;
}

function podsOf(service: Service, seed: string): Pod[] {
  return service.pods.flatMap((load, i) => {
    const pod = (version: string, born: number, gone: number): Pod => {
      const set = new Random(`${seed} ${service.name} ${version}`).suffix(9);
      const name = `${service.name}-${set}-${new Random(`${seed} ${set} ${i}`).suffix(5)}`;
      return { labels: { pod: name, region: REGIONS[i % REGIONS.length] ?? '', version }, load, born, gone };
    };
    // Pods do not send at the same moment.
    const phase = 3000 * i;
    if (service.name !== DEPLOY.service) return [pod(service.version, Infinity, phase)];
    const replaced = (DEPLOY.minutesAgo - i) * MINUTE + phase;
    return [pod(DEPLOY.from, Infinity, replaced), pod(DEPLOY.to, replaced, phase)];
  });
}

/** The load at an age: a daily curve that peaked two hours before the end, and a small wave. Both repeat each day. */
function loadAt(age: number, service: Service): number {
  const wave = (period: number, shift: number) => Math.cos((2 * Math.PI * (age - shift)) / period);
  return 0.72 + 0.3 * wave(DAY, 2 * HOUR) + 0.04 * wave(20 * MINUTE, SERVICES.indexOf(service) * 7 * MINUTE);
}

/** The stacks of one pod. Their values add up to about 1, and to more if the deploy made them slower. */
function mixOf({ stacks }: Recording, seed: string, slower: boolean): Stack[] {
  const total = stacks.reduce((sum, { value }) => sum + value, 0);
  return stacks.map(({ frames, value }) => {
    const deploy = slower && frames.includes(DEPLOY.slower) ? DEPLOY.factor : 1;
    return { frames, value: (value / total) * deploy * new Random(`${seed} ${frames[0]}`).factor(0.05) };
  });
}

/** Draws a Poisson number of samples of each stack, as a sampling profiler does. */
function draw(mix: readonly Stack[], samples: number, period: number, random: Random): Stack[] {
  const drawn: Stack[] = [];
  let next = random.exponential();
  for (const { frames, value } of mix) {
    let count = 0;
    for (next -= value * samples; next < 0; next += random.exponential()) count += 1;
    if (count > 0) drawn.push({ frames, value: count * period });
  }
  return drawn;
}

/** The profiles of a pod, the newest first, without gaps between them. `age` is that of the end. */
function* turnsOf(pod: Pod, length: number, interval: number): Generator<{ age: number; duration: number }> {
  for (let age = pod.gone; ; ) {
    const duration = Math.min(pod.born - age, age < RECENT ? interval : OLD_INTERVAL);
    if (duration <= 0 || age + duration > length) return;
    yield { age, duration };
    age += duration;
  }
}

/** Older profiles have fewer samples of a larger value, so that a day loads quickly. */
function thinning(age: number, source: Source): number {
  if (age < RECENT) return 1;
  // The usual baselines, the hour before and yesterday's, keep the number of samples in each profile.
  const perProfile = age < 2 * HOUR + OLD_INTERVAL || age > DAY - 2 * OLD_INTERVAL ? 1 : 16;
  return perProfile * (source.kind === 'rate' ? OLD_INTERVAL / MINUTE : 1);
}

export interface Period {
  /** Unix milliseconds. */
  end: number;
  length: number;
}

/** Lists the uploads of a period, the oldest first. The values depend on the seed and the age, not on the time of day. */
export async function history(
  { end, length }: Period,
  seed: string,
  read: (url: URL) => Promise<Recording>,
): Promise<Upload[]> {
  const ofSource = async (service: Service, source: Source) => {
    const recording = await read(source.recording);
    const [silentFrom, silentUntil] = service.outage ?? [0, 0];
    return podsOf(service, seed).flatMap((pod) => {
      const series = `${seed} ${pod.labels.pod} ${recording.sampleType.type}`;
      const deployed = service.name === DEPLOY.service && pod.labels.version === DEPLOY.to;
      const mix = mixOf(recording, series, deployed && source === service.sources[0]);
      return [...turnsOf(pod, length, source === service.sources[0] ? MINUTE : OTHER_INTERVAL)]
        .filter(({ age }) => age < silentUntil * MINUTE || age >= silentFrom * MINUTE)
        .map(({ age, duration }): Upload => {
          const start = end - age - duration;
          const pprof = () => {
            const random = new Random(`${series} ${age}`);
            const load = pod.load * loadAt(age + duration / 2, service) * random.factor(0.03);
            const rate = source.kind === 'rate';
            // Half of a level does not depend on the load.
            const total = source.mean * (rate ? (load * duration) / 1000 : (1 + load) / 2);
            const period = source.period * thinning(age, source);
            const stacks = draw(mix, total / period, period, random);
            return encode({ ...recording, stacks }, { start, duration: rate ? duration : 0, period });
          };
          return { service: service.name, labels: pod.labels, source, start, end: end - age, pprof };
        });
    });
  };
  const uploads = await Promise.all(
    SERVICES.flatMap((service) => service.sources.map((one) => ofSource(service, one))),
  );
  return uploads.flat().sort((a, b) => a.start - b.start);
}
