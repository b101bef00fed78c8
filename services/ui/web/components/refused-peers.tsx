import type { RefusedPeer } from '../api/status';
import { formatMoment, zoneName } from '../query/time';
import { formatCount } from '../query/units';
import { utc } from '../state/session';
import { Card, Table } from './facts';

/** A fleet can have a thousand. `flamectl targets` lists all. */
const MOST_ROWS = 100;

function row(peer: RefusedPeer) {
  return [
    <code key="address">{peer.address}</code>,
    <span key="client" class="wrap">
      {peer.userAgent}
    </span>,
    formatCount(peer.requests),
    formatMoment(peer.last, utc.value),
    <span key="why" class="wrap">
      {peer.message}
    </span>,
  ];
}

/** SDKs drop a refused push in silence, so this is where their owners find out. Nothing is shown if there are none. */
export function RefusedPeers({ peers }: { peers: readonly RefusedPeer[] }) {
  if (peers.length === 0) return null;
  return (
    <Card title="Refused clients" wide>
      <Table
        caption="Addresses that were refused in the last day, the latest first"
        head={['Address', 'Client', 'Requests', `Last (${zoneName(utc.value)})`, 'Why']}
        rows={peers.slice(0, MOST_ROWS).map(row)}
      />
      {peers.length > MOST_ROWS && (
        <p class="quiet">
          {MOST_ROWS} of {formatCount(peers.length)} clients. <code>flamectl targets</code> lists all.
        </p>
      )}
    </Card>
  );
}
