/** What the series of a service tell at a glance: its version, and instances that stand out. */

import type { DeployMark } from '../api/answers';
import type { Point, Series } from '../api/quantities';
import { MINUTE } from './time';
import table from './types.json' with { type: 'json' };

export interface Version {
  /** The versions at the end of the service's data, the newest first. */
  running: string[];
  /** The newest deploy of a version that still runs. */
  deploy: DeployMark | undefined;
}

/** The newest deploy that has replaced a known version. */
export function lastDeploy(deploys: readonly DeployMark[]): DeployMark | undefined {
  return deploys.filter((one) => one.previousVersion).sort((a, b) => b.timeMs - a.timeMs)[0];
}

/** Profiles of one moment differ by up to this time. */
const SAME_TIME = 2 * MINUTE;

/** These labels tell the containers of a pod apart, as in findings. */
const CONTAINER_LABELS = table.containerLabels;
const NAMESPACE_LABELS = table.namespaceLabels;
export const POD_LABELS = [...CONTAINER_LABELS, ...NAMESPACE_LABELS];

function containerOf({ labels }: Series): string {
  if (!NAMESPACE_LABELS.some((name) => labels[name])) return '';
  return CONTAINER_LABELS.map((name) => labels[name]).find(Boolean) ?? '';
}

/** The versions of each container, the most expensive container first. A sidecar has versions of its own. */
function versionsByContainer(series: readonly Series[], labels: readonly string[]): Lifetime[][] {
  const share = (own: Series[]) => sum(own.map(({ summary }) => summary.share));
  return [...new Set(series.map(containerOf))]
    .map((name) => series.filter((one) => containerOf(one) === name))
    .sort((a, b) => share(b) - share(a))
    .map((own) => lifetimes(own, labels))
    .filter((versions) => versions.length > 0);
}

interface Lifetime {
  name: string;
  first: number;
  last: number;
}

/** The values of the first label that changes, the newest first. */
function lifetimes(series: readonly Series[], labels: readonly string[]): Lifetime[] {
  const valuesOf = (name: string) => [...new Set(series.map((one) => one.labels[name] ?? ''))].filter(Boolean);
  const label = labels.find((one) => valuesOf(one).length > 1) ?? labels.find((one) => valuesOf(one).length > 0);
  if (!label) return [];
  return valuesOf(label)
    .map((name) => {
      const own = series.filter((one) => one.labels[label] === name).map(({ summary }) => summary);
      return {
        name,
        first: Math.min(...own.map((one) => one.firstTime)),
        last: Math.max(...own.map((one) => one.lastTime)),
      };
    })
    .sort((a, b) => b.first - a.first);
}

/** The services with several versions in a container. The one with the newest version is first. */
export function changedServices(byService: ReadonlyMap<string, Series[]>, labels: readonly string[]): string[] {
  const changes = [...byService].flatMap(([service, series]) =>
    versionsByContainer(series, labels).flatMap(([newest, older]) => (newest && older ? { service, newest } : [])),
  );
  return [...new Set(changes.sort((a, b) => b.newest.first - a.newest.first).map(({ service }) => service))];
}

/** `series` are those of one service, grouped by `labels` and `POD_LABELS`. `deploys` are the server's for that service. */
export function versionOf(
  series: readonly Series[],
  labels: readonly string[],
  deploys: readonly DeployMark[],
): Version | undefined {
  const [versions] = versionsByContainer(series, labels);
  if (!versions) return undefined;
  const end = Math.max(...versions.map(({ last }) => last));
  const current = series.filter(({ summary }) => end - summary.lastTime < SAME_TIME);
  const deploy = lastDeploy(
    deploys.filter((one) => current.some((own) => own.labels[one.versionLabel] === one.version)),
  );
  return { running: versions.filter(({ last }) => end - last < SAME_TIME).map(({ name }) => name), deploy };
}

export interface Outlier {
  name: string;
  /** Its cost, divided by that of the median of the others. */
  factor: number;
  /** The time in which it ran beside them. */
  start: number;
  end: number;
}

const LEAST_FACTOR = 1.2;
const LEAST_STEPS = 3;
/** An outlier is above the others by so many standard errors of its steps. */
const ERRORS = 4;

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
const mean = (values: readonly number[]) => sum(values) / values.length;

function median(values: number[]): number {
  values.sort((a, b) => a - b);
  return mean(values.slice((values.length - 1) >> 1, (values.length >> 1) + 1));
}

/** The points of some series, and their labels. */
export interface InstanceLoad {
  labels: Series['labels'];
  points: readonly Pick<Point, 'time' | 'value' | 'instances'>[];
}

/** Adds up the series with one value of a label, such as the processes of a pod. */
export function joinedBy(series: readonly InstanceLoad[], label: string): InstanceLoad[] {
  const byName = new Map<string, Map<number, InstanceLoad['points'][number]>>();
  for (const { labels, points } of series) {
    const name = labels[label] ?? '';
    const sums = byName.get(name) ?? new Map();
    byName.set(name, sums);
    for (const { time, value, instances } of points) {
      const known = sums.get(time) ?? { value: 0, instances: 0 };
      sums.set(time, { time, value: known.value + value, instances: known.instances + instances });
    }
  }
  return [...byName].map(([name, sums]) => ({
    labels: { [label]: name },
    points: [...sums.values()].sort((a, b) => a.time - b.time),
  }));
}

/** The instances that steadily cost more than at least two others of the same steps. The most recent is first. */
export function outliersOf(series: readonly InstanceLoad[], label: string, step: number): Outlier[] {
  const costs = series.map(({ points }) => new Map(points.map((one) => [one.time, one.value / (one.instances || 1)])));
  const outliers = series.flatMap(({ labels }, i): Outlier[] => {
    const steps = [...(costs[i] ?? [])].flatMap(([time, own]) => {
      const others = costs.flatMap((other, k) => (k === i ? [] : (other.get(time) ?? [])));
      return others.length < 2 ? [] : [{ time, own, usual: median(others) }];
    });
    const excess = steps.map(({ own, usual }) => own - usual);
    const above = mean(excess);
    const usual = mean(steps.map((one) => one.usual));
    const error = Math.sqrt(mean(excess.map((one) => (one - above) ** 2)) / (steps.length - 1));
    const name = labels[label];
    const factor = 1 + above / usual;
    if (!name || steps.length < LEAST_STEPS || !(usual > 0 && factor >= LEAST_FACTOR && above > ERRORS * error))
      return [];
    return [{ name, factor, start: steps[0]?.time ?? 0, end: (steps.at(-1)?.time ?? 0) + step }];
  });
  return outliers.sort((a, b) => Math.round((b.end - a.end) / SAME_TIME) || b.factor - a.factor);
}
