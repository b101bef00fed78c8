import type { Upload } from '../api/adhoc';
import { Confirm } from '../components/confirm';
import { formatInstant } from '../query/time';
import { href, location } from '../state/location';
import { may, utc } from '../state/session';

/** The address of a file, or of the list. */
export function fileAddress(id?: string): string {
  const { params } = location.value;
  return href('adhoc', { id, tenant: params.get('tenant'), utc: params.get('utc') });
}

export function FileList({ uploads, remove }: { uploads: readonly Upload[]; remove(id: string): Promise<void> }) {
  if (uploads.length === 0) return <p class="quiet pad">Nothing was uploaded yet.</p>;
  return (
    <ul class="uploads">
      {uploads.map(({ id, name, uploadedAt }) => (
        <li key={id}>
          <span class="fill">
            <a href={fileAddress(id)} data-page>
              {name}
            </a>
          </span>
          <span class="quiet">{formatInstant(uploadedAt, utc.value)}</span>
          {may('editor') && (
            <Confirm action="Delete" label={`Delete ${name}`} run={() => remove(id)}>
              {name} is deleted for everybody who has a link to it.
            </Confirm>
          )}
        </li>
      ))}
    </ul>
  );
}
