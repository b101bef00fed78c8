/** `adhocprofiles.v1.AdHocProfileService`: files that people drop in. */

import type { FunctionValue } from '../flame/functions';
import { type FlameGraph, fromLevels } from '../flame/graph';
import type { FunctionOrigin } from '../flame/kinds';
import { type Unit, unitOfRendered } from '../query/units';
import { ApiError, type Client } from './client';
import { fields, list, number, string } from './decode';
import { type Lines, readLines } from './lines';
import { readOrigin } from './querier';

const SERVICE = 'adhocprofiles.v1.AdHocProfileService/';
const MOST_FUNCTIONS = 10_000;

export interface Upload {
  id: string;
  name: string;
  uploadedAt: number;
}

export interface AdhocProfile {
  name: string;
  /** The type that is shown. */
  type: string;
  /** Collapsed stacks have none, and the server gives the name of the file instead. */
  hasType: boolean;
  types: string[];
  unit: Unit;
  graph: FlameGraph;
  /** The functions of the whole file, also those that the graph has in `other`. */
  functions: FunctionValue[] | undefined;
  origins: FunctionOrigin[];
}

/** The JSON text of a rendered flame graph. */
function rendered(text: unknown): Pick<AdhocProfile, 'type' | 'hasType' | 'unit' | 'graph'> {
  const { flamebearer, metadata } = fields(JSON.parse(string(text) || '{}'));
  const { format, name, units, sampleRate } = fields(metadata);
  const { names, levels } = fields(flamebearer);
  const source = { names: list(names, string), levels: list(levels, (level) => list(level, number)) };
  return {
    type: string(name),
    hasType: string(units) !== '',
    unit: unitOfRendered(string(name), string(units), number(sampleRate)),
    graph: fromLevels(source, format === 'double' ? 'difference' : 'single'),
  };
}

/** A row of the table of one file, or of a difference. */
function readFunction(value: unknown): FunctionValue {
  const row = fields(value);
  return {
    name: string(row.name),
    self: number(row.self),
    total: number(row.total),
    left: number(row.leftTotal),
    right: number(row.rightTotal),
    leftSelf: number(row.leftSelf),
    rightSelf: number(row.rightSelf),
  };
}

const optionsOf = (type: string, maxNodes: number) => ({
  maxNodes,
  maxFunctions: MOST_FUNCTIONS,
  origins: true,
  withFiles: true,
  ...(type && { profileType: type }),
});

function profile(body: unknown): AdhocProfile {
  const answer = fields(body);
  const types = list(answer.profileTypes, string);
  const functions = answer.functions ? list(fields(answer.functions).functions, readFunction) : undefined;
  const origins = list(answer.origins, readOrigin);
  return { name: string(answer.name), types, functions, origins, ...rendered(answer.flamebearerProfile) };
}

async function base64(file: Blob): Promise<string> {
  const bytes = new Uint8Array(await file.arrayBuffer());
  const parts: string[] = [];
  // Groups of three bytes end on a whole character, so that the parts can be joined.
  for (let at = 0; at < bytes.length; at += 0x7ffe)
    parts.push(btoa(String.fromCharCode(...bytes.subarray(at, at + 0x7ffe))));
  return parts.join('');
}

export class Adhoc {
  constructor(private readonly client: Client) {}

  private async ask(method: string, message: unknown, signal?: AbortSignal): Promise<unknown> {
    return this.client.call(SERVICE + method, message, signal);
  }

  async list(signal?: AbortSignal): Promise<Upload[]> {
    return list(fields(await this.ask('List', {}, signal)).profiles, (one) => {
      const { id, name, uploadedAt } = fields(one);
      return { id: string(id), name: string(name), uploadedAt: number(uploadedAt) };
    });
  }

  /** Returns the id under which the file is kept. */
  async upload(file: File): Promise<string> {
    return string(fields(await this.ask('Upload', { name: file.name, profile: await base64(file) })).id);
  }

  /** Also succeeds if somebody else has deleted the file. */
  async remove(id: string): Promise<void> {
    try {
      await this.client.fetch(`api/v1/adhoc/${encodeURIComponent(id)}`, { method: 'DELETE' });
    } catch (error) {
      if (!(error instanceof ApiError && error.code === 'not_found')) throw error;
    }
  }

  async get(id: string, type: string, maxNodes: number, signal?: AbortSignal): Promise<AdhocProfile> {
    return profile(await this.ask('Get', { id, ...optionsOf(type, maxNodes) }, signal));
  }

  /** The lines of a function. */
  async lines(id: string, type: string, name: string, signal?: AbortSignal): Promise<Lines> {
    const { lines } = fields(await this.ask('Get', { id, profileType: type, maxNodes: 1, linesOf: name }, signal));
    return readLines(JSON.parse(string(lines)));
  }

  async diff(
    leftId: string,
    rightId: string,
    type: string,
    maxNodes: number,
    signal?: AbortSignal,
  ): Promise<AdhocProfile> {
    return profile(await this.ask('Diff', { leftId, rightId, ...optionsOf(type, maxNodes) }, signal));
  }
}
