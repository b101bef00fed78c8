/** What the metrics of the server say, in words. */

import { useRef } from 'preact/hooks';
import { has, quantile, type Sample, sum, sumBy } from '../api/metrics';
import type { Build, Reading } from '../api/status';
import { formatInstant } from '../query/time';
import { formatBytes, formatCount, formatNanos } from '../query/units';
import { utc } from '../state/session';
import { Facts, Table } from './facts';

const RECEIVED = 'pyroscope_distributor_profiles_received_total';
const STORED = 'flamestore_distributor_stored_profiles_total';
const REFUSED = 'flamestore_distributor_refused_profiles_total';
const DURATION = 'pyroscope_query_frontend_duration_seconds';

/** In a cluster, the process that serves the page may not be one that gets the pushes. */
const isDistributor = (samples: readonly Sample[]) => has(samples, 'pyroscope_distributor_replication_factor');

const CREDENTIAL_REASONS: Record<string, string> = {
  missing: 'no credential',
  unknown_token: 'an unknown token',
  wrong_password: 'a wrong name or password',
  expired: 'an expired secret',
  malformed: 'an Authorization header that cannot be read',
  several_headers: 'several Authorization headers',
  missing_role: 'a credential without the role writer',
  no_grant: 'a JWT without a grant',
  foreign_tenant: 'a tenant that the credential lacks',
  no_tenant: 'no tenant',
  invalid_jwt: 'an invalid JWT',
  keys_unavailable: 'the keys for JWTs could not be loaded',
  busy: 'too many password checks at once',
};

/** The rate of a counter since the reading before. */
function useRate(reading: Reading, name: string): string {
  const before = useRef<Reading | undefined>(undefined);
  const last = useRef<Reading | undefined>(undefined);
  if (reading !== last.current) {
    before.current = last.current;
    last.current = reading;
  }
  const earlier = before.current;
  if (!earlier) return 'measuring…';
  const grown = sum(reading.samples, name) - sum(earlier.samples, name);
  return `${formatCount(grown / ((reading.at - earlier.at) / 1000))}/s`;
}

export function buildFacts({ version, revision, branch, isOptimized }: Build): (readonly [string, string])[] {
  const source = [revision, branch].filter((part) => part && part !== 'unknown').join(' on ');
  return [
    ['Version', version],
    ...(source ? [['Revision', source] as const] : []),
    ...(isOptimized ? [] : [['Build', 'not optimised, so too slow for real loads'] as const]),
  ];
}

export function ServerFacts({ build, reading }: { build: Build; reading: Reading }) {
  const { samples } = reading;
  const rate = useRate(reading, RECEIVED);
  const started = sum(samples, 'process_start_time_seconds') * 1000;
  const pushes = [
    ['Profiles coming in', rate],
    ['Profiles stored since the start', formatCount(sum(samples, STORED))],
    ['Profiles refused since the start', formatCount(sum(samples, REFUSED))],
  ] as const;
  return (
    <Facts
      of={[
        ...buildFacts(build),
        ['Up since', formatInstant(started, utc.value)],
        ['Memory', formatBytes(sum(samples, 'process_resident_memory_bytes'))],
        ...(isDistributor(samples) ? pushes : []),
        ['Damaged objects found by this process', formatCount(sum(samples, 'flamestore_corrupt_objects_total'))],
      ]}
    />
  );
}

export function RefusedCredentials({ samples }: { samples: readonly Sample[] }) {
  const ofWriters = samples.filter(({ labels }) => labels.role === 'writer');
  const pushes = sumBy(ofWriters, 'flamestore_auth_refused_total', 'reason');
  if (pushes.length === 0) {
    return (
      <p class="quiet">
        {isDistributor(samples) ? 'None.' : 'Only processes with the role distributor know this: see their metrics.'}
      </p>
    );
  }
  return (
    <Table
      caption="Pushes that were refused for their credentials, by reason"
      head={['Reason', 'Pushes']}
      rows={pushes.map(([reason, count]) => [
        <span key="reason" class="wrap">
          {CREDENTIAL_REASONS[reason]} <code class="quiet">{reason}</code>
        </span>,
        formatCount(count),
      ])}
    />
  );
}

export function Queries({ samples }: { samples: readonly Sample[] }) {
  const counts = sumBy(samples, `${DURATION}_count`, 'method');
  const waiting = sum(samples, 'pyroscope_query_scheduler_queue_length');
  const running = sum(samples, 'pyroscope_query_frontend_queries_in_progress');
  if (counts.length === 0) return <p class="quiet">None yet.</p>;
  return (
    <>
      <p class="quiet">
        {formatCount(running)} running, {formatCount(waiting)} waiting.
      </p>
      <Table
        caption="Queries by method"
        head={['Method', 'Number', 'Mean', '95 % within']}
        rows={counts.map(([method, count]) => {
          const within = quantile(samples, DURATION, { method }, 0.95) ?? 0;
          return [
            <code key="method">{method.replace(/^.*service_/, '')}</code>,
            formatCount(count),
            formatNanos((sum(samples, `${DURATION}_sum`, { method }) / count) * 1e9),
            Number.isFinite(within) ? formatNanos(within * 1e9) : 'longer',
          ];
        })}
      />
    </>
  );
}

export function Compaction({ samples }: { samples: readonly Sample[] }) {
  const count = (name: string) => formatCount(sum(samples, `pyroscope_compactor_${name}`));
  const last = sum(samples, 'pyroscope_compactor_last_successful_run_timestamp_seconds') * 1000;
  return (
    <Facts
      of={[
        ['Last successful run', last > 0 ? formatInstant(last, utc.value) : 'none yet'],
        ['Compactions since the start', count('group_compaction_runs_completed_total')],
        ['Failed', count('group_compactions_failures_total')],
        ['Blocks marked for deletion', count('blocks_marked_for_deletion_total')],
        ['Blocks deleted', count('blocks_cleaned_total')],
      ]}
    />
  );
}
