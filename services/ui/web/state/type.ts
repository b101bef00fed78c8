/** The profile type of a page. The server resolves words such as `cpu`, and a query without a type. */

import type { LeftOut } from '../api/answers';
import { resolveType } from '../api/query-text';
import { compareTypes, type ProfileType, profileType, sumOf } from '../query/profile-type';
import { formatQuery, isFullType } from '../query/selector';
import type { Range } from '../query/time';
import { haveOneUnit } from '../query/units';
import { useLoad } from './load';
import { allMatchers, type Choice } from './selection';
import { type Services, typesOf } from './services';
import { client, tenant } from './session';
import type { Side } from './sides';

export interface ChosenType {
  /** Its id is empty until the type is known, and if there are no profiles. */
  type: ProfileType;
  leftOut: readonly LeftOut[];
  /** The service has no profiles, and the query names no type. */
  isNone: boolean;
  loading: boolean;
  error: Error | undefined;
  retry(): void;
}

/** With a `baseline`, the type also has the profiles of another profiler that ran there. */
export function useType(
  choice: Choice,
  services: Services | undefined,
  range: Range | undefined,
  baseline?: Side,
): ChosenType {
  const isExact = isFullType(choice.type);
  const sides = [{ choice, range }, ...(baseline ? [{ choice: baseline.choice, range: baseline.resolved.range }] : [])];
  const questions = sides.flatMap(({ choice: own, range }) =>
    range ? [{ query: formatQuery({ type: choice.type, matchers: allMatchers(own) }), range }] : [],
  );
  const { data, loading, error, retry } = useLoad(
    range && !isExact ? JSON.stringify(questions) : undefined,
    (signal) => Promise.all(questions.map(({ query, range }) => resolveType(client, query, range, signal))),
    `${tenant.value} ${choice.type} ${choice.service}`,
  );
  const stored = typesOf(services, choice.service);
  const common = {
    leftOut: [],
    isNone: !choice.type && stored.length === 0,
    loading: !isExact && loading,
    error: isExact ? undefined : error,
    retry,
  };
  const [own, other] = data ?? [];
  if (isExact || !own || !services) return { ...common, type: profileType(isExact ? choice.type : '') };
  // A service without CPU time or wall time shows its most useful type.
  if (!choice.type && !stored.includes(own.type.storedId))
    return { ...common, type: stored.map(profileType).sort(compareTypes)[0] ?? profileType('') };
  const differs = other && other.type.id !== own.type.id && haveOneUnit(other.type, own.type);
  const type = differs ? sumOf(choice.type || 'cpu', own.type.storedId) : own.type;
  return { ...common, type, leftOut: own.leftOut };
}
