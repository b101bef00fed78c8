/** Tells the profiles of the demo from others. */

import { DEMO_LABEL } from '../query/constants';
import { formatSelector } from '../query/selector';
import { MINUTE } from '../query/time';

export const DEMO_LENGTH = 40 * MINUTE;

export const DEMO_SERVICES: readonly string[] = [
  'demo-catalog',
  'demo-checkout',
  'demo-search',
  'demo-sessions',
  'demo-shipping',
  'demo-storefront',
];

/** Other profiles of these services do not match it. */
export const DEMO_SELECTOR: string = formatSelector([
  { name: 'service_name', op: '=~', value: DEMO_SERVICES.join('|') },
  { name: DEMO_LABEL, op: '!=', value: '' },
]);

export function includesDemo(services: readonly string[]): boolean {
  return DEMO_SERVICES.some((name) => services.includes(name));
}
