import { Adhoc } from '../api/adhoc';
import { Answer } from '../components/notices';
import { ChooseOneTenant } from '../components/one-tenant';
import { FileList } from '../files/list';
import { attempts } from '../files/queue';
import { Drop } from '../files/upload';
import { FileViewer } from '../files/viewer';
import { useLoad } from '../state/load';
import { location } from '../state/location';
import { client, may, severalTenants, tenant } from '../state/session';

const adhoc = new Adhoc(client);

function Files() {
  const id = location.value.params.get('id');
  const lastUpload = attempts.value.findLast((one) => one.id)?.id;
  // Others add and delete files too, so each return to the list asks again.
  const uploads = useLoad(`${id} ${lastUpload}`, (signal) => adhoc.list(signal), tenant.value);
  if (id) return <FileViewer adhoc={adhoc} id={id} uploads={uploads.data ?? []} />;
  const remove = async (gone: string) => {
    await adhoc.remove(gone);
    uploads.retry();
  };
  return (
    <section class="card adhoc" aria-label="Files">
      {may('editor') ? <Drop adhoc={adhoc} /> : <p class="quiet pad">Uploads need the role editor.</p>}
      <Answer of={uploads}>{(data) => <FileList uploads={data} remove={remove} />}</Answer>
    </section>
  );
}

/** Profiles from files, without a service that sends them. */
export function AdhocPage() {
  if (severalTenants.value.length === 0) return <Files />;
  return (
    <p class="empty">
      <ChooseOneTenant what="Files" />
    </p>
  );
}
