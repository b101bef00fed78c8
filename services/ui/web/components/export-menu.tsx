import { useState } from 'preact/hooks';
import type { Selection } from '../api/querier';
import { credential, curl, flamectl } from '../commands';
import type { Form, Shown } from '../export';
import { loadCode } from '../state/code';
import { location } from '../state/location';
import { preferences, setPreferences } from '../state/session';
import { copy } from './frame-actions';
import { Popover } from './popover';

const FORMS: readonly { form: Form; title: string; detail: string; query?: true; single?: true }[] = [
  { form: 'png', title: 'PNG', detail: 'The graph as a picture' },
  { form: 'svg', title: 'SVG', detail: 'The graph as a picture that stays sharp' },
  { form: 'pprof', title: 'pprof', detail: 'Everything, for go tool pprof', query: true, single: true },
  { form: 'collapsed', title: 'Collapsed stacks', detail: 'A line for each stack', single: true },
  { form: 'speedscope', title: 'speedscope', detail: 'For speedscope.app', single: true },
  { form: 'dot', title: 'DOT', detail: 'The call graph, for Graphviz', query: true, single: true },
  { form: 'csv', title: 'CSV', detail: 'The table of functions' },
];

/** Whether only some stacks or profiles count, which `flamectl query` cannot ask for. */
function isNarrowed({ filter = {}, callSite = [], profiles = [], spans = [], traces = [] }: Selection): boolean {
  return [callSite, profiles, spans, traces, ...Object.values(filter)].some((all) => all.length > 0);
}

/** Files of what is shown, and commands that ask for the same. */
export function ExportMenu(props: Shown) {
  const { selection, baseline, graph } = props;
  const narrowed = [selection, baseline].some((one) => one && isNarrowed(one));
  const [state, setState] = useState('');
  const act = (work: () => Promise<string>) => async () => {
    setState('…');
    try {
      setState(await work());
    } catch (e) {
      setState(e instanceof Error ? e.message : String(e));
    }
  };
  const save = (form: Form) =>
    act(async () => {
      const { save } = await loadCode('export', () => import('../export'));
      return `Saved ${await save(form, props)}`;
    });
  const copied = (what: 'curl' | 'flamectl') =>
    act(async () => {
      if (!selection || !(await copy({ curl, flamectl }[what](selection, baseline)))) return 'Could not copy';
      const variables = credential()?.[what];
      return variables ? `Copied. Set ${variables}.` : 'Copied';
    });
  return (
    <Popover button="Export" align="end">
      {() => (
        <div class="export">
          {FORMS.filter((one) => (selection || !one.query) && !(graph.difference && one.single)).map(
            ({ form, title, detail }) => (
              <button type="button" class="option" key={form} onClick={save(form)}>
                <span class="option-title">{title}</span>
                <span class="option-detail">{detail}</span>
              </button>
            ),
          )}
          {selection && (
            <div class="row">
              <button type="button" onClick={copied('curl')}>
                Copy as curl
              </button>
              {!narrowed && (
                <button type="button" onClick={copied('flamectl')}>
                  Copy as flamectl
                </button>
              )}
            </div>
          )}
          {selection && !baseline && <Grafana selection={selection} />}
          <p class="quiet" role="status">
            {state}
          </p>
        </div>
      )}
    </Popover>
  );
}

function Grafana({ selection }: { selection: Selection }) {
  const { grafana, grafanaSource } = preferences.value;
  const { params } = location.value;
  const query = {
    refId: 'A',
    datasource: { type: 'grafana-pyroscope-datasource', uid: grafanaSource },
    queryType: 'both',
    // Grafana reads the unit from a full id.
    profileTypeId: selection.storedType ?? selection.type,
    labelSelector: selection.selector,
    groupBy: [params.get('group')].filter(Boolean),
  };
  const range = { from: String(selection.range.start), to: String(selection.range.end) };
  const panes = JSON.stringify({ flamestore: { datasource: grafanaSource, queries: [query], range } });
  const valid = /^https?:\/\//.test(grafana) && grafanaSource !== '';
  const address = `${grafana.replace(/\/$/, '')}/explore?${new URLSearchParams({ schemaVersion: '1', panes })}`;
  return (
    <details>
      <summary>Open in Grafana</summary>
      <label>
        Address of Grafana
        <input
          type="url"
          placeholder="https://grafana.example.com"
          value={grafana}
          onInput={(e) => setPreferences({ grafana: e.currentTarget.value.trim() })}
        />
      </label>
      <label>
        UID of its Pyroscope data source
        <input
          type="text"
          value={grafanaSource}
          onInput={(e) => setPreferences({ grafanaSource: e.currentTarget.value.trim() })}
        />
      </label>
      {valid && (
        <a href={address} target="_blank" rel="noreferrer">
          Open this query in Grafana
        </a>
      )}
    </details>
  );
}
