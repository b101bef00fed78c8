import type { CostReport, CostRow } from '../api/answers';
import { loadCosts } from '../api/costs';
import type { ProfileType } from '../query/profile-type';
import type { Period } from '../query/time';
import { useLoad } from '../state/load';
import { href, location } from '../state/location';
import { carriedParams } from '../state/selection';
import { client, tenant } from '../state/session';
import { CostTable } from './cost-table';
import { Answer } from './notices';

/** The server lists no more. */
const MOST_SEARCHED = 10_000;
const MOST_SHOWN = 20;

/** The services that run a function, with its cost in each. */
function addressOf(type: ProfileType, { name, library, file }: Pick<CostRow, 'name' | 'library' | 'file'>): string {
  const filter = location.value.params.get('filter');
  const show = type.onCpu ? null : type.id;
  return href('costs', { ...carriedParams(), filter, show, costs: 'service', function: name, library, file });
}

interface TypeProps {
  text: string;
  type: ProfileType;
  costs: CostReport;
  /** The rows of `costs` that have the text. */
  found: CostRow[];
  hasTitle: boolean;
}

function FoundOfType({ text, type, costs, found, hasTitle }: TypeProps) {
  const shown = { ...costs, rows: found.slice(0, MOST_SHOWN), matched: found.length };
  const address = (row: CostRow) => addressOf(type, row);
  return (
    <>
      {found.length > 0 && hasTitle && <h3 class="pad">Functions with {type.title}</h3>}
      {found.length > 0 && <CostTable costs={shown} by="function" ofFrames defaultSort="-total" address={address} />}
      {costs.matched > costs.rows.length && (
        <p class="quiet pad">
          Only the {costs.rows.length.toLocaleString('en')} functions with the most {type.title} were searched.{' '}
          <a href={addressOf(type, { name: text })} data-page>
            Look for this whole name in all
          </a>
        </p>
      )}
    </>
  );
}

interface Props {
  text: string;
  /** Each service has one of these. */
  types: readonly ProfileType[];
  selector: string;
  range: Period;
}

/** The functions of all services whose names contain `text`. Typing asks the server nothing more. */
export function FoundFunctions({ text, types, selector, range }: Props) {
  const load = async (type: ProfileType, signal: AbortSignal) => {
    const question = new URLSearchParams({
      query: type.id + selector,
      from: String(range.start),
      until: String(range.end),
      by: 'function',
      sort: 'total',
      limit: String(MOST_SEARCHED),
      round: 'true',
    });
    return { type, costs: await loadCosts(client, question, signal) };
  };
  const answer = useLoad(
    `${types.map(({ id }) => id)} ${selector} ${range.start} ${range.end}`,
    (signal) => Promise.all(types.map((type) => load(type, signal))),
    tenant.value,
    { priority: 'side' },
  );
  const hasText = ({ name }: CostRow) => name.toLowerCase().includes(text.toLowerCase());
  return (
    <section class="found-functions" aria-label="Functions">
      <Answer of={answer}>
        {(answers) => {
          const all = answers.map((one) => ({ ...one, found: one.costs.rows.filter(hasText) }));
          return (
            <>
              {all.every(({ found }) => found.length === 0) && (
                <p class="quiet pad">
                  No function with {types.map(({ title }) => title).join(' or ')} has “{text}” in its name.
                </p>
              )}
              {all.map((one) => (
                <FoundOfType key={one.type.id} text={text} hasTitle={all.length > 1} {...one} />
              ))}
            </>
          );
        }}
      </Answer>
    </section>
  );
}
