/** The text of a file, with the costs of one function beside its lines. */

import { Fragment } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { SourceFile, SourceLine } from '../api/answers';
import { mostExpensive } from '../api/lines';
import type { Source } from '../api/source';
import { deferredAt, excerpt, type LineRange } from '../query/excerpt';
import { columnUnit, formatShare, formatValue, type Unit } from '../query/units';
import { countOf } from '../state/chart';

/** One click shows at most this many further lines. */
const STEP = 200;
/** Minified code has very long lines. */
const MAX_CHARACTERS = 500;
/** These would change the order in which a browser shows the code. */
const DIRECTION_MARKS = /[\u202a-\u202e\u2066-\u2069]/g;

function visible(text: string): string {
  const start = text.length > MAX_CHARACTERS ? `${text.slice(0, MAX_CHARACTERS)}…` : text;
  return start.replace(DIRECTION_MARKS, '\ufffd');
}

interface Props {
  source: Source;
  file: SourceFile;
  /** The total of the function. */
  total: number;
  /** Without a unit, only shares are shown. */
  unit: Unit | undefined;
  /** The line to mark, in place of the most expensive one. */
  callLine: number | undefined;
}

function Cost({ value, total, unit }: { value: number | undefined; total: number; unit: Unit | undefined }) {
  if (!value) return <td />;
  return (
    <td class="numeric cost" style={{ '--share': `${(100 * value) / total}%` }}>
      {unit && <span class="cost-value">{formatValue(value, unit)} </span>}
      <span class={unit && 'share'}>{formatShare(value, total)}</span>
    </td>
  );
}

/** `open` gets the part of the gap that is next to the lines before it, or to those after it at the top of the file. */
function Gap({ first, last, open }: LineRange & { open(range: LineRange): void }) {
  if (first > last) return null;
  const size = Math.min(STEP, last - first + 1);
  const part = first === 1 ? { first: last - size + 1, last } : { first, last: first + size - 1 };
  return (
    <tr class="folded-lines">
      <td colSpan={4}>
        <button type="button" class="link" onClick={() => open(part)}>
          Show {countOf(size, 'more line')}
        </button>
      </td>
    </tr>
  );
}

export function SourceListing({ source, file, total, unit, callLine }: Props) {
  const [opened, setOpened] = useState<LineRange[]>([]);
  const marked = callLine ?? mostExpensive(file.lines);
  const deferred = marked ? deferredAt(source.lines, marked) : [];
  const box = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const row = box.current?.querySelector<HTMLElement>('.deferred, [aria-current]');
    if (!row || !box.current) return;
    // Above a deferred call, there is room for the head and for the line that has taken the lock.
    const above = deferred.length > 0 ? 2.5 * row.offsetHeight : box.current.clientHeight / 2;
    // Only the listing scrolls, and the page stays where it is.
    box.current.scrollTo({ top: row.offsetTop - above });
  }, [marked]);

  const costs = new Map<number, SourceLine>(file.lines.map((cost) => [cost.line, cost]));
  const common =
    unit &&
    columnUnit(
      unit,
      file.lines.flatMap((cost) => [cost.self, cost.total]),
    );
  const ranges = excerpt([file.startLine ?? 0, ...deferred, ...costs.keys()], opened, source.lines.length);
  // Kotlin numbers inlined code from the end of the file on.
  const beyondEnd = [...costs.keys()].filter((line) => line > source.lines.length);
  const open = (range: LineRange) => setOpened([...opened, range]);
  const row = (line: number) => (
    <tr
      key={line}
      class={deferred.includes(line) ? 'deferred' : undefined}
      aria-current={line === marked ? 'true' : undefined}
    >
      <Cost value={costs.get(line)?.self} total={total} unit={common} />
      <Cost value={costs.get(line)?.total} total={total} unit={common} />
      <td class="numeric line-number">
        {source.url && line > 0 && costs.has(line) ? (
          <a href={`${source.url}#L${line}`} target="_blank" rel="noopener noreferrer" title="Open in the repository">
            {line}
          </a>
        ) : (
          line || 'unknown'
        )}
      </td>
      <td class="code">{visible(source.lines[line - 1] ?? '')}</td>
    </tr>
  );
  const listing = (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
    <section ref={box} class="source-text" tabIndex={0} aria-label={`Source of ${source.path}`}>
      <table>
        <thead>
          <tr>
            {['Self', 'Total', 'Line'].map((title) => (
              <th key={title} scope="col" class="numeric">
                {title}
              </th>
            ))}
            <th scope="col">Source</th>
          </tr>
        </thead>
        <tbody>
          {costs.has(0) && row(0)}
          {ranges.map(({ first, last }, i) => (
            <Fragment key={last}>
              <Gap first={(ranges[i - 1]?.last ?? 0) + 1} last={first - 1} open={open} />
              {Array.from({ length: last - first + 1 }, (_, k) => row(first + k))}
            </Fragment>
          ))}
          <Gap first={(ranges.at(-1)?.last ?? 0) + 1} last={source.lines.length} open={open} />
          {beyondEnd.map(row)}
        </tbody>
      </table>
    </section>
  );
  return (
    <>
      {listing}
      {deferred.length > 0 && (
        <p class="quiet source-origin">
          Line {marked} ends the function, and runs what line {deferred.join(' and ')} has deferred.
        </p>
      )}
    </>
  );
}
