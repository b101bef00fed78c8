import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Regression } from '../api/regressions';
import { Problem } from '../components/notices';
import { Traffic } from '../components/traffic';
import { formatInstant } from '../query/time';
import { regressions, utc } from '../state/session';
import { now } from '../state/time';
import { describeAge, describeConfinement, NOTICE, shortCause, TOPICS, toneOfFindings } from './words';

/** Accepts an open regression, or opens an accepted one again. */
export function AcceptButton({ regression: { id, state }, onDone }: { regression: Regression; onDone(): void }) {
  const [error, setError] = useState<Error>();
  const toggle = () => {
    setError(undefined);
    regressions.setAccepted(id, state === 'open').then(onDone, setError);
  };
  return (
    <>
      <button type="button" onClick={toggle} title={state === 'open' ? 'Ends the alert. You can undo it.' : undefined}>
        {state === 'open' ? 'Accept as the new normal' : 'Open again'}
      </button>
      {error && <Problem error={error} />}
    </>
  );
}

function describeCause(regression: Regression): string {
  const { source } = regression;
  const line = source ? [`at ${source.file.replace(/^.*[/\\]/, '')}:${source.line}`] : [];
  return `${[shortCause(regression), ...line, ...describeConfinement(regression)].join(', ')}.`;
}

/** The answer: one sentence with one size, then the line, the parts of the size and the remedy. `children` are its actions. */
export function FindingHead({ regression, children }: { regression: Regression; children: ComponentChildren }) {
  const { topic, sinceMs, headline, cause, traffic, parts, remedy } = regression;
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
      <div class="controls">{children}</div>
    </header>
  );
}
