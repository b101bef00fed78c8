/** Reads JSON of unknown shape. 64-bit integers arrive as text; zeros and empty lists are left out. */

export type Fields = Record<string, unknown>;

export function fields(value: unknown): Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : {};
}

export function list<T>(value: unknown, read: (item: unknown) => T): T[] {
  return Array.isArray(value) ? value.map(read) : [];
}

export function number(value: unknown): number {
  const read = typeof value === 'number' ? value : typeof value === 'string' ? Number(value) : 0;
  return Number.isFinite(read) ? read : 0;
}

export function string(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

export type Labels = Record<string, string>;

export function labels(value: unknown): Labels {
  return Object.fromEntries(list(value, fields).map((pair) => [string(pair.name), string(pair.value)]));
}
