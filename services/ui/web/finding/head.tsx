import type { ComponentChildren } from 'preact';
import type { Regression } from '../api/regressions';
import { Traffic } from '../components/traffic';
import { formatInstant } from '../query/time';
import type { Finding } from '../state/regressions';
import { utc } from '../state/session';
import { now } from '../state/time';
import { FindingLink } from './link';
import {
  describeAcceptance,
  describeAge,
  describeConfinement,
  NOTICE,
  shortCause,
  TOPICS,
  toneOfFindings,
} from './words';

function describeCause(regression: Regression): string {
  const { source } = regression;
  const line = source ? [`at ${source.file.replace(/^.*[/\\]/, '')}:${source.line}`] : [];
  return `${[shortCause(regression), ...line, ...describeConfinement(regression)].join(', ')}.`;
}

interface Props {
  regression: Regression;
  /** The other causes of its incident. */
  others: readonly Finding[];
  children: ComponentChildren;
}

/** The answer: one sentence with one size, then the line, the parts of the size and the remedy. `children` are its actions. */
export function FindingHead({ regression, others, children }: Props) {
  const { topic, sinceMs, headline, cause, changed, traffic, parts, remedy } = regression;
  return (
    <header class="card finding-head">
      <div>
        <b class={toneOfFindings([regression])}>{TOPICS[topic]}</b>{' '}
        <span class="quiet" title={`Since ${formatInstant(sinceMs, utc.value)}`}>
          {describeAge(regression, now.value)}
        </span>
        {regression.isNotice && <span class="quiet"> · {NOTICE}</span>}
      </div>
      <h1>{headline}</h1>
      {cause && <p class="cause">{describeCause(regression)}</p>}
      {changed && (
        <p class="parts">
          <b>Changed:</b> {changed}
        </p>
      )}
      {traffic && (
        <p class="parts">
          <Traffic lines={traffic} />
        </p>
      )}
      {parts && <p class="parts quiet">Of the change: {parts}.</p>}
      {remedy && (
        <p class="remedy">
          <b>What to do:</b> {remedy}
        </p>
      )}
      {others.map((other) => (
        <p key={other.id} class="parts">
          Also in this incident: <FindingLink finding={other} />
        </p>
      ))}
      {regression.acceptance && <p class="parts quiet">{describeAcceptance(regression.acceptance, utc.value)}</p>}
      <div class="controls">{children}</div>
    </header>
  );
}
