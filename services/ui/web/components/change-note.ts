import type { FunctionChange } from '../api/comparison';

export const isChange = ({ kind }: FunctionChange) => kind !== 'noise' && kind !== 'moved';

/** Only a cause has a colour. */
export function toneOf({ kind }: FunctionChange): string {
  return kind === 'slower' ? 'grew' : kind === 'faster' ? 'shrank' : 'quiet';
}

/** The server's notes of a row in one line. `name` shortens the names of other functions. */
export function describeChange({ notes = [] }: FunctionChange, name: (name: string) => string): string {
  return notes
    .map(({ words, functions }) => (functions ? `${words} ${functions.map((one) => name(one)).join(', ')}` : words))
    .join(' · ');
}
