/** The reasons why a figure is inexact, or is less than the name of its type says. The server has their words. */

import type { Mark } from './answers';
import { fields, string } from './decode';

export interface Marked {
  marks?: readonly Mark[];
}

export function readMark(value: unknown): Mark {
  const { id, title, namesType, text } = fields(value);
  return { id: string(id), title: string(title), namesType: namesType === true, text: string(text) };
}

/** The marks of several figures, each once. */
export function distinctMarks(figures: readonly (Marked | undefined)[]): Mark[] {
  const all = figures.flatMap((figure) => figure?.marks ?? []);
  return [...new Map(all.map((mark) => [mark.id, mark])).values()];
}

/** The title that replaces that of the type, if all figures agree on one. */
export function markedTitle(figures: readonly (Marked | undefined)[]): string | undefined {
  const [named, ...others] = distinctMarks(figures).filter((mark) => mark.namesType);
  if (!named || others.length > 0) return undefined;
  return figures.every((figure) => !figure || figure.marks?.some(({ id }) => id === named.id))
    ? named.title
    : undefined;
}
