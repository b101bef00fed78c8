/** `api/v1/debuginfo/missing`: the binaries whose frames have no names. All values are sums of the stored values. */

import { fields, list, number, string } from './decode';

export interface UnnamedBinary {
  name: string;
  /** Empty if the profiles have none. */
  buildId: string;
  self: number;
  total: number;
  /** The quality of the stored file: `dynamic-symbols`, `symbols`, `partial-dwarf`, `go-table` or `dwarf`. Empty without a file. */
  stored: string;
}

export interface MissingNames {
  total: number;
  /** The samples whose innermost frame has no name. */
  unnamedSelf: number;
  /** The samples with any frame that has no name. */
  unnamedTotal: number;
  uploadsEnabled: boolean;
  /** The most expensive first. */
  binaries: UnnamedBinary[];
  omittedBinaries: number;
  /** The selection was too large to keep its binaries. */
  functionsOnly: boolean;
}

function readBinary(value: unknown): UnnamedBinary {
  const b = fields(value);
  return {
    name: string(b.name),
    buildId: string(b.buildId),
    self: number(b.self),
    total: number(b.total),
    stored: string(b.stored),
  };
}

export function readMissingNames(value: unknown): MissingNames {
  const answer = fields(value);
  return {
    total: number(answer.total),
    unnamedSelf: number(answer.unnamedSelf),
    unnamedTotal: number(answer.unnamedTotal),
    uploadsEnabled: answer.uploadsEnabled === true,
    binaries: list(answer.binaries, readBinary),
    omittedBinaries: number(answer.omittedBinaries),
    functionsOnly: answer.functionsOnly === true,
  };
}
