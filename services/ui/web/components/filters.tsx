import { useState } from 'preact/hooks';
import { formatMatcher, formatQuery, formatSelector, type Matcher, OPERATORS, type Operator } from '../query/selector';
import type { Range } from '../query/time';
import { useLoad } from '../state/load';
import { set } from '../state/location';
import { querier, tenant } from '../state/session';
import { OptionList } from './picker';
import { Popover } from './popover';

const MEANING: Record<Operator, string> = {
  '=': 'is',
  '!=': 'is not',
  '=~': 'matches the regular expression',
  '!~': 'does not match the regular expression',
};

interface Scope {
  /** Limits the names and values that are offered. */
  selector: string;
  range: Range | undefined;
}

interface Props {
  matchers: readonly Matcher[];
  /** All matchers of the selection, those of `matchers` among them: they limit what is offered. */
  scope: readonly Matcher[];
  range: Range | undefined;
  onChange(matchers: Matcher[]): void;
}

export function useLabelNames({ selector, range }: Scope) {
  const key = range && `${tenant.value} names ${selector} ${range.start} ${range.end}`;
  return useLoad(key, async (signal) => {
    const names = range ? await querier.labelNames(selector, range, signal) : [];
    return names.filter((name) => !name.startsWith('__') && name !== 'service_name');
  });
}

/** Loads the names only while it is shown: they take seconds for a month of a large fleet. */
function LabelNames({ onPick, ...scope }: Scope & { onPick(name: string): void }) {
  const names = useLabelNames(scope);
  return (
    <OptionList
      label="Label name"
      placeholder="Label"
      free
      loading={names.loading}
      options={(names.data ?? []).map((value) => ({ value, title: value }))}
      onPick={onPick}
    />
  );
}

function MatcherForm({ selector, range, matcher, onApply }: Scope & { matcher?: Matcher; onApply(m: Matcher): void }) {
  const [name, setName] = useState(matcher?.name ?? '');
  const [op, setOp] = useState<Operator>(matcher?.op ?? '=');
  const values = useLoad(
    name && range ? `${tenant.value} values ${name} ${selector} ${range.start} ${range.end}` : undefined,
    async (signal) => (range ? querier.labelValues(name, selector, range, signal) : []),
  );
  if (!name) return <LabelNames selector={selector} range={range} onPick={setName} />;
  const regex = op === '=~' || op === '!~';
  return (
    <div class="matcher-form">
      <div class="row">
        <button type="button" class="control" onClick={() => setName('')} title="Choose another label">
          <span class="clip">{name}</span>
        </button>
        <select aria-label="Operator" value={op} onChange={(e) => setOp(e.currentTarget.value as Operator)}>
          {OPERATORS.map((o) => (
            <option key={o} value={o}>
              {o} {MEANING[o]}
            </option>
          ))}
        </select>
      </div>
      <OptionList
        key={`${name}${op}`}
        label={`Value of ${name}`}
        placeholder={regex ? 'Regular expression, such as eu-.*' : 'Value'}
        free
        loading={values.loading}
        options={(values.data ?? []).map((value) => ({ value, title: value }))}
        onPick={(value) => onApply({ name, op, value })}
      />
    </div>
  );
}

/** Label filters as chips; each can be changed. */
export function Filters({ matchers, scope, range, onChange }: Props) {
  // A filter that is being changed does not limit its own values.
  const without = (changed?: Matcher) => ({ selector: formatSelector(scope.filter((m) => m !== changed)), range });
  return (
    <div class="filters" role="group" aria-label="Label filters">
      {matchers.map((matcher, i) => (
        <span class="chip" key={formatMatcher(matcher)}>
          <Popover
            label={`Filter ${matcher.name} ${matcher.op} ${matcher.value}`}
            button={
              <span class="clip">
                {matcher.name} <b>{matcher.op}</b> {matcher.value || '""'}
              </span>
            }
          >
            {(close) => (
              <MatcherForm
                {...without(matcher)}
                matcher={matcher}
                onApply={(next) => {
                  close();
                  onChange(matchers.map((m, k) => (k === i ? next : m)));
                }}
              />
            )}
          </Popover>
          <button
            type="button"
            class="chip-remove"
            aria-label={`Remove the filter ${formatMatcher(matcher)}`}
            onClick={() => onChange(matchers.filter((_, k) => k !== i))}
          >
            ×
          </button>
        </span>
      ))}
      <Popover button="Add filter">
        {(close) => (
          <MatcherForm
            {...without()}
            onApply={(next) => {
              close();
              onChange([...matchers, next]);
            }}
          />
        )}
      </Popover>
    </div>
  );
}

/** The label filter of the pages that show many services. */
export function LabelFilter({ matchers, range }: Pick<Props, 'matchers' | 'range'>) {
  const change = (next: Matcher[]) =>
    set({ filter: next.length > 0 ? formatQuery({ type: '', matchers: next }) : null });
  return <Filters matchers={matchers} scope={matchers} range={range} onChange={change} />;
}
