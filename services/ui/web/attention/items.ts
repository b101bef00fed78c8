/** The rows of the list "Needs attention": findings and waste, in one form. */

import type { Advice } from '../api/answers';
import { ownFunction } from '../api/regressions';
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
  /** The remedy of waste, or the further causes and the remark on a notice. A finding has its remedy on its own page. */
  note?: string;
  age?: { text: string; title: string };
  address: string;
}

/** Returns the causes of each incident, with its leading cause first. A notice keeps its own row beside a regression. */
function incidentsOf(findings: readonly Finding[]): { leader: Finding; further: Finding[] }[] {
  const leads = (leader: Finding, one: Finding) =>
    one.partOf === leader.id && one.state === leader.state && one.isNotice === leader.isNotice;
  const leaders = findings.filter((one) => !findings.some((other) => leads(other, one)));
  return leaders.map((leader) => ({ leader, further: findings.filter((one) => leads(leader, one)) }));
}

/** Bytes and cores have no common order. A leak is first, because it ends in a crash. The findings of a deploy stay together. */
function ordered(findings: readonly Finding[]): Finding[] {
  const groups = new Map<string, Finding[]>();
  for (const one of findings) groups.set(one.group, [...(groups.get(one.group) ?? []), one]);
  const leaks = (causes: Finding[]) => Number(causes.some(({ topic }) => topic === 'leak'));
  return [...groups.values()].sort((a, b) => leaks(b) - leaks(a)).flat();
}

function describeFurther(further: readonly Finding[]): string {
  const causes = further.map((one) => `${shortName(ownFunction(one))} (${TOPICS[one.topic].toLowerCase()})`);
  return causes.length > 0 ? `Also: ${causes.join(', ')}.` : '';
}

export function itemsOfFindings(findings: readonly Finding[]): Item[] {
  return incidentsOf(ordered(findings)).map(({ leader, further }) => ({
    topic: TOPICS[leader.topic],
    isOpen: isOpenRegression(leader),
    headline: leader.headline,
    cause: leader.cause ? [shortCause(leader), ...describeConfinement(leader)].join(', ') : '',
    note: [describeFurther(further), leader.isNotice && NOTICE].filter(Boolean).join(' '),
    age: { text: describeAge(leader, now.value), title: `Since ${formatInstant(leader.sinceMs, utc.value)}` },
    address: regressionAddress(leader),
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
