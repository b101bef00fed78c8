import { useState } from 'preact/hooks';
import { isOneProfile } from '../api/quantities';
import { isRequest, withFunction } from '../api/querier';
import { ComparisonTimeline } from '../components/comparison-timeline';
import { useDeploys } from '../components/deploys';
import { useLabelNames } from '../components/filters';
import { TypeNotes } from '../components/left-out';
import { NoProfiles } from '../components/no-profiles';
import { Answer, Problem } from '../components/notices';
import { Origin, useOrigin } from '../components/origin';
import { OwnStacksOnly } from '../components/own-stacks';
import { WidenedNote } from '../components/widened-note';
import { LazyOverview } from '../overview/lazy';
import { formatSelector } from '../query/selector';
import { rangeOfTimeline } from '../query/summary-ranges';
import { CompareTab } from '../service/compare-tab';
import { ServiceControls } from '../service/controls';
import { EndpointsTab } from '../service/endpoints-tab';
import { LabelsTab } from '../service/labels-tab';
import { StacksTab } from '../service/stacks-tab';
import { Tabs } from '../service/tabs';
import { TimelineCard } from '../service/timeline-card';
import { analysisOf } from '../state/analysis';
import { useDefaultSides } from '../state/default-sides';
import { useLoad } from '../state/load';
import { location } from '../state/location';
import { isNamedRun, valuesOf } from '../state/look';
import { useOwnStacks } from '../state/own-stacks';
import { parsePath } from '../state/path';
import { AUTO } from '../state/picked-sides';
import { findingsOf, useCurrent } from '../state/regressions';
import { allMatchers, readQuery, selectionOf } from '../state/selection';
import { typesOf, useServices } from '../state/services';
import { querier, tenant } from '../state/session';
import { readSides, selectionOfSide } from '../state/sides';
import { enlargedFunction, type Tab, tabsOfRun } from '../state/tabs';
import { kiosk, resolved } from '../state/time';
import { useTimeline } from '../state/timeline';
import { namesOfFiles } from '../state/two-files';
import { useType } from '../state/type';
import { useWholeProfiles } from '../state/whole-profiles';

