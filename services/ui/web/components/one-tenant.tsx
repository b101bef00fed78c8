import { changed, href, location } from '../state/location';
import { severalTenants } from '../state/session';

/** Stands in for content that several tenants do not have together. `what` is a plural. */
export function ChooseOneTenant({ what }: { what: string }) {
  const { page, params } = location.value;
  return (
    <span class="one-tenant">
      {what} are kept for each tenant. Choose one:{' '}
      {severalTenants.value.map((tenant, i) => (
        <span key={tenant}>
          {i > 0 && ', '}
          <a href={href(page, changed(params, { tenant }))} data-page>
            {tenant}
          </a>
        </span>
      ))}
      .
    </span>
  );
}
