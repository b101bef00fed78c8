import { Changes } from '../components/changes';
import { ComparisonControls } from '../components/comparison-controls';
import { ComparisonTimeline } from '../components/comparison-timeline';
import { ExportMenu } from '../components/export-menu';
import { GraphPanel } from '../components/graph-panel';
import { Answer } from '../components/notices';
import { Segments } from '../components/segments';
import { chosenType } from '../components/selectors';
import { profileType } from '../query/profile-type';
import { useLoad } from '../state/load';
import { go, href, location, set } from '../state/location';
import { look } from '../state/look';
import { writeQuery } from '../state/selection';
import { useServices } from '../state/services';
import { querier, tenant } from '../state/session';
import { readSides, type Side, selectionOfSide } from '../state/sides';

const NODES = 8192;

/** Shows a function of one side, with its callers and callees. */
export function openFunction(side: Side, type: string, fn: string) {
  const { from, until } = side.span;
  const kept = Object.fromEntries(
    ['keep', 'hide', 'tenant', 'utc'].map((name) => [name, location.value.params.getAll(name)]),
  );
  go(href('explore', { ...kept, query: writeQuery({ ...side.choice, type }), from, until, fn }));
}

/** Compares a selection with a baseline: which functions grew, and where they are called. */
export function Difference() {
  const { params } = location.value;
  const sides = readSides();
  const { left, right } = sides;
  const services = useServices(right.resolved.range);
  const typeId = chosenType(right.choice, services.data);
  const type = profileType(typeId);
  const [before, after] = [selectionOfSide(left, typeId), selectionOfSide(right, typeId)];
  const question = before && after && `${tenant.value} diff ${JSON.stringify([before, after])}`;
  const graph = useLoad(question, (signal) => {
    if (!before || !after) throw new Error('Nothing is selected.');
    return querier.diff(before, after, NODES, signal);
  });
  const { relative } = look();
  const open = (fn: string) => openFunction(right, typeId, fn);
  return (
    <>
      <ComparisonControls sides={sides} services={services} type={typeId} />
      <ComparisonTimeline
        sides={sides}
        selections={{ ...(before && { left: before }), ...(after && { right: after }) }}
        totals={{ left: graph.data?.difference?.leftTotal, right: graph.data?.difference?.rightTotal }}
        typeId={typeId}
      />
      {before && after && (
        <section class="card" aria-label="Difference">
          <Answer of={graph}>
            {(data) => (
              <GraphPanel
                graph={data}
                unit={type.unit}
                label={`Difference of ${type.title}`}
                defaultView="both"
                actions={{
                  sandwich: open,
                  keep: (name) => set({ keep: [...params.getAll('keep'), name], focus: null }),
                  hide: (name) => set({ hide: [...params.getAll('hide'), name], focus: null }),
                }}
                table={(text) => (
                  <Changes left={before} right={after} unit={type.unit} search={text} onFunction={open} />
                )}
                tools={(focus) => (
                  <>
                    {' '}
                    <Segments
                      label="Values"
                      value={relative ? 'relative' : 'absolute'}
                      options={[
                        ['relative', 'Shares'],
                        ['absolute', 'Amounts'],
                      ]}
                      onPick={(value) => set({ values: value === 'absolute' ? value : null })}
                    />
                    <ExportMenu
                      graph={data}
                      selection={after}
                      baseline={before}
                      unit={type.unit}
                      name={`${right.choice.service || 'all'}-difference`}
                      focus={focus}
                    />
                  </>
                )}
              />
            )}
          </Answer>
        </section>
      )}
    </>
  );
}
