import { useLoad } from '../state/load';
import type { OverviewProps } from './overview';

/** Keeps the room of the overview while its code loads. The page works without it, so a failure leaves it out. */
export function LazyOverview(props: OverviewProps) {
  const { data, error } = useLoad('overview', () => import('./overview'), '', { timeless: true });
  if (error || props.stored?.length === 0) return null;
  return (
    <nav class="overview" aria-label="Overview" aria-busy={!data}>
      {data && props.stored && <data.Overview {...props} />}
    </nav>
  );
}
