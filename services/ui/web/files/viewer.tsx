import { useMemo } from 'preact/hooks';
import type { Adhoc, AdhocProfile, Upload } from '../api/adhoc';
import { ExportMenu } from '../components/export-menu';
import { GraphFunctions } from '../components/graph-functions';
import { GraphPanel } from '../components/graph-panel';
import { Answer } from '../components/notices';
import { OwnCode } from '../components/own-code';
import { Picker } from '../components/picker';
import { formatInstant } from '../query/time';
import { formatChange, formatSides, formatValue } from '../query/units';
import { Tabs } from '../service/tabs';
import { kindsOf } from '../state/kinds';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { defaultNodes, look } from '../state/look';
import { tenant, utc } from '../state/session';
import { tabOfView } from '../state/tabs';
import { FileFunctionDetails } from './function-details';
import { fileAddress } from './list';

const NODES = 16384;
/** Another file or type has other frames. */
const RESET = { focus: null, fn: null, panel: null };

/** The total of one file, or those of both with their change. A file without a type has its own name for one. */
function Total({ file: { graph, unit, type, hasType } }: { file: AdhocProfile }) {
  const words = hasType ? `${type} in total` : 'in total';
  if (!graph.difference) {
    return (
      <div class="sum">
        <h2>{formatValue(graph.total, unit)}</h2> {words}
      </div>
    );
  }
  const { leftTotal, rightTotal } = graph.difference;
  return (
    <div class="sum">
      <h2>{formatSides(leftTotal, rightTotal, unit)}</h2> {words}, {formatChange(leftTotal, rightTotal)}
    </div>
  );
}

function FileGraph({ adhoc, id, file }: { adhoc: Adhoc; id: string; file: AdhocProfile }) {
  const { graph, unit, origins } = file;
  const kinds = useMemo(() => (origins.length > 0 ? kindsOf(origins) : undefined), [origins]);
  const isSingle = !graph.difference;
  const ownCode = (isShort: boolean) =>
    isSingle &&
    kinds &&
    !look().arrangement.own && <OwnCode graph={graph} kinds={kinds} unit={unit} isShort={isShort} />;
  const details = (name: string) => (
    <FileFunctionDetails key={name} adhoc={adhoc} id={id} file={file} name={name} kinds={kinds} />
  );
  return (
    <>
      <header class="card-head">
        <Total file={file} />
      </header>
      <GraphPanel
        graph={graph}
        kinds={kinds}
        isRun={isSingle}
        unit={unit}
        label={`Flame graph of ${file.name || 'the difference'}`}
        actions={{}}
        details={isSingle ? details : undefined}
        lead={ownCode(true)}
        summary={ownCode(false)}
        tools={(picture) => (
          <ExportMenu
            graph={graph}
            functions={file.functions}
            unit={unit}
            title={file.name || 'difference'}
            picture={picture}
          />
        )}
        table={(text) => (
          <GraphFunctions
            exact={file.functions}
            graph={graph}
            unit={unit}
            search={text}
            kinds={kinds}
            hasLinks={isSingle}
          />
        )}
      />
    </>
  );
}

/** One file as the stacks of a service are shown, or its difference from another file. */
export function FileViewer({ adhoc, id, uploads }: { adhoc: Adhoc; id: string; uploads: readonly Upload[] }) {
  const { params } = location.value;
  const against = params.get('with') ?? '';
  const type = params.get('type') ?? '';
  const nodes = Math.max(NODES, defaultNodes());
  const shown = useLoad(
    `${type} ${nodes}`,
    (signal) => (against ? adhoc.diff(against, id, type, nodes, signal) : adhoc.get(id, type, nodes, signal)),
    `${tenant.value} ${id} ${against}`,
  );
  const nameOf = (one: string) => uploads.find((upload) => upload.id === one)?.name ?? one;
  const others = uploads
    .filter((upload) => upload.id !== id)
    .map((upload) => ({ value: upload.id, title: upload.name, detail: formatInstant(upload.uploadedAt, utc.value) }));
  const card = (
    <section class="card" aria-label="Flame graph">
      <Answer of={shown}>{(file) => <FileGraph adhoc={adhoc} id={id} file={file} />}</Answer>
    </section>
  );
  return (
    <>
      <div class="controls">
        <h2 class="file-name">{against ? `${nameOf(against)} → ${nameOf(id)}` : (shown.data?.name ?? nameOf(id))}</h2>
        {shown.data && shown.data.types.length > 1 && (
          <Picker
            label="Sample type"
            value={shown.data.type}
            options={shown.data.types.map((value) => ({ value, title: value }))}
            onPick={(picked) => set({ type: picked, ...RESET })}
          />
        )}
        {others.length > 0 && (
          <Picker
            label="Compare with"
            prefix
            value={against}
            options={[{ value: '', title: 'no file' }, ...others]}
            onPick={(picked) => set({ with: picked, view: null, sort: null, ...RESET })}
          />
        )}
        <span class="fill" />
        <a href={fileAddress()} data-page>
          All files
        </a>
      </div>
      {against ? (
        card
      ) : (
        <Tabs current={tabOfView()} tabs={['graph', 'tree', 'table']}>
          {card}
        </Tabs>
      )}
    </>
  );
}
