import type { Member, Status } from '../api/status';
import { roughly } from '../query/time';
import { formatShare } from '../query/units';
import { useLoad } from '../state/load';
import { Confirm } from './confirm';
import { Card, Table } from './facts';
import { Answer } from './notices';

function consequences({ id, healthy, roles }: Member): string {
  if (healthy) return `${id} is alive: it comes back with its next heartbeat.`;
  const missing = roles.some(({ name }) => name === 'ingester');
  return `${id} is removed from the tables of all members.${
    missing ? ' Profiles that only its disk has are missing in answers until it is back.' : ''
  }`;
}

function State({ member }: { member: Member }) {
  if (!member.healthy) return <span class="badge bad">unhealthy</span>;
  if (member.lacksBucket && !member.withdrawn)
    return (
      <span class="badge bad" title="Its requests to the bucket fail or get no response. Its log has the error.">
        no bucket
      </span>
    );
  if (!member.withdrawn) return <span class="badge good">{member.state.toLowerCase()}</span>;
  return (
    <span
      class="badge bad"
      title="It is cut off, cannot call the others, or has a wrong clock. Its log has the reason."
    >
      withdrawn
    </span>
  );
}

/** The processes of the cluster with their health and their shares of the rings. */
export function Members({ status }: { status: Status }) {
  const found = useLoad('members', (signal) => status.members(signal));
  const forget = async (member: Member) => {
    await status.forget(member.id);
    found.retry();
  };
  if (found.data === null) return null;
  return (
    <Card title="Members" wide>
      <Answer of={found}>
        {(table) =>
          table && (
            <Table
              caption="Processes of the cluster"
              head={['Member', 'State', 'Roles and ring shares', 'Zone', 'Version', 'Up for', 'Heartbeat', 'Action']}
              rows={table.members.map((member) => [
                <span key="id" class="wrap">
                  <strong>{member.id}</strong> <span class="quiet">{member.address}</span>
                </span>,
                <State key="state" member={member} />,
                <span key="roles" class="wrap">
                  {member.roles
                    .map(({ name, share }) => (share === undefined ? name : `${name} ${formatShare(share, 1)}`))
                    .join(', ')}
                </span>,
                member.zone || '–',
                member.version,
                roughly(table.now - member.startedAt),
                `${roughly(table.now - member.heartbeatAt)} ago`,
                table.members.length > 1 && (
                  <Confirm action="Forget" label={`Forget ${member.id}`} run={() => forget(member)}>
                    {consequences(member)}
                  </Confirm>
                ),
              ])}
            />
          )
        }
      </Answer>
    </Card>
  );
}
