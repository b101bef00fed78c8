import { distinctMarks, type Marked } from '../api/marks';

/** More titles than this are folded into their number. */
const MOST_TITLES = 2;

/** The marks of the figures in a headline. A click shows their reasons. */
export function Marks({ of }: { of: readonly (Marked | undefined)[] }) {
  const marks = distinctMarks(of);
  if (marks.length === 0) return null;
  return (
    <details class="marks">
      <summary>
        {marks.length > MOST_TITLES ? `${marks.length} caveats` : marks.map(({ title }) => title).join(' · ')}
      </summary>
      {marks.map(({ id, text }) => (
        <p key={id}>{text}</p>
      ))}
    </details>
  );
}
