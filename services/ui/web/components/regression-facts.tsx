import { useState } from 'preact/hooks';
import type { Estimate, Regression } from '../api/regressions';
import { formatInstant } from '../query/time';
import { formatShare } from '../query/units';
import { regressions, utc } from '../state/session';
import { Facts } from './facts';
import { Problem } from './notices';
import { describeCause, formatAffected, formatCost } from './regression-row';

const formatEstimate = ({ share, error }: Estimate) => `${formatShare(share, 1)} ± ${formatShare(error, 1)}`;

function describeState({ state, ended, acceptedBy }: Regression): string {
  if (state === 'accepted') return `accepted${acceptedBy && ` by ${acceptedBy}`}`;
  return state === 'resolved' && ended ? `resolved ${formatInstant(ended, utc.value)}` : state;
}

export function RegressionFacts({ regression }: { regression: Regression }) {
  const { type, kind, before, after, since, state } = regression;
  return (
    <section class="card regression-facts" aria-label="Facts">
      <Facts
        of={[
          ['Cost', formatCost(regression)],
          [
            'State',
            <span key="state" class={state === 'open' ? 'grew' : ''}>
              {describeState(regression)}
            </span>,
          ],
          ['Share before', formatEstimate(before)],
          ['Share after', formatEstimate(after)],
          [kind === 'deploy' ? 'Deploy' : 'Change', describeCause(regression)],
          ['Affected', formatAffected(regression)],
          ['Since', formatInstant(since, utc.value)],
          ['Profile', type.title],
        ]}
      />
      <p class="quiet">Shares are of the whole service and include callees. ± is the 95 % interval.</p>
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
