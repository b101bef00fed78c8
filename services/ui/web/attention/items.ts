/** The rows of the list "Needs attention": findings and waste, in one form. */

import type { Advice } from '../api/answers';
import { describeAge, describeConfinement, isOpenRegression, NOTICE, shortCause, TOPICS } from '../finding/words';
import { shortName } from '../flame/names';
import { GARBAGE_COLLECTION } from '../query/constants';
import { formatInstant } from '../query/time';
import { formatShare } from '../query/units';
import { wasteAddress } from '../state/advice';
import { countOf } from '../state/chart';
import { type Finding, regressionAddress } from '../state/regressions';
import { utc } from '../state/session';
import { now } from '../state/time';

export interface Item {
  topic: string;
  /** It is a regression, and has not ended. */
  isOpen: boolean;
  headline: string;
  cause: string;
  /** The remedy of waste, or the remark on a notice. A finding has its remedy on its own page. */
  note?: string;
  age?: { text: string; title: string };
  address: string;
}

/** Bytes and cores have no common order. A leak is first, because it ends in a crash. The causes of a deploy stay together. */
function ordered(findings: readonly Finding[]): Finding[] {
  const groups = new Map<string, Finding[]>();
  for (const one of findings) groups.set(one.group, [...(groups.get(one.group) ?? []), one]);
  const leaks = (causes: Finding[]) => Number(causes.some(({ topic }) => topic === 'leak'));
  return [...groups.values()].sort((a, b) => leaks(b) - leaks(a)).flat();
}

export function itemsOfFindings(findings: readonly Finding[]): Item[] {
  return ordered(findings).map((finding) => ({
    topic: TOPICS[finding.topic],
    isOpen: isOpenRegression(finding),
    headline: finding.headline,
    cause: finding.cause ? [shortCause(finding), ...describeConfinement(finding)].join(', ') : '',
    ...(finding.isNotice && { note: NOTICE }),
    age: { text: describeAge(finding, now.value), title: `Since ${formatInstant(finding.sinceMs, utc.value)}` },
    address: regressionAddress(finding),
  }));
}

function describeWaste({ rule, title, caller, otherCallers }: Advice): string {
  if (!caller) return title;
  if (rule === GARBAGE_COLLECTION) return `${title}. Most is allocated in ${shortName(caller)}`;
  const others = otherCallers > 0 ? `, like ${countOf(otherCallers, 'other function')}` : '';
  return `${shortName(caller)} ${title.charAt(0).toLowerCase()}${title.slice(1)}${others}`;
}

export function itemOfWaste(waste: Advice): Item {
  return {
    topic: 'Waste',
    isOpen: false,
    headline: `${waste.service} spends ${formatShare(waste.share, 1)} of its CPU on needless work`,
    cause: describeWaste(waste),
    note: waste.remedy,
    address: wasteAddress(waste),
  };
}
