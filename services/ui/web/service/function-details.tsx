import type { DeployMark } from '../api/answers';
import { type Selection, withFunction } from '../api/querier';
import { HistoryNote } from '../components/history-note';
import { LineCosts } from '../components/line-costs';
import { Answer } from '../components/notices';
import { CallersAndCallees, useSandwich } from '../components/sandwich-view';
import { Timeline } from '../components/timeline';
import type { CodeOf } from '../flame/kinds';
import type { ProfileType } from '../query/profile-type';
import { setSpan } from '../state/time';
import { useTimeline } from '../state/timeline';

interface Props {
  selection: Selection;
  name: string;
  type: ProfileType;
  question: string;
  /** Those of the graph beside it. */
  kinds: CodeOf | undefined;
  deploys: readonly DeployMark[];
}

function History({ selection, name, deploys }: Props) {
  const chart = useTimeline(withFunction(selection, name));
  return (
    <section class="history" aria-label="History">
      <h3>History</h3>
      <Answer of={chart}>
        {(data) => (
          <>
            <Timeline
              chart={data}
              deploysOf={selection}
              deploys={deploys}
              height={84}
              onBrush={(from, to) => setSpan({ from: String(from), until: String(to) })}
            />
            <HistoryNote chart={data} asked={selection.range} />
          </>
        )}
      </Answer>
    </section>
  );
}

/** The side panel of a function: its source, its history, and its callers and callees. */
export function FunctionDetails(props: Props) {
  const { selection, name, type, kinds } = props;
  const sandwich = useSandwich(props);
  const whole = type.cumulative && !sandwich.stale ? sandwich.data : undefined;
  return (
    <div class="sandwich">
      <LineCosts selection={selection} name={name} whole={whole} />
      <History {...props} />
      <CallersAndCallees of={sandwich} name={name} kinds={kinds} />
    </div>
  );
}
