/** The deployment of a finding or a deploy, in addresses and in selections. */

import type { Deployment } from '../api/answers';
import type { Matcher } from '../query/selector';
import { type Choice, readQuery } from './selection';

/** An address has a parameter such as `in.environment` for each group of labels. */
const PREFIX = 'in.';

/** A service with one deployment needs none. */
export function deploymentParams(deployment: Deployment | undefined): Record<string, string> {
  const labels = Object.entries(deployment?.selector ? (deployment.labels ?? {}) : {});
  return Object.fromEntries(labels.map(([group, value]) => [PREFIX + group, value]));
}

export function readDeployment(params: URLSearchParams): Record<string, string> {
  const own = [...params].filter(([name]) => name.startsWith(PREFIX));
  return Object.fromEntries(own.map(([name, value]) => [name.slice(PREFIX.length), value]));
}

/** A value that only the address has does not count, because an alert of Prometheus can have those of its scrape target. */
export function isInDeployment(deployment: Deployment | undefined, wanted: Record<string, string>): boolean {
  const labels = Object.entries(deployment?.labels ?? {});
  return labels.every(([group, value]) => !value || (wanted[group] ?? value) === value);
}

/** Whether an address names all values of a deployment. One without values is named by their absence. */
export function isNamedBy(deployment: Deployment | undefined, wanted: Record<string, string>): boolean {
  return Object.entries(deployment?.labels ?? {}).every(([group, value]) => (wanted[group] ?? '') === value);
}

export const matchersOf = (deployment: Deployment | undefined): Matcher[] =>
  readQuery(deployment?.selector ?? '').matchers;

export const isSameMatcher = (a: Matcher, b: Matcher) => a.name === b.name && a.op === b.op && a.value === b.value;

export function withinDeployment(choice: Choice, deployment: Deployment | undefined): Choice {
  const further = matchersOf(deployment).filter((one) => !choice.matchers.some((own) => isSameMatcher(own, one)));
  return { ...choice, matchers: [...choice.matchers, ...further] };
}

/** The text after a version or a service, such as ` in staging`. It can be empty. */
export const inDeployment = (deployment: Deployment | undefined) => (deployment?.name ? ` in ${deployment.name}` : '');
