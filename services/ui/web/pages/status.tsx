import { useEffect, useMemo } from 'preact/hooks';
import { has, type Sample } from '../api/metrics';
import { type Going, type Retention, Status, type StoredBlocks } from '../api/status';
import { Card, Facts, Table } from '../components/facts';
import { Losses } from '../components/losses';
import { Members } from '../components/members';
import { Answer } from '../components/notices';
import { ChooseOneTenant } from '../components/one-tenant';
import { Refusals } from '../components/refusals';
import { RefusedPeers } from '../components/refused-peers';
import { buildFacts, Compaction, Queries, RefusedCredentials, ServerFacts } from '../components/server-facts';
import { Targets } from '../components/targets';
import { diskFacts } from '../query/disk';
import { formatDuration, formatMoment, zoneName } from '../query/time';
import { formatBytes, formatCount } from '../query/units';
import { type Loaded, useLoad } from '../state/load';
import { isPrivateServer } from '../state/private-token';
import { client, may, severalTenants, tenant, tenantAllowed, utc } from '../state/session';
import { refresh } from '../state/time';

const LOOK_AGAIN_MS = 10_000;
const NEWEST_BLOCKS = 50;

function GoingTable({ title, rows }: { title: string; rows: readonly Going[] }) {
  if (rows.length === 0) return null;
  const zone = zoneName(utc.value);
  return (
    <>
      <h3>{title}</h3>
      <Table
        caption={title}
        head={['Block', 'Why', 'Size', `Hidden (${zone})`, `Deleted (${zone})`]}
        rows={rows.map((row) => [
          <code key="id">{row.id}</code>,
          row.why,
          formatBytes(row.bytes),
          row.hiddenAt ? formatMoment(row.hiddenAt, utc.value) : 'already',
          formatMoment(row.deletedAt, utc.value),
        ])}
      />
    </>
  );
}

function NoCompactor() {
  return <p class="quiet">Only processes with the role compactor know this: open the page there.</p>;
}

function Blocks({ of }: { of: Loaded<StoredBlocks | null> }) {
  const who = tenant.value;
  return (
    <Card title={`Stored blocks${who ? ` of ${who}` : ''}`} wide>
      <Answer of={of}>
        {(stored) =>
          stored === null ? (
            <NoCompactor />
          ) : (
            <>
              <Facts
                of={[
                  ['Blocks', formatCount(stored.total.blocks)],
                  ['Size', formatBytes(stored.total.bytes)],
                  ['Profiles', formatCount(stored.total.profiles)],
                ]}
              />
              {stored.newest.length === 0 ? (
                <p class="quiet">
                  Profiles are written to blocks every few minutes; until then they are in memory and in the write-ahead
                  log.
                </p>
              ) : (
                <Table
                  caption="Blocks, the newest first"
                  head={['Block', `From (${zoneName(utc.value)})`, 'Until', 'Level', 'Services', 'Profiles', 'Size']}
                  rows={stored.newest.map((b) => [
                    <code key="id">{b.id}</code>,
                    formatMoment(b.from, utc.value),
                    formatMoment(b.until, utc.value),
                    b.quarantined ? `${b.level}, set aside: ${b.quarantined}` : String(b.level),
                    b.services.length > 3
                      ? `${b.services.slice(0, 3).join(', ')} and ${b.services.length - 3} more`
                      : b.services.join(', '),
                    formatCount(b.profiles),
                    formatBytes(b.bytes),
                  ])}
                />
              )}
              {stored.total.blocks > stored.newest.length && (
                <p class="quiet pad">{stored.total.blocks - stored.newest.length} more.</p>
              )}
            </>
          )
        }
      </Answer>
    </Card>
  );
}

function RetentionPlan({ of, samples }: { of: Loaded<Retention | null>; samples: readonly Sample[] }) {
  return (
    <Card title="Retention" wide>
      <Answer of={of}>
        {(plan) =>
          plan === null ? (
            <NoCompactor />
          ) : (
            <>
              <Facts
                of={[
                  [
                    'Profiles are kept for',
                    plan.enabled && plan.seconds > 0 ? formatDuration(plan.seconds * 1000) : 'ever',
                  ],
                  ['Size of all blocks', formatBytes(plan.totalBytes)],
                  ...diskFacts(samples),
                ]}
              />
              <GoingTable title="Removed by the next cleanup" rows={plan.due} />
              <GoingTable title="Hidden already, deleted soon" rows={plan.marked} />
              <GoingTable title="Next to expire" rows={plan.next} />
            </>
          )
        }
      </Answer>
    </Card>
  );
}

