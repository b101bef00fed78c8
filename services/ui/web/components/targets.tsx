import type { Intake, Target } from '../api/status';
import { formatCount } from '../query/units';
import { Card, Table } from './facts';

/** A cluster can have thousands. `flamectl targets` lists all. */
const MOST_ROWS = 100;

function row(target: Target) {
  return [
    target.service,
    <code key="target">{`${target.pod} ${target.target}`.trim()}</code>,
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

/** The programs and pods that the distributors profile, with what they lack. Nothing is shown if there are none. */
export function Targets({ data }: { data: Intake }) {
  if (data.targets.length + data.notes.length === 0) return null;
  const sorted = [...data.targets].sort((a, b) => b.problems.length - a.problems.length);
  return (
    <Card title="Recorded programs" wide>
      <Table
        caption="Targets of discovery and of pyroscope.scrape_profiles, those with problems first"
        head={['Service', 'Target', 'State', 'Profiles', 'Dropped', 'Problems']}
        rows={sorted.slice(0, MOST_ROWS).map(row)}
      />
      {sorted.length > MOST_ROWS && (
        <p class="quiet">
          {MOST_ROWS} of {formatCount(sorted.length)} targets. <code>flamectl targets</code> lists all.
        </p>
      )}
      {data.notes.map((warning) => (
        <p key={warning}>{warning}</p>
      ))}
    </Card>
  );
}
