import { isRequest, narrowsStacks, type Selection } from '../api/querier';
import { haveOneMeasure, type ProfileType } from '../query/profile-type';
import type { Matcher } from '../query/selector';
import { analysisOf } from './analysis';
import { isSameMatcher, matchersOf } from './deployment';
import { type Finding, findingsOf, useCurrent } from './regressions';
import { type Choice, readQuery } from './selection';

/** The service and the conditions of a side that selects all stacks of some label values. */
function choiceOf(side: Selection | undefined): Choice | undefined {
  if (!side || narrowsStacks(side) || isRequest(side)) return undefined;
  const choice = readQuery(side.selector);
  return choice.service && choice.matchers.some(({ op }) => op === '=') ? choice : undefined;
}

/** Whether a side selects one version in the deployment of a finding, and nothing else. */
function isVersion({ matchers }: Choice, { versionLabel = '', deployment }: Finding, value = ''): boolean {
  const wanted: Matcher[] = [{ name: versionLabel, op: '=', value }, ...matchersOf(deployment)];
  return matchers.length === wanted.length && wanted.every((one) => matchers.some((own) => isSameMatcher(own, one)));
}

/** The open findings of a deploy, if the sides are its two versions. */
export function useFindingsOfSides(
  left: Selection | undefined,
  right: Selection | undefined,
  type: ProfileType,
): Finding[] {
  const before = choiceOf(left);
  const after = choiceOf(right);
  const areVersions = before !== undefined && before.service === after?.service;
  const current = useCurrent(areVersions);
  if (!areVersions) return [];
  return findingsOf(current.data, analysisOf(right?.range)).filter(
    (one) =>
      one.state === 'open' &&
      one.size !== undefined &&
      one.service === after.service &&
      haveOneMeasure(one.type, type) &&
      one.version !== undefined &&
      isVersion(before, one, one.previousVersion) &&
      isVersion(after, one, one.version),
  );
}
