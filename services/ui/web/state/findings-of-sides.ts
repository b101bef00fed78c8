import { isRequest, narrowsStacks, type Selection } from '../api/querier';
import { haveOneMeasure, type ProfileType } from '../query/profile-type';
import { analysisOf } from './analysis';
import { type Finding, findingsOf, useCurrent } from './regressions';
import { readQuery } from './selection';

/** The service and the label of a side that selects one value of one label, and all its stacks. */
function labelValueOf(side: Selection | undefined) {
  if (!side || narrowsStacks(side) || isRequest(side)) return undefined;
  const { service, matchers } = readQuery(side.selector);
  const [only, ...others] = matchers;
  return service && only?.op === '=' && others.length === 0 ? { service, ...only } : undefined;
}

/** The open findings of a deploy, if the sides are its two versions. */
export function useFindingsOfSides(
  left: Selection | undefined,
  right: Selection | undefined,
  type: ProfileType,
): Finding[] {
  const before = labelValueOf(left);
  const after = labelValueOf(right);
  const areVersions = before !== undefined && before.service === after?.service && before.name === after.name;
  const current = useCurrent(areVersions);
  if (!areVersions) return [];
  return findingsOf(current.data, analysisOf(right?.range)).filter(
    (one) =>
      one.state === 'open' &&
      one.size !== undefined &&
      one.service === after.service &&
      haveOneMeasure(one.type, type) &&
      one.versionLabel === after.name &&
      (one.previousVersion ?? '') === before.value &&
      one.version === after.value,
  );
}
