import type { Selection } from '../api/querier';
import { commitsAddress, loadCommits } from '../api/source';
import { useLoad } from '../state/load';
import { client, tenant } from '../state/session';

const shortened = (revision: string) => (/^[0-9a-f]{12,}$/i.test(revision) ? revision.slice(0, 10) : revision);

/** Is empty unless each side has one revision. The link only adds to a page, so a failure leaves it out. */
export function CommitsLink({ left, right }: { left: Selection; right: Selection }) {
  const address = commitsAddress(left, right);
  const question = `${tenant.value} ${address}`;
  const { data, loading } = useLoad(question, (signal) => loadCommits(client, address, signal), question);
  if (!data) return loading ? <span hidden aria-busy="true" /> : null;
  return (
    <a class="commits" href={data.url} target="_blank" rel="noopener noreferrer">
      Commits from {shortened(data.from)} to {shortened(data.to)}
    </a>
  );
}
