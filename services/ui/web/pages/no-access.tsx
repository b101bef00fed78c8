/** The pages that take the place of one that the credential cannot see. */

import { TenantPicker } from '../components/account';
import { SendProfiles } from '../components/send-profiles';
import { UploadCommand } from '../components/upload-command';
import { href } from '../state/location';
import { identity, may, tenant } from '../state/session';

function rights(): string {
  if (may('writer')) return 'may send profiles, but not read them';
  return may('uploader') ? 'may upload debug information, but not read profiles' : 'may not read profiles';
}

export function NoReader() {
  const { name } = identity.value;
  return (
    <div class="first-run">
      <h1>This credential cannot read profiles</h1>
      <p>
        <strong>{name}</strong> {rights()}. Log in with a credential that has the role reader.
      </p>
      {may('monitor') && (
        <p>
          <a href={href('status')} data-page>
            Status of the server
          </a>
        </p>
      )}
      {may('writer') ? <SendProfiles /> : may('uploader') && <UploadCommand binary="" />}
    </div>
  );
}

export function NoTenant() {
  return (
    <div class="empty">
      <h1>{tenant.value ? 'No access to this tenant' : 'Choose a tenant'}</h1>
      <p>
        <strong>{identity.value.name || 'Everybody'}</strong>{' '}
        {tenant.value
          ? `may not read the tenant ${tenant.value}. Choose another one, or log in with another credential.`
          : 'may read every tenant. Enter the name that your clients send as X-Scope-OrgID.'}
      </p>
      <TenantPicker />
    </div>
  );
}
