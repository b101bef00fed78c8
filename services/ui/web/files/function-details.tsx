import { useMemo } from 'preact/hooks';
import type { Adhoc, AdhocProfile } from '../api/adhoc';
import { Builds } from '../components/line-costs';
import { Answer } from '../components/notices';
import { Calls } from '../components/sandwich-view';
import type { CodeOf } from '../flame/kinds';
import { sandwichOf } from '../flame/sandwich';
import { useLoad } from '../state/load';
import { tenant } from '../state/session';

interface Props {
  adhoc: Adhoc;
  id: string;
  file: AdhocProfile;
  name: string;
  kinds: CodeOf | undefined;
}

/** The side panel of a function of a file: its lines, and its callers and callees. */
export function FileFunctionDetails({ adhoc, id, file: { graph, type, unit }, name, kinds }: Props) {
  const subject = `${tenant.value} ${id} ${type} ${name}`;
  const lines = useLoad('lines', (signal) => adhoc.lines(id, type, name, signal), subject, { timeless: true });
  const sandwich = useMemo(() => sandwichOf(graph, name), [graph, name]);
  return (
    <div class="sandwich">
      <section class="line-costs" aria-label="Lines">
        <h3>Lines</h3>
        <Answer of={lines}>{(data) => <Builds name={name} lines={data} unit={unit} />}</Answer>
      </section>
      <Calls sandwich={sandwich} unit={unit} name={name} kinds={kinds} />
    </div>
  );
}
