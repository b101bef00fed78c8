/** The controls of the header for the tenant and the credential. */

import { useState } from 'preact/hooks';
import { formatInstant } from '../query/time';
import { set } from '../state/location';
import { logOut } from '../state/login';
import { askLogin, identity, may, preferences, refusal, rememberTenant, tenant, utc } from '../state/session';
import { Icon } from './icon';
import { Problem } from './notices';
import { type Option, Picker } from './picker';
import { Popover } from './popover';

/** The server does not list tenants, so a credential for all of them gets the recent ones and may type any other. */
export function TenantPicker() {
  const { tenants, allTenants } = identity.value;
  const options: Option[] = (allTenants ? preferences.value.tenants : tenants).map((id) => ({ value: id, title: id }));
  if (tenants.length > 1) options.push({ value: tenants.join('|'), title: 'All together' });
  return (
    <Picker
      label="Tenant"
      prefix
      value={tenant.value}
      options={options}
      free={allTenants}
      placeholder={allTenants ? 'Name of a tenant, or a|b' : 'Search'}
      onPick={(picked) => {
        set({ tenant: picked });
        rememberTenant(picked);
      }}
    />
  );
}

function Credential() {
  const { name, method, roles, endsAt } = identity.value;
  const [error, setError] = useState<Error>();
  return (
    <>
      <p>
        Logged in as <strong>{name}</strong>
      </p>
      <p class="quiet">Roles: {roles.join(', ') || 'none'}</p>
      {endsAt > 0 && <p class="quiet">The session ends {formatInstant(endsAt, utc.value)}.</p>}
      {error && <Problem error={error} />}
      {method === 'session' ? (
        <button type="button" onClick={() => logOut().catch(setError)}>
          Log out
        </button>
      ) : (
        <p class="quiet">
          {method === 'certificate' ? 'The certificate of this browser' : 'A header of each request'} is the login.
        </p>
      )}
    </>
  );
}

export function Account() {
  const { authEnabled, multitenancy, name, method, open } = identity.value;
  if (open && !tenant.value && !refusal.value) return null;
  const ask = () => {
    askLogin.value = true;
  };
  if (!authEnabled) {
    return (
      <button type="button" class="control" title="Tenant and login" onClick={ask}>
        <Icon name="person" />
        <span class="clip">{tenant.value || 'Tenant'}</span>
      </button>
    );
  }
  const person = (
    <>
      <Icon name="person" />
      <span class="clip">{name}</span>
    </>
  );
  return (
    <div class="account">
      {multitenancy && (may('reader') || may('writer') || may('uploader')) && <TenantPicker />}
      {method ? (
        <Popover button={person} label={`Account: ${name}`} class="person" align="end">
          {() => <Credential />}
        </Popover>
      ) : (
        <button type="button" onClick={ask}>
          Log in
        </button>
      )}
    </div>
  );
}
