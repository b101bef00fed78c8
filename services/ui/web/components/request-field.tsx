import { useState } from 'preact/hooks';
import { go } from '../state/location';
import { requestAddress } from '../state/requests';

/** Opens a trace, a span or a profile. The server tells which of them the id is. */
export function RequestField({ id = '' }: { id?: string }) {
  const [text, setText] = useState(id);
  const submit = (event: Event) => {
    event.preventDefault();
    go(requestAddress(text));
  };
  return (
    <form class="request-field" onSubmit={submit}>
      <input
        type="search"
        aria-label="Trace, span or profile id"
        placeholder="Trace, span or profile id"
        spellcheck={false}
        value={text}
        onInput={(e) => setText(e.currentTarget.value)}
      />
      <button type="submit">Open</button>
    </form>
  );
}
