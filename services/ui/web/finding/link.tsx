import { ownLabel } from '../api/place';
import { shortLabel } from '../flame/names';
import { ALL_FUNCTIONS } from '../query/constants';
import { type Finding, regressionAddress } from '../state/regressions';
import { TOPICS, toneOfFindings } from './words';

/** A finding on the page of its service: its topic, its size and its function. */
export function FindingLink({ finding }: { finding: Finding }) {
  const { topic, size, headline } = finding;
  const name = finding.function === ALL_FUNCTIONS ? '' : shortLabel(ownLabel(finding.function, finding));
  return (
    <>
      <b class={toneOfFindings([finding])}>{TOPICS[topic]}:</b>{' '}
      <a class="clip" href={regressionAddress(finding)} data-page title={headline}>
        {[size?.text, name].filter(Boolean).join(', in ') || headline}
      </a>
    </>
  );
}
