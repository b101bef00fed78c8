/** Tells the profiles of the demo from others. */

import { formatSelector, type Matcher } from '../query/selector';
import { MINUTE } from '../query/time';

/** Each profile of the demo has this label, and the continuous evaluation skips it. The value is the demo's end in Unix seconds. */
export const DEMO_LABEL = 'flamestore_demo';

export const DEMO_LENGTH = 40 * MINUTE;

interface Demo {
  services: readonly string[];
  /** Other profiles of these services do not match it. */
  mark: Matcher;
}

export const DEMO: Demo = {
  services: ['demo-catalog', 'demo-checkout', 'demo-search', 'demo-sessions', 'demo-shipping', 'demo-storefront'],
  mark: { name: DEMO_LABEL, op: '!=', value: '' },
};

/** Up to version 0.4, the demo had no label of its own, but the names of its pods came from a fixed seed. */
const OLD_DEMO: Demo = {
  services: ['demo-flamestore', 'demo-javac', 'demo-llvm', 'demo-mypy', 'demo-prometheus'],
  mark: { name: 'pod', op: '=~', value: 'demo-.+-(g5xbwmmm4|6qpgtzf2s|tzn72pn9n|4blszls6g|xdnghlb6m|29gzphbxn)-.+' },
};

export function selectorOf({ services, mark }: Demo): string {
  return formatSelector([{ name: 'service_name', op: '=~', value: services.join('|') }, mark]);
}

export function demosAmong(services: readonly string[]): Demo[] {
  return [DEMO, OLD_DEMO].filter((demo) => demo.services.some((name) => services.includes(name)));
}
