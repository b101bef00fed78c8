import type { Regression } from '../api/regressions';
import { formatMoment, type Period } from '../query/time';
import { formatShare, formatValue } from '../query/units';
import { countOf } from '../state/chart';
import { regressionAddress } from '../state/regressions';
import { utc } from '../state/session';
import { FunctionName } from './function-name';

export function formatCost({ cost, unit }: Regression): string {
  return `+${formatValue(cost, unit)}`;
}

export function formatAffected({ instances: { affected, total } }: Regression): string {
  return `${affected.toLocaleString('en')} of ${countOf(total, 'instance')}`;
}

export function describeCause({ kind, version, previousVersion, growthPerHour, unit }: Regression): string {
  if (kind === 'deploy') return previousVersion ? `${previousVersion} → ${version}` : version;
  return kind === 'growth' ? `grows by ${formatValue(growthPerHour, unit)}/h per instance` : 'without a deploy';
}

/** `period` is the range of the analysis that found it. */
export function RegressionRow({ regression, period }: { regression: Regression; period?: Period | undefined }) {
  const { service, type, before, after, since, state } = regression;
  return (
    <li>
      <a class="regression-row" href={regressionAddress(regression, period)} data-page>
        <span>
          <b>{service || 'without a name'}</b> <span class="quiet">{describeCause(regression)}</span>
        </span>
        <span class="regression-function">
          <FunctionName name={regression.function} />{' '}
          <span class="quiet">
            {formatShare(before.share, 1)} → {formatShare(after.share, 1)} of {type.title}
          </span>
        </span>
        <span class="quiet">
          <span>since {formatMoment(since, utc.value, false)}</span> <span>{formatAffected(regression)}</span>
        </span>
        <span class="regression-cost">
          <b class={state === 'open' ? 'grew' : 'quiet'}>{formatCost(regression)}</b>{' '}
          {state !== 'open' && <span class="quiet">{state}</span>}
        </span>
      </a>
    </li>
  );
}
