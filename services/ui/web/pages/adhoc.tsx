import { Adhoc } from '../api/adhoc';
import { Answer } from '../components/notices';
import { FileList, fileAddress } from '../files/list';
import { Drop } from '../files/upload';
import { FileViewer } from '../files/viewer';
import { useLoad } from '../state/load';
import { go, location } from '../state/location';
import { client, may, tenant } from '../state/session';

const adhoc = new Adhoc(client);

/** Profiles from files, without a service that sends them. */
export function AdhocPage() {
  const id = location.value.params.get('id');
  const uploads = useLoad(`${tenant.value} uploads`, (signal) => adhoc.list(signal));
  if (id) return <FileViewer adhoc={adhoc} id={id} uploads={uploads.data ?? []} />;
  const open = (uploaded: string) => {
    uploads.retry();
    go(fileAddress(uploaded));
  };
  const remove = async (gone: string) => {
    await adhoc.remove(gone);
    uploads.retry();
  };
  return (
    <section class="card adhoc" aria-label="Files">
      {may('editor') ? <Drop adhoc={adhoc} onDone={open} /> : <p class="quiet pad">Uploads need the role editor.</p>}
      <Answer of={uploads}>{(data) => <FileList uploads={data} remove={remove} />}</Answer>
    </section>
  );
}
