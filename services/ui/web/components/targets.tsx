import type { Status, Target } from '../api/status';
import { formatCount } from '../query/units';
import { useLoad } from '../state/load';
import { Card, Table } from './facts';

function row(target: Target) {
  return [
    target.service,
    <code key="target">{target.target}</code>,
    <span key="state" class={`badge ${target.instances > 0 ? 'good' : 'bad'}`}>
      {target.instances > 0 ? `recording ${target.instances}` : 'not recording'}
    </span>,
    formatCount(target.pushed),
    formatCount(target.dropped),
    target.problems.map((message) => (
      <span key={message} class="wrap">
        {message}
      </span>
    )),
  ];
}

/** The programs that this process profiles, with what they lack. Nothing is shown if none is configured. */
export function Targets({ status }: { status: Status }) {
  const { data } = useLoad('targets', (signal) => status.targets(signal));
  if (!data || data.targets.length + data.ignored.length === 0) return null;
  return (
    <Card title="Recorded programs" wide>
      <Table
        caption="Targets of pyroscope.scrape_profiles, those with problems first"
        head={['Service', 'Target', 'State', 'Profiles', 'Dropped', 'Problems']}
        rows={[...data.targets].sort((a, b) => b.problems.length - a.problems.length).map(row)}
      />
      {data.ignored.map((warning) => (
        <p key={warning}>{warning}</p>
      ))}
    </Card>
  );
}
