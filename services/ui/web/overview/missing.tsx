import { Answer } from '../components/notices';
import { Popover } from '../components/popover';
import { SendLink } from '../components/send-profiles';
import { SCOPE_LABELS } from '../query/constants';
import type { Range } from '../query/time';
import { useLoad } from '../state/load';
import { querier, tenant } from '../state/session';
import { type Measure, PROFILERS, type Profiler } from './measures';

interface Props {
  missing: readonly Measure[];
  selector: string;
  range: Range;
}

function SettingsOf({ profiler, missing }: { profiler: Profiler; missing: readonly Measure[] }) {
  return (
    <>
      <b>{profiler}</b>
      <dl>
        {missing.map(({ name, settings }) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>
              {settings[profiler]?.map((text) => <code key={text}>{text}</code>) ?? 'no setting of this profiler'}
            </dd>
          </div>
        ))}
      </dl>
      {profiler === 'flamectl record' && (
        <p class="quiet">
          Waiting needs Python or a JVM, allocations a JVM or the URL of a Go service, and memory such a URL.
        </p>
      )}
    </>
  );
}

/** The settings of the service's own profiler, or of all if its labels name none. */
function Settings({ missing, selector, range }: Props) {
  const profilers = useLoad(`${tenant.value} ${selector}`, async (signal) => {
    const senders = await querier.labelSets(SCOPE_LABELS, range, [selector], signal);
    const known = PROFILERS.filter(({ scope }) => senders.some((labels) => Object.values(labels).includes(scope)));
    return known.length > 0 ? known : PROFILERS.filter(({ name }) => missing.some(({ settings }) => settings[name]));
  });
  return (
    <div class="profiler-settings">
      <Answer of={profilers}>
        {(all) => all.map(({ name }) => <SettingsOf key={name} profiler={name} missing={missing} />)}
      </Answer>
      <p class="quiet">
        <SendLink /> has the whole setup.
      </p>
    </div>
  );
}

export function MissingMeasures(props: Props) {
  if (props.missing.length === 0) return null;
  return (
    <div class="missing-measures">
      <Popover align="end" button={`Not sent: ${props.missing.map(({ name }) => name).join(', ')}`}>
        {() => <Settings {...props} />}
      </Popover>
    </div>
  );
}
