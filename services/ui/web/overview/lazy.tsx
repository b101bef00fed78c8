import { useCode } from '../state/code';
import type { OverviewProps } from './overview';

/** Loads the code of the small charts on demand. The page works without it, so a failure leaves it out. */
export function LazyOverview(props: OverviewProps) {
  const { data, error } = useCode('overview', () => import('./overview'));
  if (error || props.stored?.length === 0) return null;
  return (
    <nav class="overview" aria-label="Overview" aria-busy={!data || !props.stored}>
      {data && props.stored && <data.Overview {...props} />}
    </nav>
  );
}
