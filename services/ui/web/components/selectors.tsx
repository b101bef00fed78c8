import { compareTypes, profileType } from '../query/profile-type';
import type { Query } from '../query/selector';
import type { Range } from '../query/time';
import { allMatchers, type Choice } from '../state/selection';
import { type Services, typesOf } from '../state/services';
import { Filters } from './filters';
import { Picker } from './picker';
import { isQuery, openQuery, QueryText } from './query-text';

interface Props {
  choice: Choice;
  services: Services | undefined;
  range: Range | undefined;
  /** False where the sides of a comparison have filters of their own. */
  filters?: boolean;
  /** The other side of a comparison. */
  baseline?: Query | undefined;
  onChange(choice: Choice): void;
}

/** The id of the type that a choice means: what it names, or the most useful that the service has. */
export function chosenType(choice: Choice, services: Services | undefined): string {
  return choice.type || (typesOf(services, choice.service).map(profileType).sort(compareTypes)[0]?.id ?? '');
}

/** Service, type of profile and labels. */
export function Selectors({ choice, services, range, filters = true, baseline, onChange }: Props) {
  const names = [...(services?.keys() ?? [])].sort((a, b) => a.localeCompare(b));
  const type = chosenType(choice, services);
  const types = typesOf(services, choice.service).map(profileType).sort(compareTypes);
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
          // Labels of one service mean nothing to another; a type is kept if both have it.
          const kept = typesOf(services, service).includes(type) ? type : '';
          onChange({ type: kept, service, matchers: [] });
        }}
      />
      <Picker
        label="Profile type"
        value={type}
        text={type ? profileType(type).title : 'No profiles'}
        options={types.map(({ id, title, description, group }) => ({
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
      <QueryText choice={{ ...choice, type }} baseline={baseline} />
    </>
  );
}
