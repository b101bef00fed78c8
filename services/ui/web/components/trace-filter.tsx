import { useState } from 'preact/hooks';
import { location, set } from '../state/location';
import { preferences, setPreferences } from '../state/session';
import { Popover } from './popover';

const IDS = [
  { param: 'trace', title: 'Trace ids', pattern: /^[0-9a-f]{32}$/i, hint: '32 hexadecimal digits' },
  { param: 'span', title: 'Span ids', pattern: /^[0-9a-f]{16}$/i, hint: '16 hexadecimal digits' },
  { param: 'profile', title: 'Profile ids', pattern: /^[0-9a-f-]{32,36}$/i, hint: 'as exemplars name them' },
] as const;

function words(text: string): string[] {
  return text.split(/[\s,]+/).filter(Boolean);
}

/** The address of an id in the tracing system, if the template of this browser has a placeholder for ids of its kind. */
function linkTo(param: string, id: string): string | undefined {
  const { traceLink } = preferences.value;
  const placeholder = `{${param}}`;
  if (!/^https?:\/\//.test(traceLink) || !traceLink.includes(placeholder)) return undefined;
  return traceLink.replaceAll(placeholder, encodeURIComponent(id));
}

function Form({ close }: { close(): void }) {
  const { params } = location.value;
  const [ids, setIds] = useState(() =>
    Object.fromEntries(IDS.map(({ param }) => [param, params.getAll(param).join(' ')])),
  );
  const wrong = IDS.find(({ param, pattern }) => words(ids[param] ?? '').some((id) => !pattern.test(id)));
  const both = words(ids.trace ?? '').length > 0 && words(ids.span ?? '').length > 0;
  const { traceLink } = preferences.value;
  return (
    <form
      onSubmit={(e) => {
        e.preventDefault();
        close();
        set({ ...Object.fromEntries(IDS.map(({ param }) => [param, words(ids[param] ?? '')])), focus: null });
      }}
    >
      {IDS.map(({ param, title, hint }) => (
        <label key={param}>
          {title}
          <input
            type="text"
            spellcheck={false}
            placeholder={hint}
            value={ids[param]}
            onInput={(e) => setIds({ ...ids, [param]: e.currentTarget.value })}
          />
        </label>
      ))}
      {wrong && <p class="field-error">{`${wrong.title} have ${wrong.hint}.`}</p>}
      {both && <p class="field-error">Choose traces or spans: the server does not combine them.</p>}
      <button type="submit" class="primary" disabled={wrong !== undefined || both}>
        Show only these
      </button>
      <label>
        Address in your tracing system, with {'{trace}'} or {'{span}'} for the id
        <input
          type="text"
          spellcheck={false}
          placeholder="https://tempo.example.com/trace/{trace}"
          value={traceLink}
          onInput={(e) => setPreferences({ traceLink: e.currentTarget.value.trim() })}
        />
      </label>
    </form>
  );
}

/** Narrows a page to samples of traces, spans or single profiles. */
export function TraceFilter() {
  const { params } = location.value;
  const chosen = IDS.flatMap(({ param }) =>
    params
      .getAll(param)
      .flatMap(words)
      .map((id) => ({ param, id })),
  );
  return (
    <>
      {chosen.map(({ param, id }) => (
        <span class="chip" key={`${param} ${id}`}>
          <span class="clip chip-text">
            {param}{' '}
            {linkTo(param, id) ? (
              <a href={linkTo(param, id)} target="_blank" rel="noreferrer" title="Open in the tracing system">
                {id}
              </a>
            ) : (
              id
            )}
          </span>
          <button
            type="button"
            class="chip-remove"
            aria-label={`Remove the ${param} ${id}`}
            onClick={() => set({ [param]: chosen.filter((c) => c.param === param && c.id !== id).map((c) => c.id) })}
          >
            ×
          </button>
        </span>
      ))}
      <Popover button="Traces">{(close) => <Form close={close} />}</Popover>
    </>
  );
}
