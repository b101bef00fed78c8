/** The versions of a service, as its series tell them. */

import type { DeployMark } from '../api/answers';
import type { Series } from '../api/quantities';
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
  const share = (own: Series[]) => own.reduce((sum, { summary }) => sum + summary.share, 0);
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
