import { useState } from 'preact/hooks';
import { ALL_FUNCTIONS, type Regression } from '../api/regressions';
import { formatInstant } from '../query/time';
import { formatShare, formatSides } from '../query/units';
import { regressions, utc } from '../state/session';
import { Facts } from './facts';
import { FunctionLink } from './function-name';
import { Problem } from './notices';
import { describeCause, formatAffected, formatCost, formatSlowdown, notesOf } from './regression-row';

function describeState({ state, ended, acceptedBy }: Regression): string {
  if (state === 'accepted') return `accepted${acceptedBy && ` by ${acceptedBy}`}`;
  return state === 'resolved' && ended ? `resolved ${formatInstant(ended, utc.value)}` : state;
}

function sizeOf(regression: Regression): [title: string, text: string] {
  const { before, after, waiting, unit } = regression;
  if (waiting) return ['Waiting', formatSides(waiting.before, waiting.after, unit)];
  if (regression.function === ALL_FUNCTIONS) return ['Increase', formatSlowdown(regression)];
  return [
    'Share of the service',
    `${formatShare(before.share, 1)} → ${formatShare(after.share, 1)} ± ${formatShare(after.error, 1)}`,
  ];
}

export function RegressionFacts({ regression }: { regression: Regression }) {
  const { type, kind, since, state, caller, endpoint, instanceNames, waiting } = regression;
  const everywhere = regression.function === ALL_FUNCTIONS;
  const notes = notesOf(regression).join(' · ');
  const call = regression.call || (caller && regression.function);
  return (
    <section class="card regression-facts" aria-label="Facts">
      <Facts
        of={[
          ['Cost of all instances', formatCost(regression)],
          [
            'State',
            <span key="state" class={state === 'open' ? 'grew' : ''}>
              {describeState(regression)}
            </span>,
          ],
          sizeOf(regression),
          [kind === 'deploy' ? 'Deploy' : 'Change', describeCause(regression)],
          ['Affected', [formatAffected(regression), instanceNames.join(', ')].filter(Boolean).join(': ')],
          ['Since', formatInstant(since, utc.value)],
          ['Profile', type.title],
          ...(call ? [['Calls', <FunctionLink key="call" name={call} />] as const] : []),
          ...(endpoint ? [['Endpoint', endpoint] as const] : []),
          ...(notes ? [[everywhere ? 'Note' : 'Runtime', notes] as const] : []),
        ]}
      />
      {!everywhere && !waiting && (
        <p class="quiet">
          The share {caller ? 'is that of the library code' : 'includes callees'}. ± is the 95 % interval.
        </p>
      )}
    </section>
  );
}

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
