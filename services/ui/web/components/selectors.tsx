import { type ProfileType, typesWithSums } from '../query/profile-type';
import { isFullType, type Query } from '../query/selector';
import type { Range } from '../query/time';
import { allMatchers, type Choice } from '../state/selection';
import { type Services, typesOf } from '../state/services';
import { Filters } from './filters';
import { Picker } from './picker';
import { isQuery, openQuery, QueryText } from './query-text';

interface Props {
  choice: Choice;
  /** The type that the choice means. */
  type: ProfileType;
  services: Services | undefined;
  range: Range | undefined;
  /** False where the sides of a comparison have filters of their own. */
  filters?: boolean;
  /** The other side of a comparison. */
  baseline?: Query | undefined;
  onChange(choice: Choice): void;
}

/** Service, type of profile and labels. */
export function Selectors({ choice, type, services, range, filters = true, baseline, onChange }: Props) {
  const names = [...(services?.keys() ?? [])].sort((a, b) => a.localeCompare(b));
  return (
    <>
      <Picker
        label="Service"
        prefix
        value={choice.service}
        text={choice.service || 'All services'}
        free
        options={[{ value: '', title: 'All services' }, ...names.map((value) => ({ value, title: value }))]}
        onPick={(service) => {
          if (isQuery(service) && !services?.has(service)) return openQuery(service);
          // Labels of one service mean nothing to another; a word is kept, and a type if both have it.
          const kept = !isFullType(choice.type) || typesOf(services, service).includes(choice.type) ? choice.type : '';
          onChange({ type: kept, service, matchers: [] });
        }}
      />
      <Picker
        label="Profile type"
        value={type.id}
        text={type.title || (services && typesOf(services, choice.service).length === 0 ? 'No profiles' : '…')}
        options={typesWithSums(typesOf(services, choice.service)).map(({ id, title, description, group }) => ({
          value: id,
          title,
          detail: `${description} · ${id}`,
          group,
        }))}
        onPick={(picked) => onChange({ ...choice, type: picked })}
      />
      {filters && (
        <Filters
          matchers={choice.matchers}
          scope={allMatchers(choice)}
          range={range}
          onChange={(matchers) => onChange({ ...choice, matchers })}
        />
      )}
      <QueryText choice={{ ...choice, type: type.id }} baseline={baseline} />
    </>
  );
}
