import type { Summary } from '../api/quantities';
import { type Selection, typeOf } from '../api/querier';
import { SeparateFilters } from '../components/baseline';
import type { OfSides } from '../components/comparison-timeline';
import { deployAddress, useDeploys } from '../components/deploys';
import { Incomplete } from '../components/side-summary';
import { inDeployment } from '../state/deployment';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { pickedSides } from '../state/picked-sides';
import { querier, tenant } from '../state/session';
import { halvesOf, SAME } from '../state/sides';
import type { Compared } from './compare-tab';
import { SideHead } from './side-head';

/** Offers baselines that have profiles, where the one chosen has next to none. */
function OtherBaselines({ selection }: { selection: Selection }) {
  const question = `${tenant.value} extent ${JSON.stringify(selection)}`;
  const { data } = useLoad(question, (signal) => querier.quantities(selection, {}, signal), question);
  const deploy = useDeploys(selection, selection.range).at(-1);
  if (!data) return null;
  const halves = halvesOf(data.total.summary);
  return (
    <p class="notice row wrapping">
      The baseline has too few profiles.
      {deploy && (
        <a href={deployAddress(selection, deploy, selection.range)} data-page>
          Compare before and after the deploy of {deploy.version + inDeployment(deploy.deployment)}
        </a>
      )}
      <button
        type="button"
        class="link"
        onClick={() => set({ ...halves, against: null, picked: null, rightFrom: null, rightUntil: null })}
      >
        Compare the two halves of the data
      </button>
    </p>
  );
}

/** The editor of a comparison's sides, and what they lack. */
export function ComparisonControls({ sides, type, selections, summaries }: Compared & { summaries: OfSides<Summary> }) {
  const { params } = location.value;
  const open = params.get('sides') === '1';
  const areRuns = pickedSides() === 'runs';
  const noBaseline = !areRuns && selections.left && summaries.left?.isSparse && !sides.separate;
  return (
    <>
      {open && <SeparateFilters sides={sides} type={type.id} />}
      {open && (
        <div class="card sides">
          <SideHead
            which="left"
            sides={sides}
            type={selections.left ? typeOf(selections.left) : type}
            summary={summaries.left}
          />
          <SideHead which="right" sides={sides} type={type} summary={summaries.right} />
        </div>
      )}
      {noBaseline && selections.right && Boolean(summaries.right?.coverage) && (
        <OtherBaselines selection={selections.right} />
      )}
      {/* Two versions share one range between them, and runs end, so their gaps are expected. */}
      {sides.against !== SAME && !areRuns && (
        <p class="gaps">
          {summaries.left && <Incomplete title="Before" summary={summaries.left} />}
          {summaries.right && <Incomplete title="After" summary={summaries.right} />}
        </p>
      )}
    </>
  );
}
