/** The two files of `flamectl open A B`, which it stores as the versions `before` and `after`. */

import { readQuery } from './selection';

/** The parameters that all tabs keep, so that Compare returns to both files. */
export const OF_TWO_FILES = ['leftFile', 'rightFile', 'leftQuery', 'leftFrom', 'leftUntil', 'against'];

/** The names hold as long as the sides are those that flamectl has chosen. */
export function namesOfFiles(params: URLSearchParams): { before: string; after: string } | undefined {
  const versionOf = (query: string | null) =>
    readQuery(query)
      .matchers.map(({ value }) => value)
      .join();
  const right = params.get('rightQuery') || params.get('query');
  const isUnchanged = versionOf(params.get('leftQuery')) === 'before' && versionOf(right) === 'after';
  const before = params.get('leftFile');
  const after = params.get('rightFile');
  return isUnchanged && before && after ? { before, after } : undefined;
}
