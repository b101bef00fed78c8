/** The status of the server, from its API for programs. */

import { ApiError, type Client } from './client';
import { fields, list, number, string } from './decode';
import { parseMetrics, type Sample } from './metrics';

export interface Block {
  id: string;
  level: number;
  from: number;
  until: number;
  services: string[];
  profiles: number;
  bytes: number;
  /** The reason why compaction leaves it alone. */
  quarantined: string;
}

export interface StoredBlocks {
  newest: Block[];
  /** The sums of all blocks. */
  total: { blocks: number; profiles: number; bytes: number };
}

export interface Going {
  id: string;
  why: string;
  bytes: number;
  hiddenAt: number;
  deletedAt: number;
}

export interface Retention {
  enabled: boolean;
  seconds: number;
  totalBytes: number;
  due: Going[];
  marked: Going[];
  next: Going[];
}

export interface Build {
  version: string;
  revision: string;
  branch: string;
  isOptimized: boolean;
}

export interface Reading {
  at: number;
  samples: Sample[];
}

export interface Member {
  id: string;
  state: string;
  healthy: boolean;
  /** It has a fault of its own, and leaves its work to the others. */
  withdrawn: boolean;
  lacksBucket: boolean;
  address: string;
  /** With the share of the keys, where the role has a ring. */
  roles: { name: string; share?: number }[];
  zone: string;
  version: string;
  startedAt: number;
  heartbeatAt: number;
}

export interface Loss {
  kind: string;
  name: string;
  from: number;
  until: number;
  /** Empty if any service may be affected. */
  services: string[];
}

export interface Target {
  service: string;
  target: string;
  /** `NAMESPACE/NAME`, or empty. */
  pod: string;
  instances: number;
  pushed: number;
  dropped: number;
  problems: string[];
}

/** The pages of the rings, by role. */
const RINGS: Record<string, string> = {
  ingester: 'ring',
  distributor: 'distributor/ring',
  'store-gateway': 'store-gateway/ring',
  compactor: 'compactor/ring',
};

function going(value: unknown): Going {
  const g = fields(value);
  return {
    id: string(g.block),
    why: string(g.why),
    bytes: number(g.bytes),
    hiddenAt: number(g.hiddenAtMs),
    deletedAt: number(g.deletedAtMs),
  };
}

function sums(blocks: Block[]): StoredBlocks['total'] {
  return {
    blocks: blocks.length,
    profiles: blocks.reduce((sum, block) => sum + block.profiles, 0),
    bytes: blocks.reduce((sum, block) => sum + block.bytes, 0),
  };
}

/** The share that each member has of a ring. */
function shares(answer: unknown): Map<string, number> {
  return new Map(list(fields(answer).shards, fields).map(({ id, share }) => [string(id), number(share)]));
}

/** Returns `null` if this port lacks the page: the process has no such role, or only its admin port has the page. */
async function optional<T>(answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (e) {
    if (e instanceof ApiError && e.status === 404) return null;
    throw e;
  }
}

/** The requests from one address that the server has refused for one reason. */
export interface RefusedPeer {
  address: string;
  userAgent: string;
  message: string;
  requests: number;
  last: number;
}

/** The profiles of one service that were refused, or have lost a part, for one reason. */
export interface Refusal {
  /** Empty if the request had no valid credential or tenant. */
  tenant: string;
  /** Empty if the request could not be read far enough. */
  service: string;
  reason: string;
  message: string;
  remedy: string;
  profiles: number;
  last: number;
}

/** The sources of profiles, as the distributors see them. */
export interface Intake {
  targets: Target[];
  refused: RefusedPeer[];
  refusals: Refusal[];
  /** A distributor did not answer. */
  isPartial: boolean;
  notes: string[];
}

export class Status {
  constructor(private readonly client: Client) {}

  async build(signal?: AbortSignal): Promise<Build> {
    const data = fields(fields(await this.client.json('api/v1/status/buildinfo', signal)).data);
    return {
      version: string(data.version),
      revision: string(data.revision),
      branch: string(data.branch),
      isOptimized: data.optimized !== false,
    };
  }

  async metrics(signal?: AbortSignal): Promise<Reading | null> {
    const text = await optional(this.client.text('metrics', signal));
    return text === null ? null : { samples: parseMetrics(text), at: Date.now() };
  }

  changedSettings(signal?: AbortSignal): Promise<string | null> {
    return optional(this.client.text('api/v1/status/config/diff', signal));
  }

  async limits(signal?: AbortSignal): Promise<[string, string][]> {
    const limits = fields(await this.client.json('api/v1/tenant_limits', signal));
    return Object.entries(limits).map(([key, value]) => [
      key,
      typeof value === 'object' && value !== null ? JSON.stringify(value) : String(value),
    ]);
  }

