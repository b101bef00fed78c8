import { useState } from 'preact/hooks';
import { readText } from '../api/query-text';
import { expandQueries } from '../query/address';
import { formatQuery, type Query } from '../query/selector';
import { useLoad } from '../state/load';
import { changed, go, href, location, type PageLocation } from '../state/location';
import { withoutPicked } from '../state/picked-sides';
import { allMatchers, type Choice, carriedParams, readQuery } from '../state/selection';
import { client, tenant, utc } from '../state/session';
import { now, resolved, span } from '../state/time';
import { Problem } from './notices';
import { Popover } from './popover';

/**
 * Whether a text in a field for a name is a query instead: it has a condition, an empty selector, or two sides.
 * `Matrix::operator=` and `{{closure}}` are names.
 */
export const isQuery = (text: string) => /[\w"]\s*(=~?|![=~])\s*["'`\w.]|^\S*\{\s*\}|\svs\s/.test(text);

/** The address with canonical queries. A side that names the service of `shown` and no type gets its type. */
async function canonical({ page, params }: PageLocation, shown?: Choice, signal?: AbortSignal): Promise<string> {
  const typed = (side: Query) =>
    !side.type && shown?.service === readQuery(formatQuery({ ...side, offset: 0 })).service
      ? { ...side, type: shown.type }
      : side;
  const read = async (text: string) => (await readText(client, text, resolved.value.range, signal)).map(typed);
  const changes = await expandQueries(params, span.value, { now: now.value, utc: utc.value }, read);
  return href(changes.leftQuery && page !== 'compare' ? 'diff' : page, changed(params, changes));
}

function withQuery(query: string): PageLocation {
  const { page, params } = location.value;
  const dropped = { ...withoutPicked(), leftQuery: null, rightQuery: null, focus: null, at: null, profile: null };
  // The order and the filters of Services mean nothing on the page of a service.
  if (!page) return { page: 'explore', params: changed(new URLSearchParams(), { ...carriedParams(), query }) };
  return { page, params: changed(params, { query, ...dropped }) };
}

export function openQuery(text: string) {
  const { page, params } = withQuery(text);
  go(href(page, params));
}

interface FormProps {
  text: string;
  apply(text: string): Promise<void>;
}

function Form({ text: first, apply }: FormProps) {
  const [text, setText] = useState(first);
  const [problem, setProblem] = useState<string>();
  const submit = (event: Event) => {
    event.preventDefault();
    setProblem(undefined);
    apply(text).catch((error: Error) => setProblem(error.message));
  };
  return (
    <form class="query-form" onSubmit={submit}>
      <label>
        Query
        <textarea rows={3} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />
      </label>
      {problem && (
        <p class="field-error" role="alert">
          {problem}
        </p>
      )}
      <p class="quiet">
        <code>{'{service="api", region="eu"}{type="memory"}'}</code>
        <br />
        <code>{'{service="api", offset=7d} vs api'}</code>
      </p>
      <button type="submit" class="primary">
        Apply
      </button>
    </form>
  );
}

/** Stands in for a page while the server reads the texts of its address. */
export function ReadAddress({ texts }: { texts: readonly string[] }) {
  const { page, params } = location.value;
  const { error, retry } = useLoad(`${tenant.value} ${page} ${params}`, async (signal) => {
    const address = await canonical({ page, params }, undefined, signal);
    if (!signal.aborted) go(address, 'replace');
  });
  if (!error) return <div class="placeholder" aria-busy="true" />;
  const [text = ''] = texts;
  const name = ['rightQuery', 'query', 'leftQuery', 'filter'].find((one) => params.get(one) === text) ?? 'query';
  const apply = async (next: string) => go(href(page, changed(params, { [name]: next })));
  return (
    <>
      <Problem error={error} retry={retry} />
      <section class="card pad" aria-label="Query of the address">
        <Form key={text} text={text} apply={apply} />
      </section>
    </>
  );
}

interface Props {
  /** With the id of the type that the page shows. */
  choice: Choice;
  baseline?: Query | undefined;
}

/** The selection of a page, or both of its sides, in the language of flamectl and the API. */
export function QueryText({ choice, baseline }: Props) {
  const sides = [...(baseline ? [baseline] : []), { matchers: allMatchers(choice) }];
  const text = sides.map((side) => formatQuery({ ...side, type: '' })).join(' vs ');
  return (
    <Popover button="Edit as text">
      {(close) => (
        <Form
          text={text}
          apply={async (next) => {
            const address = await canonical(withQuery(next), choice);
            close();
            go(address);
          }}
        />
      )}
    </Popover>
  );
}
