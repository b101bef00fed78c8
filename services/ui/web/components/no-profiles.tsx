import { profileType } from '../query/profile-type';
import type { Choice } from '../state/selection';
import { type Services, typesOf } from '../state/services';

/** Says that a choice has no profiles of its type. */
export function NoProfiles({ choice: { service, type }, services }: { choice: Choice; services: Services }) {
  const others = typesOf(services, service).map((id) => profileType(id).title);
  return (
    <div class="empty">
      <h2>No profiles here</h2>
      <p>
        {others.length > 0
          ? `There is no profile type “${profileType(type).title}” in this time range, only ${others.join(', ')}.`
          : `${service ? `${service} has sent nothing` : 'Nothing was sent'} in this time range. Choose a longer one.`}
      </p>
    </div>
  );
}
