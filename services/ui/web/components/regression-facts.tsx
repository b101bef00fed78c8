import { useState } from 'preact/hooks';
import { ALL_FUNCTIONS, type Regression } from '../api/regressions';
import { formatInstant } from '../query/time';
import { formatShare } from '../query/units';
import { regressions, utc } from '../state/session';
import { Facts } from './facts';
import { FunctionLink } from './function-name';
import { Problem } from './notices';
import { describeCause, formatAffected, formatCost, formatSlowdown, notesOf } from './regression-row';

function describeState({ state, ended, acceptedBy }: Regression): string {
  if (state === 'accepted') return `accepted${acceptedBy && ` by ${acceptedBy}`}`;
  return state === 'resolved' && ended ? `resolved ${formatInstant(ended, utc.value)}` : state;
}

export function RegressionFacts({ regression }: { regression: Regression }) {
  const { type, kind, before, after, since, state, caller } = regression;
  const everywhere = regression.function === ALL_FUNCTIONS;
  const notes = notesOf(regression).join(' · ');
  const size: [string, string][] = everywhere
    ? [['Increase', formatSlowdown(regression)]]
    : [
        [
          'Share of the service',
          `${formatShare(before.share, 1)} → ${formatShare(after.share, 1)} ± ${formatShare(after.error, 1)}`,
        ],
      ];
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
          ...size,
          [kind === 'deploy' ? 'Deploy' : 'Change', describeCause(regression)],
          ['Affected', formatAffected(regression)],
          ['Since', formatInstant(since, utc.value)],
          ['Profile', type.title],
          ...(caller ? [['Called by', <FunctionLink key="caller" name={caller} />] as const] : []),
          ...(notes ? [[everywhere ? 'Note' : 'Runtime', notes] as const] : []),
        ]}
      />
      {!everywhere && <p class="quiet">The share includes callees. ± is the 95 % interval.</p>}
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
