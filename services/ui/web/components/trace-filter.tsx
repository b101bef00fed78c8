import type { ComponentChildren } from 'preact';
import { location, set } from '../state/location';
import { requestAddress } from '../state/requests';
import { preferences, setPreferences } from '../state/session';
import { Popover } from './popover';

const IDS = ['trace', 'span', 'profile'] as const;
const PLACEHOLDER = /\{(trace|span|profile)\}/g;

/** A link to the tracing system of this browser, if its address has placeholders for these ids only. */
export function TraceLink({ ids, children }: { ids: Record<string, string>; children: ComponentChildren }) {
  const { traceLink } = preferences.value;
  const needed = [...traceLink.matchAll(PLACEHOLDER)].map(([, kind = '']) => ids[kind]);
  if (!/^https?:\/\//.test(traceLink) || needed.length === 0 || !needed.every(Boolean)) return null;
  const address = traceLink.replace(PLACEHOLDER, (_, kind) => encodeURIComponent(ids[kind] ?? ''));
  return (
    <a href={address} target="_blank" rel="noreferrer">
      {children}
    </a>
  );
}

export function TracingSystem() {
  return (
    <Popover button="Tracing system" align="end">
      {() => (
        <label>
          Address in your tracing system, with {'{trace}'} or {'{span}'} for the id
          <input
            type="text"
            spellcheck={false}
            placeholder="https://tempo.example.com/trace/{trace}"
            value={preferences.value.traceLink}
            onInput={(e) => setPreferences({ traceLink: e.currentTarget.value.trim() })}
          />
        </label>
      )}
    </Popover>
  );
}

/** The traces, spans and profiles to which an address narrows a page. Each leads to its own page. */
export function TraceFilter() {
  const idsOf = (param: string) =>
    location.value.params
      .getAll(param)
      .flatMap((text) => text.split(/[\s,]+/))
      .filter(Boolean);
  const chips = IDS.flatMap((param) =>
    idsOf(param).map((id) => (
      <span class="chip" key={`${param} ${id}`}>
        <span class="clip chip-text">
          {param}{' '}
          <a href={requestAddress(id)} data-page>
            {id}
          </a>
        </span>
        <button
          type="button"
          class="chip-remove"
          aria-label={`Remove the ${param} ${id}`}
          onClick={() => set({ [param]: idsOf(param).filter((one) => one !== id) })}
        >
          ×
        </button>
      </span>
    )),
  );
  return <>{chips}</>;
}
