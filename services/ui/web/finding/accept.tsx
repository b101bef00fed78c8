/** Accepts a finding with its incident, and opens it again. */

import { useState } from 'preact/hooks';
import type { Regression, Search, Terms } from '../api/regressions';
import { Problem } from '../components/notices';
import { Popover } from '../components/popover';
import { dropAnalysis } from '../state/analysis';
import { identity, may, regressions, severalTenants } from '../state/session';

const ENDS = [
  ['', 'Never'],
  ['1d', 'In a day'],
  ['7d', 'In a week'],
  ['30d', 'In 30 days'],
] as const;
/** The server has the same limits. */
const MAX_REASON = 500;
const MAX_AUTHOR = 100;

interface Props {
  regression: Regression;
  /** The search that has listed it, unless it is stored. */
  search: Search | undefined;
  onDone(): void;
}

function AcceptForm({ regression, search, onDone, close }: Props & { close(): void }) {
  const [terms, setTerms] = useState<Terms>({ reason: '', author: '', end: '' });
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<Error>();
  const edit = (field: keyof Terms) => (event: { currentTarget: { value: string } }) =>
    setTerms({ ...terms, [field]: event.currentTarget.value });
  const fail = (failure: Error) => {
    setError(failure);
    setBusy(false);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    setBusy(true);
    regressions.accept(regression, terms, search).then(close).then(onDone, fail);
  };
  return (
    <form onSubmit={submit}>
      <p>This ends the alert of the whole incident, and lets its rollout pass. You can undo it.</p>
      <label>
        Reason
        <input type="text" maxLength={MAX_REASON} value={terms.reason} onInput={edit('reason')} />
      </label>
      {identity.value.method !== 'session' && (
        <label>
          Your name
          <input type="text" maxLength={MAX_AUTHOR} value={terms.author} onInput={edit('author')} />
        </label>
      )}
      <label>
        Open again
        <select value={terms.end} onChange={edit('end')}>
          {ENDS.map(([value, text]) => (
            <option key={value} value={value}>
              {text}
            </option>
          ))}
        </select>
      </label>
      {error && <Problem error={error} />}
      <div class="row end">
        <button type="submit" disabled={busy}>
          Accept
        </button>
      </div>
    </form>
  );
}

function ReopenButton({ regression, onDone }: Props) {
  const [error, setError] = useState<Error>();
  const reopen = () => {
    setError(undefined);
    // The last search may have the finding as accepted.
    regressions.reopen(regression).then(dropAnalysis).then(onDone, setError);
  };
  return (
    <>
      <button type="button" onClick={reopen}>
        Open again
      </button>
      {error && <Problem error={error} />}
    </>
  );
}

/** A finding that has ended still fails the rollout of its version, so that one can be accepted too. */
export function AcceptButton(props: Props) {
  const { state, version, acceptance } = props.regression;
  if (!may('editor') || severalTenants.value.length > 0) return null;
  if (acceptance || state === 'accepted') return <ReopenButton {...props} />;
  if (state === 'resolved' && !version) return null;
  return (
    <Popover button="Accept as the new normal" class="plain-control">
      {(close) => <AcceptForm {...props} close={close} />}
    </Popover>
  );
}
