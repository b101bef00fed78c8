import { useState } from 'preact/hooks';
import type { Item } from './items';

/** The number of rows that are shown at first. */
const FIRST = 8;

function Row({ item: { topic, isOpen, headline, cause, note, age, address } }: { item: Item }) {
  return (
    <a class="attention-row" href={address} data-page>
      <b class={isOpen ? 'topic grew' : 'topic quiet'}>{topic}</b> <span class="headline">{headline}</span>{' '}
      <span class="cause">
        {cause} {note && <span class="note quiet">{note}</span>}
      </span>{' '}
      {age && (
        <span class="age quiet" title={age.title}>
          {age.text}
        </span>
      )}
    </a>
  );
}

export function Rows({ items }: { items: readonly Item[] }) {
  const [showsAll, setShowsAll] = useState(false);
  if (items.length === 0) return null;
  return (
    <>
      <ul class="attention-rows">
        {(showsAll ? items : items.slice(0, FIRST)).map((item) => (
          <li key={`${item.address} ${item.cause}`}>
            <Row item={item} />
          </li>
        ))}
      </ul>
      {items.length > FIRST && (
        <p class="attention-note">
          <button type="button" class="link" aria-expanded={showsAll} onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? 'Show fewer' : `Show ${items.length - FIRST} more`}
          </button>
        </p>
      )}
    </>
  );
}
