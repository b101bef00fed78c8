import { useState } from 'preact/hooks';
import { formatQuery, parseQuestion, type Query } from '../query/selector';
import { changed, go, href, location } from '../state/location';
import { allMatchers, type Choice, carriedParams, readQuery } from '../state/selection';
import { Popover } from './popover';

/** Whether a text in a field for the name of a service is a query instead. */
export const isQuery = (text: string) => /[{=]|\svs\s/.test(text);

/** Opens a query. If it names no profile type, and the service of `shown`, the type stays. */
export function openQuery(text: string, shown?: Choice) {
  const { page, params } = location.value;
  const sameService = shown?.service === readQuery(text).choice.service;
  const write = (query: Query) =>
    formatQuery({ ...query, type: query.type || (shown && sameService ? shown.type : '') });
  let query = text;
  if (!readQuery(text).problem) {
    const { baseline, selection } = parseQuestion(text);
    query = baseline ? `${write(baseline)} vs ${write(selection)}` : write(selection);
  }
  const dropped = { leftQuery: null, rightQuery: null, focus: null, at: null, profile: null };
  // The order and the filters of Services mean nothing in Explore.
  go(page ? href(page, changed(params, { query, ...dropped })) : href('explore', { ...carriedParams(), query }));
}

interface Props {
  /** With the full id of its profile type. */
  choice: Choice;
  baseline?: Query | undefined;
}

function Form({ choice, baseline, close }: Props & { close(): void }) {
  const sides = [...(baseline ? [baseline] : []), { matchers: allMatchers(choice) }];
  const [text, setText] = useState(sides.map((side) => formatQuery({ ...side, type: '' })).join(' vs '));
  const [problem, setProblem] = useState<string>();
  const submit = (event: Event) => {
    event.preventDefault();
    const { problem } = readQuery(text);
    setProblem(problem);
    if (problem) return;
    close();
    openQuery(text, choice);
  };
  return (
    <form onSubmit={submit}>
      <label>
        Query
        <textarea rows={3} spellcheck={false} value={text} onInput={(e) => setText(e.currentTarget.value)} />
      </label>
      {problem && <p class="field-error">{problem}</p>}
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

/** The selection of a page, or both of its sides, in the language of flamectl and the API. */
export function QueryText(props: Props) {
  return <Popover button="Edit as text">{(close) => <Form {...props} close={close} />}</Popover>;
}
