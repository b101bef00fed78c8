import { useMemo, useRef, useState } from 'preact/hooks';
import { Adhoc, type Upload } from '../api/adhoc';
import { fitted } from '../api/large-file';
import { Confirm } from '../components/confirm';
import { ExportMenu } from '../components/export-menu';
import { GraphFunctions } from '../components/graph-functions';
import { GraphPanel } from '../components/graph-panel';
import { Answer, Problem } from '../components/notices';
import { Picker } from '../components/picker';
import { formatInstant } from '../query/time';
import { formatValue } from '../query/units';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { defaultNodes } from '../state/look';
import { client, may, tenant, utc } from '../state/session';

const NODES = 16384;

function Drop({ adhoc, onDone }: { adhoc: Adhoc; onDone(id: string): void }) {
  const [busy, setBusy] = useState('');
  const [error, setError] = useState<Error>();
  const [over, setOver] = useState(false);
  const input = useRef<HTMLInputElement>(null);
  const upload = async (files: FileList | null | undefined) => {
    setError(undefined);
    let last = '';
    try {
      for (const file of files ?? []) {
        setBusy(file.name);
        last = await adhoc.upload(await fitted(file));
      }
    } catch (e) {
      setError(e instanceof Error ? e : new Error(String(e)));
    }
    setBusy('');
    if (last) onDone(last);
  };
  return (
    <>
      <button
        type="button"
        class={over ? 'drop over' : 'drop'}
        disabled={busy !== ''}
        onClick={() => input.current?.click()}
        onDragOver={(e) => {
          e.preventDefault();
          setOver(true);
        }}
        onDragLeave={() => setOver(false)}
        onDrop={(e) => {
          e.preventDefault();
          setOver(false);
          void upload(e.dataTransfer?.files);
        }}
      >
        <strong>{busy ? `Uploading ${busy}` : 'Drop profiles here, or choose files'}</strong>
        <span class="quiet">pprof, JFR, speedscope, perf script, collapsed stacks and others</span>
      </button>
      <input
        ref={input}
        type="file"
        multiple
        class="visually-hidden"
        tabIndex={-1}
        aria-label="Profiles to upload"
        onChange={(e) => {
          void upload(e.currentTarget.files);
          e.currentTarget.value = '';
        }}
      />
      {error && <Problem error={error} />}
    </>
  );
}

interface UploadsProps {
  uploads: readonly Upload[];
  id: string;
  against: string;
  remove(id: string): Promise<void>;
}

function Uploads({ uploads, id, against, remove }: UploadsProps) {
  if (uploads.length === 0) return <p class="quiet pad">Nothing was uploaded yet.</p>;
  return (
    <ul class="uploads">
      {uploads.map((one) => (
        <li key={one.id} class={one.id === id ? 'current' : ''}>
          <button type="button" class="link" onClick={() => set({ id: one.id, with: null, type: null, focus: null })}>
            {one.name}
          </button>
          <span class="quiet">{formatInstant(one.uploadedAt, utc.value)}</span>
          {id && one.id !== id && (
            <button
              type="button"
              aria-pressed={one.id === against}
              aria-label={`Compare with ${one.name}`}
              onClick={() => set({ with: one.id === against ? null : one.id, focus: null })}
            >
              Compare
            </button>
          )}
          {may('editor') && (
            <Confirm action="Delete" label={`Delete ${one.name}`} run={() => remove(one.id)}>
              {one.name} is deleted for everybody who has a link to it.
            </Confirm>
          )}
        </li>
      ))}
    </ul>
  );
}

/** Profiles from files, without a service that sends them. */
export function AdhocPage() {
  const { params } = location.value;
  const [id, against, type] = [params.get('id') ?? '', params.get('with') ?? '', params.get('type') ?? ''];
  const adhoc = useMemo(() => new Adhoc(client), []);
  const uploads = useLoad(`${tenant.value} uploads`, (signal) => adhoc.list(signal));
  const nodes = Math.max(NODES, defaultNodes());
  const shown = useLoad(id ? `${tenant.value} upload ${id} ${against} ${type} ${nodes}` : undefined, (signal) =>
    against ? adhoc.diff(against, id, type, nodes, signal) : adhoc.get(id, type, nodes, signal),
  );
  const remove = async (gone: string) => {
    await adhoc.remove(gone);
    if (gone === id) set({ id: null, with: null, type: null, focus: null });
    else if (gone === against) set({ with: null, focus: null });
    uploads.retry();
  };
  const nameOf = (one: string) => uploads.data?.find((upload) => upload.id === one)?.name ?? one;
  return (
    <div class="adhoc">
      <aside class="card">
        {may('editor') ? (
          <Drop
            adhoc={adhoc}
            onDone={(uploaded) => {
              uploads.retry();
              set({ id: uploaded, with: null, type: null, focus: null });
            }}
          />
        ) : (
          <p class="quiet pad">Uploads need the role editor.</p>
        )}
        <Answer of={uploads}>{(data) => <Uploads uploads={data} id={id} against={against} remove={remove} />}</Answer>
      </aside>
      <section class="card" aria-label="Flame graph">
        {id ? (
          <Answer of={shown}>
            {(data) => (
              <>
                <header class="card-head">
                  <h2>{against ? `${nameOf(against)} → ${nameOf(id)}` : data.name}</h2>
                  {!data.graph.difference && <span class="quiet">{formatValue(data.graph.total, data.unit)}</span>}
                  <span class="fill" />
                  {data.types.length > 1 && (
                    <Picker
                      label="Sample type"
                      value={type || data.type}
                      options={data.types.map((value) => ({ value, title: value }))}
                      onPick={(picked) => set({ type: picked, focus: null })}
                    />
                  )}
                </header>
                <GraphPanel
                  graph={data.graph}
                  unit={data.unit}
                  label={`Flame graph of ${data.name}`}
                  actions={{}}
                  tools={(picture) => (
                    <ExportMenu
                      graph={data.graph}
                      unit={data.unit}
                      name={data.name || 'difference'}
                      picture={picture}
                    />
                  )}
                  table={(text) => (
                    <GraphFunctions exact={data.functions} graph={data.graph} unit={data.unit} search={text} />
                  )}
                />
              </>
            )}
          </Answer>
        ) : (
          <div class="empty">
            <h2>Look into a file</h2>
            <p>
              {may('editor') ? 'Drop a profile, or choose one' : 'Choose a profile'} that was uploaded before. Two of
              them can be compared.
            </p>
          </div>
        )}
      </section>
    </div>
  );
}
