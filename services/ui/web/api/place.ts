/** The place of a cause in the code and in the fleet. Comparisons, findings and growth have the same fields. */

import type { ComparisonRow } from './answers';

type Place = Pick<ComparisonRow, 'caller' | 'call' | 'source' | 'endpoint' | 'instanceNames'>;

/** The notes below the own function of `cause`. `shown` shortens names. */
export function describePlace(cause: string, place: Place, shown: (name: string) => string): string[] {
  const { caller, source, endpoint = '', instanceNames = [] } = place;
  const call = place.call || (caller ? cause : '');
  const within = caller && call !== cause ? `, down to ${shown(cause)}` : '';
  return [
    source ? `at ${source.file.split(/[/\\]/).at(-1)}:${source.line}` : '',
    call && `calls ${shown(call)}${within}`,
    endpoint && `in ${endpoint}`,
    instanceNames.length > 0 ? `on ${instanceNames.join(', ')}` : '',
  ].filter(Boolean);
}
