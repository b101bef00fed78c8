import type { ComponentChildren } from 'preact';
import type { Breakdown } from '../api/answers';
import { type Amounts, amountsOfEach, basisOf, type Comparison, nameAmong, unitOfSides } from '../api/comparison';
import { callsOf } from '../api/place';
import { describeAllRequests, describeTraffic } from '../api/traffic';
import { columnUnit, formatChange, formatDifference, formatSides, NO_DIFFERENCE, type Unit } from '../query/units';
import { Estimate } from './estimate';
import { Marks } from './marks';
import { formatInstances, formatScaling } from './side-summary';

/** The number of instances has changed if one side has so many times those of the other. */
const NOTABLE_SCALING = 1.05;
const UNDECIDED = 'undecided: the runs may have a fixed time';

interface Outcome {
  text: string;
  /** The class of the text: only a cause has a colour. */
  tone: 'grew' | 'shrank' | 'quiet';
}

/** The verdict of a comparison in a few words. */
function outcomeOf(comparison: Comparison): Outcome {
  const { verdict, change, noise, concurrent, left, rows, benchmarkAdvice, requests, areEndpoints } = comparison;
  if (benchmarkAdvice) return { text: UNDECIDED, tone: 'quiet' };
  if (verdict === 'no-data') return { text: left.coverage === 0 ? 'no baseline' : 'nothing to compare', tone: 'quiet' };
  const all = requests?.allRequests;
  if (all && verdict !== 'changed')
    return { text: describeAllRequests(all), tone: all.verdict === 'cost-more' ? 'grew' : 'quiet' };
  if (verdict === 'unchanged') {
    if (change !== null && Math.abs(change) > noise)
      return { text: 'changed, but no single function explains it', tone: 'quiet' };
    const hasMoved = !areEndpoints && rows.some(({ kind }) => kind === 'moved');
    return { text: hasMoved ? 'code moved' : 'within usual variation', tone: 'quiet' };
  }
  if (verdict === 'changed') {
    const tone = rows[0]?.kind === 'faster' ? 'shrank' : 'grew';
    return { text: `a function ${tone}`, tone };
  }
  const direction = verdict === 'grew-alike' ? 'grew' : 'shrank';
  // Sides that ran at the same time had about the same load, unless their counts tell.
  return { text: `most ${direction} alike`, tone: concurrent && !requests ? direction : 'quiet' };
}

function scalingOf({ left, right }: Comparison): 'more' | 'fewer' | undefined {
  if (right.instances > NOTABLE_SCALING * left.instances) return 'more';
  return left.instances > NOTABLE_SCALING * right.instances ? 'fewer' : undefined;
}

/** The likely reason why most functions moved together, unless it is the load of the service. */
function reasonOfRest(comparison: Comparison): string | undefined {
  if (!comparison.breakdown) return undefined;
  const { before, after } = comparison.breakdown.rest;
  if (comparison.requests?.allRequests?.verdict === 'cost-more') return 'all requests alike';
  if (comparison.areRuns) return 'in no single function';
  const scaling = scalingOf(comparison);
  return scaling === (after > before ? 'fewer' : 'more') ? `load spread over ${scaling} instances` : undefined;
}

function describeTotal(comparison: Comparison): string {
  const { left, right } = comparison;
  const instances = scalingOf(comparison)
    ? formatScaling(left.instances, right.instances)
    : formatInstances(right.instances);
  return `${formatSides(left.mean, right.mean, unitOfSides(comparison))} in total, ${instances}`;
}

/** The name of all stacks that no cause explains. */
export function titleOfRest(comparison: Comparison, { rest, isLoad }: Breakdown): string {
  const { concurrent, type } = comparison;
  if (!isLoad) return 'everything else';
  // Sides that ran at the same time had about the same load, and a level is no work.
  if (concurrent || !type.cumulative) return 'everything else alike';
  return reasonOfRest(comparison) ?? (rest.after > rest.before ? 'more load' : 'less load');
}

/** `site.index → strings.Map` */
function titleOfCause(comparison: Comparison, name: string): string {
  const calls = callsOf(comparison.rows.find((row) => row.name === name) ?? { name });
  return calls.map(nameAmong(comparison)).join(' → ');
}

