import { useEffect, useRef, useState } from 'preact/hooks';
import { type Arrangement, arranged } from '../web/flame/arrange';
import { fromLevels } from '../web/flame/graph';
import { search } from '../web/flame/search';
import { sequence, synthetic } from '../web/flame/synthetic';
import { type FlameState, FlameView } from '../web/flame/view';

const ROUNDS = 60;
const FIRST_DRAWS = 15;
const ARRANGEMENT_ROUNDS = 5;
const ARRANGEMENTS: Record<string, Arrangement> = {
  'Heaviest first': { inverted: false, collapse: [], order: 'heaviest' },
  'Collapse recursion and libraries': { inverted: false, collapse: ['recursion', 'libraries'], order: 'name' },
  Invert: { inverted: true, collapse: [], order: 'heaviest' },
};

export interface Timing {
  what: string;
  /** The fastest run is nearest to what the work costs, where the machine does other work, too. */
  fastest: number;
  p50: number;
  p95: number;
}

function timing(what: string, times: number[]): Timing {
  const sorted = [...times].sort((a, b) => a - b);
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0;
  return { what, fastest: at(0), p50: at(0.5), p95: at(0.95) };
}

async function measure(
  view: FlameView,
  host: HTMLElement,
  count: number,
): Promise<{ nodes: number; timings: Timing[] }> {
  const source = synthetic(count);
  const nextFrame = () => new Promise((done) => requestAnimationFrame(done));
  const clocked = (work: () => void) => {
    const begun = performance.now();
    work();
    return performance.now() - begun;
  };
  const first: number[] = [];
  let graph = fromLevels(source, 'single');
  const state = (changes: Partial<FlameState>): FlameState => ({
    graph,
    upwards: false,
    colorBy: 'package',
    scheme: 'light',
    found: undefined,
    focus: 0,
    selected: undefined,
    ...changes,
  });
  for (let i = 0; i < FIRST_DRAWS; i += 1) {
    first.push(
      clocked(() => {
        graph = fromLevels(source, 'single');
        view.update(state({}));
        view.drawNow();
      }),
    );
    await nextFrame();
  }
  const random = sequence(3);
  const zoom: number[] = [];
  for (let i = 0; i < ROUNDS; i += 1) {
    view.update(state({ focus: Math.floor(random() * (graph.levels[8] ?? 1)) }));
    // Each frame of the animation counts.
    for (let frame = 0; frame < 4; frame += 1) {
      await nextFrame();
      zoom.push(view.last.milliseconds);
    }
  }
  const searching: number[] = [];
  for (let i = 0; i < ROUNDS; i += 1) {
    searching.push(
      clocked(() => {
        view.update(state({ found: search(graph, `Method${i}`) }));
        view.drawNow();
      }),
    );
    await nextFrame();
  }
  const resize: number[] = [];
  for (let i = 0; i < ROUNDS; i += 1) {
    host.style.width = `${60 + (i % 40)}%`;
    resize.push(view.drawNow());
    await nextFrame();
  }
  host.style.width = '';
  const arranging: Timing[] = [];
  for (const [what, arrangement] of Object.entries(ARRANGEMENTS)) {
    const times: number[] = [];
    for (let i = 0; i < ARRANGEMENT_ROUNDS; i += 1) {
      times.push(
        clocked(() => {
          // A copy has no cached arrangement.
          view.update(state({ graph: arranged({ ...graph }, arrangement) }));
          view.drawNow();
        }),
      );
      await nextFrame();
    }
    arranging.push(timing(`${what}, with the drawing after it`, times));
  }
  view.update(state({}));
  return {
    nodes: graph.value.length,
    timings: [
      timing('First draw, with building the graph', first),
      timing('A frame while zooming', zoom),
      timing('Search, with the drawing after it', searching),
      timing('Resize', resize),
      ...arranging,
    ],
  };
}

/** Measures the flame graph in this browser. */
export function Bench({ count }: { count: number }) {
  const host = useRef<HTMLDivElement>(null);
  const [result, setResult] = useState<{ nodes: number; timings: Timing[] }>();
  useEffect(() => {
    if (!host.current) return;
    const events = { zoom() {}, select() {}, menu() {}, describe: () => [] };
    const view = new FlameView(host.current, events, 'Flame graph that is measured');
    void measure(view, host.current, Math.min(count, 1_000_000)).then(setResult);
    return () => view.destroy();
  }, [count]);
  return (
    <section class="card" aria-label="Measurement">
      <header class="card-head">
        <h1>{result ? `${result.nodes.toLocaleString('en')} frames` : 'Measuring…'}</h1>
      </header>
      {result && (
        <table data-result={JSON.stringify(result)}>
          <thead>
            <tr>
              <th scope="col" class="plain">
                Step
              </th>
              <th scope="col" class="plain numeric">
                Fastest
              </th>
              <th scope="col" class="plain numeric">
                p50
              </th>
              <th scope="col" class="plain numeric">
                p95
              </th>
            </tr>
          </thead>
          <tbody>
            {result.timings.map(({ what, fastest, p50, p95 }) => (
              <tr key={what}>
                <td>{what}</td>
                <td class="numeric">{fastest.toFixed(1)} ms</td>
                <td class="numeric">{p50.toFixed(1)} ms</td>
                <td class="numeric">{p95.toFixed(1)} ms</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      <div class="flame" ref={host} />
    </section>
  );
}
