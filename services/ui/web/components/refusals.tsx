import type { Intake, Refusal } from '../api/status';
import { formatMoment, zoneName } from '../query/time';
import { formatCount } from '../query/units';
import { utc } from '../state/session';
import { Card, Table } from './facts';

const named = (name: string) => (name ? <span class="wrap">{name}</span> : <span class="quiet">unknown</span>);

function row(refusal: Refusal) {
  return [
    named(refusal.service),
    refusal.tenant || <span class="quiet">unknown</span>,
    formatCount(refusal.profiles),
    formatMoment(refusal.last, utc.value),
    <span key="error" class="wrap">
      {refusal.message} <code class="quiet">{refusal.reason}</code>
      <br />
      <strong>Remedy:</strong> {refusal.remedy}
    </span>,
  ];
}

export function RefusalTable({ refusals }: { refusals: readonly Refusal[] }) {
  return (
    <Table
      caption="Services with refused or dropped data in the last day, the latest first"
      head={['Service', 'Tenant', 'Profiles', `Last (${zoneName(utc.value)})`, 'Error']}
      rows={refusals.map(row)}
    />
  );
}

/** Senders discard the errors of their pushes, so this is where their owners find them. */
export function Refusals({ intake }: { intake: Intake }) {
  const { refusals, isPartial } = intake;
  return (
    <Card title="Refused or dropped profiles" wide>
      {isPartial && <p class="warning">A distributor does not answer, so this list is partial.</p>}
      {refusals.length > 0 && <RefusalTable refusals={refusals} />}
      <p class="quiet">
        {refusals.length === 0 && 'None. '}Each distributor keeps a day, until it restarts.{' '}
        <code>flamectl refusals</code> lists all rows.
      </p>
    </Card>
  );
}
