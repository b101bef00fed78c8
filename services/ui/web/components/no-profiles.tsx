import { profileType } from '../query/profile-type';
import type { Choice } from '../state/selection';
import { type Services, typesOf } from '../state/services';

/** Says why a choice has no profile type. */
export function NoProfiles({ choice: { service, type }, services }: { choice: Choice; services: Services }) {
  const others = typesOf(services, service).map((id) => profileType(id).title);
  return (
    <div class="empty">
      <h2>No profiles here</h2>
      <p>
        {others.length > 0
          ? `There is no profile type “${type}” in this time range, only ${others.join(', ')}.`
          : `${service ? `${service} has sent nothing` : 'Nothing was sent'} in this time range. Choose a longer one.`}
      </p>
    </div>
  );
}
