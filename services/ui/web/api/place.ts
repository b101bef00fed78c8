/** The place of a cause in the code and in the fleet. Comparisons, findings and growth have the same fields. */

import { fields, list, string } from './decode';

/** Fields that do not apply are empty. */
export interface Place {
  /** The own function that calls the cause, if that is library code. */
  caller: string;
  /** The library function that the own function calls. */
  call: string;
  /** The endpoint and the instances to which the change is confined. */
  endpoint: string;
  instanceNames: string[];
}

export function readPlace(value: unknown): Place {
  const { caller, call, endpoint, instanceNames } = fields(value);
  return {
    caller: string(caller),
    call: string(call),
    endpoint: string(endpoint),
    instanceNames: list(instanceNames, string),
  };
}

/** The notes below the own function of `cause`. `shown` shortens names. */
export function describePlace(cause: string, place: Place, shown: (name: string) => string): string[] {
  const { caller, endpoint, instanceNames } = place;
  const call = place.call || (caller && cause);
  const within = caller && call !== cause ? `, down to ${shown(cause)}` : '';
  return [
    call && `calls ${shown(call)}${within}`,
    endpoint && `in ${endpoint}`,
    instanceNames.length > 0 ? `on ${instanceNames.join(', ')}` : '',
  ].filter(Boolean);
}
