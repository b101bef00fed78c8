/** The place of a cause in the code and in the fleet. Comparisons, findings and growth have the same fields. */

import type { ComparisonRow } from './answers';

type Place = Pick<ComparisonRow, 'caller' | 'call' | 'source' | 'endpoint' | 'instanceNames'>;

/** The name of a function, with the file that tells it from its namesakes. */
export const withFile = (name: string, file: string | undefined): string => (file ? `${name} (${file})` : name);

/** The label of the own function of a finding or of a growth. */
export function ownLabel(
  name: string,
  { file, caller, callerFile }: { file?: string; caller?: string; callerFile?: string },
) {
  return caller ? withFile(caller, callerFile) : withFile(name, file);
}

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
