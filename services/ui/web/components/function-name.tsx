import type { CodeOf } from '../flame/kinds';
import { functionEnd } from '../flame/names';
import { set } from '../state/location';
import { KindMark } from './kinds';

/** A whole name on one line. If it lacks room, the arguments are cut first, and then the beginning of the path. */
export function FunctionName({ name }: { name: string }) {
  const end = functionEnd(name);
  return (
    <span class="function-name" title={name}>
      <span class="name-head">
        <bdi>{name.slice(0, end)}</bdi>
      </span>
      {end < name.length && <span class="name-tail">{name.slice(end)}</span>}
    </span>
  );
}

/** A name that opens the details of its function, after the colour of its kind. */
export function FunctionLink({ name, kinds }: { name: string; kinds?: CodeOf | undefined }) {
  const link = (
    <button type="button" class="link" onClick={() => set({ fn: name })}>
      <FunctionName name={name} />
    </button>
  );
  if (!kinds) return link;
  return (
    <span class="with-kind">
      <KindMark kind={kinds(name)?.kind} />
      {link}
    </span>
  );
}