  async blocks(limit: number, signal?: AbortSignal): Promise<StoredBlocks | null> {
    const answer = await optional(this.client.json(`api/v1/blocks?limit=${limit}`, signal));
    if (answer === null) return null;
    const listed = list(fields(answer).blocks, (one) => {
      const b = fields(one);
      return {
        id: string(b.block),
        level: number(b.level),
        from: number(b.minTimeMs),
        until: number(b.maxTimeMs),
        services: list(b.services, string),
        profiles: number(b.profiles),
        bytes: number(b.bytes),
        quarantined: string(b.quarantined),
      };
    });
    // A server of version 0.7 ignores the limit, and returns all blocks without their sums.
    const total = fields(fields(answer).total ?? sums(listed));
    return {
      newest: listed.sort((a, b) => b.until - a.until).slice(0, limit),
      total: { blocks: number(total.blocks), profiles: number(total.profiles), bytes: number(total.bytes) },
    };
  }

  async retention(signal?: AbortSignal): Promise<Retention | null> {
    const answer = await optional(this.client.json('api/v1/retention/plan', signal));
    if (answer === null) return null;
    const plan = fields(answer);
    return {
      enabled: plan.enabled !== false,
      seconds: number(plan.retentionSeconds),
      totalBytes: number(plan.totalBytes),
      due: list(plan.due, going),
      marked: list(plan.marked, going),
      next: list(plan.next, going),
    };
  }

  async losses(signal?: AbortSignal): Promise<Loss[]> {
    const answer = fields((await optional(this.client.json('api/v1/losses', signal))) ?? {});
    return list(answer.losses, fields).map((loss) => ({
      kind: string(loss.kind),
      name: string(loss.name),
      from: number(loss.fromMs),
      until: number(loss.untilMs),
      services: list(loss.services, string),
    }));
  }

  async acceptLosses(): Promise<void> {
    await this.client.fetch('api/v1/losses/accept', { method: 'POST' });
  }

  async targets(signal?: AbortSignal): Promise<Intake> {
    const answer = fields((await optional(this.client.json('api/v1/status/targets', signal))) ?? {});
    const targets = list(answer.targets, fields).map((t) => ({
      service: string(t.service),
      target: string(t.target),
      pod: string(t.pod),
      instances: number(t.instances),
      pushed: number(t.pushed),
      dropped: number(t.dropped),
      problems: list(t.problems, fields).map(({ message }) => string(message)),
    }));
    const refused = list(answer.refused, fields).map((peer) => ({
      address: string(peer.address),
      userAgent: string(peer.userAgent),
      message: string(peer.message),
      requests: number(peer.requests),
      last: number(peer.lastMs),
    }));
    const refusals = list(answer.refusals, fields).map((row) => ({
      tenant: string(row.tenant),
      service: string(row.service),
      reason: string(row.reason),
      message: string(row.message),
      remedy: string(row.remedy),
      profiles: number(row.profiles),
      last: number(row.lastMs),
    }));
    const notes = [...list(answer.problems, string), ...list(answer.ignored, string)];
    return { targets, refused, refusals, isPartial: answer.partial === true, notes };
  }

  async members(signal?: AbortSignal): Promise<{ now: number; members: Member[] } | null> {
    const ask = (path: string) => this.client.json(`${path}?format=json`, signal);
    const answer = await optional(ask('memberlist'));
    if (answer === null) return null;
    const rings = await Promise.all(
      Object.entries(RINGS).map(async ([role, path]) => [role, shares(await ask(path))] as const),
    );
    const byRole = new Map(rings);
    const members = list(fields(answer).shards, (one): Member => {
      const m = fields(one);
      const id = string(m.id);
      return {
        id,
        state: string(m.member_state),
        healthy: m.healthy === true,
        withdrawn: m.withdrawn === true,
        lacksBucket: m.lacks_bucket === true,
        address: string(m.address),
        roles: list(m.roles, string).map((name) => {
          const share = byRole.get(name)?.get(id);
          return share === undefined ? { name } : { name, share };
        }),
        zone: string(m.zone),
        version: string(m.version),
        startedAt: number(m.started_ms),
        heartbeatAt: number(m.heartbeat_ms),
      };
    });
    return { now: number(fields(answer).now_ms), members };
  }

  /** Removes a member from the tables of the others. */
  async forget(id: string): Promise<void> {
    const body = new URLSearchParams({ forget: id });
    await this.client.fetch('memberlist?format=json', { method: 'POST', body });
  }
}
