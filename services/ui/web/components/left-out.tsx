import type { LeftOut } from '../api/answers';
import { profileType } from '../query/profile-type';
import { countOf } from '../state/chart';
import type { ChosenType } from '../state/type';
import { Problem } from './notices';

const MOST_NAMES = 3;

/** The first names of `count` services. */
export function listServices(names: readonly string[], count = names.length): string {
  const first = names.slice(0, MOST_NAMES);
  return first.join(', ') + (count > first.length ? ` and ${countOf(count - first.length, 'other service')}` : '');
}

export function LeftOutNotes({ leftOut }: { leftOut: readonly LeftOut[] }) {
  return (
    <>
      {leftOut.map(({ profileType: id, services }) => (
        <p class="incomplete" key={id} title={id}>
          Left out, because it cannot be added: {profileType(id).title} of {listServices(services)}
        </p>
      ))}
    </>
  );
}

/** Shows the types that a page leaves out, or the reason why its type is unknown. */
export function TypeNotes({ of: { type, leftOut, loading, error, retry } }: { of: ChosenType }) {
  if (loading && !type.id) return <div class="placeholder" aria-busy="true" />;
  return error ? <Problem error={error} retry={retry} /> : <LeftOutNotes leftOut={leftOut} />;
}
