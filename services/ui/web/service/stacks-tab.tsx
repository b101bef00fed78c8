import type { DeployMark } from '../api/answers';
import type { Outlier } from '../api/quantities';
import { narrowsStacks, type Selection } from '../api/querier';
import { ServiceAdvice } from '../components/advice';
import { Glance } from '../components/glance';
import { GraphCard } from '../components/graph-card';
import { GrowthByFunction } from '../components/growth';
import { NoProfiles } from '../components/no-profiles';
import { SandwichView } from '../components/sandwich-view';
import { haveOneMeasure, type ProfileType } from '../query/profile-type';
import { useAdvice } from '../state/advice';
import { set } from '../state/location';
import { look } from '../state/look';
import type { Finding } from '../state/regressions';
import type { Choice } from '../state/selection';
import { type Services, typesOf } from '../state/services';
import { tenant } from '../state/session';
import { enlargedFunction, TABS, type Tab } from '../state/tabs';
import { FunctionDetails } from './function-details';
import { WasteHead } from './waste-head';

interface Props {
  tab: Tab;
  selection: Selection;
  /** The selection is of single profiles or requests. */
  isSingle: boolean;
  /** With the id of `type`. */
  choice: Choice;
  type: ProfileType;
  services: Services | undefined;
  labels: readonly string[];
  deploys: readonly DeployMark[];
  open: readonly Finding[];
  onTitle(title: string | undefined): void;
}

/** The tabs Flame graph, Call tree and Functions. They show one answer, so a change between them asks for no stacks. */
export function StacksTab({ tab, selection, isSingle, choice, type, services, onTitle, ...known }: Props) {
  const question = `${tenant.value} ${JSON.stringify(selection)}`;
  const fn = enlargedFunction();
  const callSite = selection.callSite?.at(-1);
  // Advice and growth are of whole services, so they would not fit a part of the stacks.
  const isWhole = !isSingle && !narrowsStacks(selection) && fn === null;
  const hasAdvice = isWhole && type.onCpu && ['both', 'table'].includes(look().view);
  const advice = useAdvice(selection.selector, hasAdvice ? selection.range : undefined);
  const leaks = known.open.filter((one) => one.topic === 'leak' && haveOneMeasure(one.type, type));
  const growth = isWhole && choice.service !== '' && !type.cumulative && (
    <GrowthByFunction selection={selection} unit={type.unit} leaks={choice.matchers.length > 0 ? [] : leaks} />
  );
  const glance = (outliers: readonly Outlier[]) => (
    <Glance {...known} selection={selection} choice={choice} type={type} outliers={outliers} />
  );
  return (
    <>
      <WasteHead selection={selection} />
      {callSite && (
        <p class="notice">
          Showing only what lies below {callSite}.{' '}
          <button type="button" class="link" onClick={() => set({ at: null, nodes: null, focus: null })}>
            Show everything
          </button>
        </p>
      )}
      {fn !== null ? (
        <section class="card" aria-label="Callers and callees">
          <SandwichView key={type.id} selection={selection} name={fn} type={type} question={question} />
        </section>
      ) : (
        <GraphCard
          key={type.id}
          title={TABS[tab]}
          selection={selection}
          question={question}
          type={type}
          name={choice.service || 'all services'}
          onTitle={onTitle}
          findings={
            growth || (hasAdvice && <ServiceAdvice of={advice} withService={!choice.service} open={known.open} />)
          }
          lead={growth}
          details={(name, kinds) => (
            <FunctionDetails
              key={name}
              selection={selection}
              name={name}
              type={type}
              question={question}
              kinds={kinds}
              deploys={known.deploys}
            />
          )}
          empty={
            services &&
            !typesOf(services, choice.service).includes(type.storedId) && (
              <NoProfiles choice={{ ...choice, type: type.storedId }} services={services} />
            )
          }
          glance={choice.service && !isSingle ? glance : undefined}
        />
      )}
    </>
  );
}