/** The state of the server and of the tenant's data, as far as the credential may see it. */
export function StatusPage() {
  const status = useMemo(() => new Status(client), []);
  useEffect(() => {
    const timer = setInterval(refresh, LOOK_AGAIN_MS);
    return () => clearInterval(timer);
  }, []);
  const who = tenant.value;
  const reader = may('reader') && tenantAllowed.value && severalTenants.value.length === 0;
  const build = useLoad('build', (signal) => status.build(signal));
  const reading = useLoad(may('monitor') ? 'metrics' : undefined, (signal) => status.metrics(signal));
  const settings = useLoad(may('admin') ? 'settings' : undefined, (signal) => status.changedSettings(signal));
  const limits = useLoad(reader ? `${who} limits` : undefined, (signal) => status.limits(signal));
  const blocks = useLoad(reader ? `${who} blocks` : undefined, (signal) => status.blocks(NEWEST_BLOCKS, signal));
  const retention = useLoad(reader ? `${who} retention` : undefined, (signal) => status.retention(signal));
  const intake = useLoad(may('reader') ? 'targets' : undefined, (signal) => status.targets(signal)).data;
  const monitor = may('monitor') && reading.data !== null;
  const admin = may('admin') && settings.data !== null;
  const links = [
    ['ready', 'ready'],
    ...(monitor ? [['metrics', 'metrics']] : []),
    ...(admin ? [['config', 'config']] : []),
    ['api/v1/status/buildinfo', 'build'],
  ];
  return (
    <div class="status">
      <Card title="Server" wide>
        <Answer of={build}>
          {(version) =>
            monitor ? (
              <Answer of={reading}>{(data) => data && <ServerFacts build={version} reading={data} />}</Answer>
            ) : (
              <Facts of={buildFacts(version)} />
            )
          }
        </Answer>
        {reading.data === null && (
          <p class="quiet">This port has no metrics, members and settings: see the admin port.</p>
        )}
        {!may('admin') && (
          <p class="quiet">
            {may('monitor') ? '' : 'Traffic and queries need the role monitor. '}Members and settings need the role
            admin.
          </p>
        )}
        {severalTenants.value.length > 0 && (
          <p class="quiet">
            <ChooseOneTenant what="Blocks, losses and limits" />
          </p>
        )}
        <p class="links">
          {/* A link cannot send the token of a private server. */}
          {(isPrivateServer ? [] : links).map(([path, title]) => (
            <a key={path} href={client.base + path}>
              {title}
            </a>
          ))}
        </p>
      </Card>
      {intake && <Refusals intake={intake} />}
      {intake && <RefusedPeers peers={intake.refused} />}
      {reader && <Losses status={status} />}
      {monitor && (
        <>
          <Card title="Refused credentials since the start">
            <Answer of={reading}>{(data) => data && <RefusedCredentials samples={data.samples} />}</Answer>
          </Card>
          <Card title="Queries since the start">
            <Answer of={reading}>{(data) => data && <Queries samples={data.samples} />}</Answer>
          </Card>
        </>
      )}
      {intake && <Targets data={intake} />}
      {admin && <Members status={status} />}
      {reader && <Blocks of={blocks} />}
      {reading.data && has(reading.data.samples, 'pyroscope_compactor_runs_started_total') && (
        <Card title="Compaction" wide>
          <Compaction samples={reading.data.samples} />
        </Card>
      )}
      {reader && <RetentionPlan of={retention} samples={reading.data?.samples ?? []} />}
      {admin && (
        <Card title="Settings that differ from the defaults">
          <Answer of={settings}>{(text) => <pre>{text?.trim() || 'None.'}</pre>}</Answer>
        </Card>
      )}
      {reader && (
        <Card title={`Limits${who ? ` of ${who}` : ''}`}>
          <Answer of={limits}>
            {(all) => (
              <details>
                <summary>{all.length} limits</summary>
                <Facts of={all} />
              </details>
            )}
          </Answer>
        </Card>
      )}
    </div>
  );
}