/** The parts add up to the change of the cost. */
function explain(comparison: Comparison, unit: Unit): string {
  if (comparison.benchmarkAdvice) return UNDECIDED;
  const { verdict, concurrent, type, breakdown, requests } = comparison;
  const [cause, ...others] = breakdown?.causes ?? [];
  if (breakdown && cause) {
    const part = (title: string, all: readonly Amounts[]) => {
      const sum = (side: keyof Amounts) => all.reduce((total, one) => total + one[side], 0);
      return `${title} ${formatDifference(sum('before'), sum('after'), unit)}`;
    };
    const more = [...others, ...(breakdown.otherCauses ? [breakdown.otherCauses] : [])];
    const second = more.length === 1 && others[0] ? titleOfCause(comparison, others[0].name) : 'other causes';
    const rest = part(titleOfRest(comparison, breakdown), [breakdown.rest]);
    return [
      part(titleOfCause(comparison, cause.name), [cause]),
      ...(more.length > 0 ? [part(second, more)] : []),
      ...(rest.endsWith(NO_DIFFERENCE) ? [] : [rest]),
    ].join(', ');
  }
  const { text } = outcomeOf(comparison);
  if (verdict === 'unchanged' || requests?.allRequests) return text;
  if (comparison.areRuns) return `${text}, in no single function`;
  if (concurrent && !requests) return `${text}, although both sides ran at the same time`;
  return type.cumulative ? `${text}, as with ${reasonOfRest(comparison) ?? 'a change of load'}` : text;
}

interface Props {
  comparison: Comparison;
  growthLink: string;
  /** The findings of these sides. Their sizes are measured over other times. */
  findings?: ComponentChildren;
}

/** The change of the total or of the cost for each instance, and its explanation. */
export function Verdict({ comparison, growthLink, findings }: Props) {
  const { type, left, right, verdict, breakdown, areRuns, totalChange, warnings, benchmarkAdvice } = comparison;
  if (verdict === 'no-data') return null;
  const { requests } = comparison;
  const besides = breakdown?.causes.length ? requests?.allRequests : undefined;
  const { tone } = outcomeOf(comparison);
  const each = amountsOfEach(comparison);
  // The total of one instance would repeat its cost.
  const leadsWithTotal =
    typeof totalChange === 'number' && !areRuns && Math.max(left.instances, right.instances) > NOTABLE_SCALING;
  const lead = leadsWithTotal ? { before: left.mean, after: right.mean } : each;
  const parts = breakdown ? [breakdown.rest, ...breakdown.causes] : [];
  const amounts = [each, ...parts].flatMap(({ before, after }) => [before, after]);
  const unit = columnUnit(unitOfSides(comparison), amounts);
  const ofEach = `${formatSides(each.before, each.after, unit)} ${basisOf(comparison)}`;
  // A function can grow while the whole shrinks.
  const agrees = lead.after > lead.before === (tone === 'grew');
  return (
    <header class="card-head verdict">
      {requests && (
        <span class="traffic">
          {describeTraffic(requests)}
          {besides && ` Besides, ${describeAllRequests(besides)}.`}
        </span>
      )}
      <h2 class={agrees || tone === 'quiet' ? tone : ''}>{formatChange(lead.before, lead.after)}</h2>
      <span>
        {findings && 'over the times that are shown: '}
        {leadsWithTotal ? describeTotal(comparison) : ofEach}
      </span>
      {(left.isEstimate || right.isEstimate) && <Estimate />}
      <span>
        {leadsWithTotal && <span class="quiet">{ofEach}: </span>}
        <span class="mean">{explain(comparison, unit)}</span>
      </span>
      {findings}
      {!type.cumulative && lead.after > lead.before && (
        <a href={growthLink} data-page title="A comparison cannot tell a leak from more use">
          Does it keep growing?
        </a>
      )}
      <Marks of={[left, right]} />
      {benchmarkAdvice && <span class="incomplete">{benchmarkAdvice}</span>}
      {warnings.includes('warming-up') && (
        <span class="incomplete">
          The runtime compiles more than before, as it does after a start. That is not counted as a cause.
        </span>
      )}
      {warnings.includes('unused-requests') && (
        <span class="incomplete">
          The counts of requests are not used: they do not cover both sides, or lack a label of the selection.
        </span>
      )}
      {warnings.includes('unsampled') && (
        <span class="incomplete">
          The sides differ in their time without a stack, as on a busy machine. Only the total counts that change.
        </span>
      )}
      {warnings.includes('truncated') && (
        <span class="warning">The profiles are too large: small functions are missing.</span>
      )}
    </header>
  );
}