/** One service, or any other selection: its measures over time, and a tab for each way to look into the chosen one. */
export function ServicePage({ tab }: { tab: Tab }) {
  const { page, params } = location.value;
  const sides = tab === 'compare' ? readSides() : undefined;
  const { range, problem } = sides?.right.resolved ?? resolved.value;
  const choice = sides?.right.choice ?? readQuery(params.get('query'));
  const services = useServices(range);
  const meant = useType(choice, services.data, range, sides?.left);
  const { type } = meant;
  const names = useLabelNames({ selector: formatSelector(allMatchers(choice)), range });
  const labels = [...(choice.service ? [] : ['service_name']), ...(names.data ?? [])];

  // The costs of endpoints know no filter of stacks, so their timeline has none either.
  const isPlain = tab === 'endpoints';
  const asked = range && type.id && !sides ? selectionOf(choice, type, range, isPlain ? undefined : params) : undefined;
  const { selection: widened, widening } = useWholeProfiles(isPlain ? undefined : asked);
  const picksSides = sides?.against === AUTO;
  const picking = useDefaultSides(picksSides && range && type.id ? selectionOf(choice, type, range) : undefined);
  const compared = sides && !picksSides ? [sides.left, sides.right].map((side) => selectionOfSide(side, type)) : [];
  const ownStacks = useOwnStacks(sides ? compared : [widened]);
  const [left, right] = compared.map(ownStacks.apply);
  const chosen = isPlain ? asked : ownStacks.apply(widened);
  const stacks = chosen && page === 'explore' ? { ...chosen, callSite: parsePath(params.get('at')) } : chosen;
  const isSingle = stacks !== undefined && (isRequest(stacks) || Boolean(stacks.profiles?.length));

  const fn = enlargedFunction();
  const charted = stacks && fn !== null ? withFunction(stacks, fn) : stacks;
  const group = params.get('group') ?? '';
  const listsValues = tab === 'labels' && group !== '';
  const timeline = useTimeline(charted, group, listsValues);
  const summary = charted && !isSingle ? timeline.data?.total.summary : undefined;
  const isFile = summary !== undefined && isOneProfile(summary);
  // A nightly job has one profile too, but also earlier ones to compare with.
  const { data: stored } = useLoad(isFile ? 'stored' : undefined, (signal) => querier.stored(signal), tenant.value);
  const hasEarlier = stored !== undefined && range !== undefined && stored.oldest < range.start;
  const files = namesOfFiles(params);
  const isRun = isFile || Boolean(files) || Boolean(summary?.isShortRun) || isNamedRun();
  // The server gives only a short run as sums by itself.
  const isLongFile = isFile && !summary.isShortRun;
  const selection = stacks && page === 'explore' ? { ...stacks, values: valuesOf(stacks, type, isLongFile) } : stacks;
  const origin = useOrigin(isSingle ? selection : undefined, names.data);
  const hasTimeline = !isFile || group !== '' || params.has('chart');
  const isOfService = choice.service !== '' && fn === null && !sides;
  const current = useCurrent(isOfService);
  const open = findingsOf(current.data, analysisOf(range)).filter(
    ({ state, service }) => state === 'open' && service === choice.service,
  );
  const timeAxis = range && rangeOfTimeline(widened?.range ?? range);
  const deploys = useDeploys(isOfService ? (widened ?? chosen) : undefined, timeAxis ?? { start: 0, end: 0 });
  const [senderTitle, setSenderTitle] = useState<string>();
  const titled = choice.service && senderTitle ? { ...type, title: senderTitle } : type;
  const problems = new Set([problem, sides?.left.resolved.problem]);
  return (
    <>
      <ServiceControls tab={tab} choice={choice} sides={sides} type={titled} services={services.data} range={range} />
      {[...problems].map((text) => text && <Problem key={text} error={new Error(text)} />)}
      {services.error && <Problem error={services.error} retry={services.retry} />}
      <TypeNotes of={meant} />
      {widening && <WidenedNote {...widening} />}
      <div class="measures">
        {files && <h2 class="files">{sides ? `${files.before} → ${files.after}` : files.after}</h2>}
        {sides && !files && <ComparisonTimeline sides={sides} selections={{ left, right }} type={type} />}
        {charted && hasTimeline && (
          <TimelineCard
            selection={charted}
            chart={timeline}
            type={titled}
            of={fn}
            labels={tab === 'labels' ? undefined : labels}
            chosenTime={origin?.period}
            deploys={isOfService ? deploys : undefined}
            open={isOfService ? open : []}
          />
        )}
        {isOfService && hasTimeline && timeAxis && !kiosk.value && (
          <LazyOverview
            choice={choice}
            shown={type}
            isRun={isRun}
            timeline={timeline}
            stored={services.error ? [] : services.data && typesOf(services.data, choice.service)}
            range={timeAxis}
            labels={labels}
            deploys={deploys}
            open={open}
          />
        )}
      </div>
      {selection && isSingle && <Origin selection={selection} origin={origin} />}
      <Tabs current={tab} tabs={isRun ? tabsOfRun(tab, isFile && !hasEarlier && !files, labels) : undefined}>
        <OwnStacksOnly of={ownStacks} />
        {services.data && meant.isNone && !services.loading && <NoProfiles choice={choice} services={services.data} />}
        {sides && <CompareTab sides={sides} type={type} selections={{ left, right }} labels={names.data ?? []} />}
        {picksSides && <Answer of={picking}>{() => null}</Answer>}
        {tab === 'endpoints' && <EndpointsTab choice={{ ...choice, type: type.id }} range={range} />}
        {tab === 'labels' && (
          <LabelsTab
            choice={{ ...choice, type: type.id }}
            selection={selection}
            chart={timeline}
            names={{ ...names, data: names.data && labels }}
          />
        )}
        {page === 'explore' && selection && (
          <StacksTab
            tab={tab}
            selection={selection}
            isSingle={isSingle}
            choice={{ ...choice, type: type.id }}
            type={type}
            services={services.data}
            labels={labels}
            deploys={deploys}
            open={open}
            onTitle={setSenderTitle}
          />
        )}
      </Tabs>
    </>
  );
}
