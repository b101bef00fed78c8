import type { Loss, Status } from '../api/status';
import { formatMoment, zoneName } from '../query/time';
import { useLoad } from '../state/load';
import { may, tenant, utc } from '../state/session';
import { Confirm } from './confirm';
import { Card, Table } from './facts';
import { Answer } from './notices';

const HOLES: Record<string, string> = {
  unsummarised: 'Profiles that were deleted before they had a summary',
  late: 'Profiles that arrived after their hour had expired',
  deletion: 'Profiles that a deletion could not tell apart',
  lost: 'A damaged or missing summary',
};

const SPACE: Record<string, string> = {
  disk: 'Profiles that were deleted for a full disk',
  size: 'Profiles that were deleted for the size limit',
};

function describe({ kind, name }: Loss): string {
  if (kind === 'space') return SPACE[name] ?? name;
  if (kind === 'hole') return HOLES[name] ?? name;
  return kind === 'log' ? `Unflushed profiles of ${name}` : `Block ${name}`;
}

/** The times whose answers are partial because data is gone. Without any, it shows nothing. */
export function Losses({ status }: { status: Status }) {
  const found = useLoad(`${tenant.value} losses`, (signal) => status.losses(signal));
  const accept = async () => {
    await status.acceptLosses();
    found.retry();
  };
  if (!found.error && !found.data?.length) return null;
  return (
    <Card title="Losses" wide>
      <Answer of={found}>
        {(losses) => (
          <>
            <p>Answers over these times are partial, until the data returns or the losses are accepted.</p>
            <Table
              caption="Losses, the oldest first"
              head={['What is missing', `From (${zoneName(utc.value)})`, 'Until', 'Services']}
              rows={losses.map((loss) => [
                <span key="what" class="wrap">
                  {describe(loss)}
                </span>,
                formatMoment(loss.from, utc.value),
                formatMoment(loss.until, utc.value),
                <span key="services" class="wrap">
                  {loss.services.join(', ') || 'any'}
                </span>,
              ])}
            />
            {may('manager') && (
              <Confirm action="Accept" label="Accept all losses" run={accept}>
                Answers then lack these profiles without a warning. This cannot be undone.
              </Confirm>
            )}
          </>
        )}
      </Answer>
    </Card>
  );
}
