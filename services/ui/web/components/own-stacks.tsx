import { formatShare } from '../query/units';
import { set } from '../state/location';
import type { OwnStacksSwitch } from '../state/own-stacks';
import { Problem } from './notices';

export function OwnStacksOnly({ of: { isOn, answer } }: { of: OwnStacksSwitch }) {
  const { data, error, loading, retry } = answer;
  if (data === null || (!data && !isOn)) return null;
  return (
    <div class="own-stacks" aria-busy={loading}>
      <label class="check own-code" title="Such stacks are mostly threads that wait for work">
        <input type="checkbox" checked={isOn} onChange={() => set({ stacks: isOn ? 'all' : 'own', focus: null })} />
        Hide stacks without own code ({data ? formatShare(data.hiddenShare, 1) : '…'})
      </label>
      {isOn && data && data.hiddenOwn.length > 0 && (
        <p class="quiet">
          This can also hide your functions that are named like those of a library: {data.hiddenOwn.join(', ')}.
        </p>
      )}
      {isOn && error && <Problem error={error} retry={retry} />}
    </div>
  );
}
