import { useState } from 'preact/hooks';
import type { Advice, AdviceReport } from '../api/answers';
import { isOutage } from '../api/client';
import { type Regression, readUnit } from '../api/regressions';
import { shortName } from '../flame/names';
import { GARBAGE_COLLECTION } from '../query/constants';
import { columnUnit, formatShare, formatValue } from '../query/units';
import { stacksAddress, wasteAddress, withoutFound } from '../state/advice';
import { countOf } from '../state/chart';
import type { Loaded } from '../state/load';

/** The number of items that are shown at first. */
const FIRST = 3;

function Items({ items, withService }: { items: readonly Advice[]; withService: boolean }) {
  const [all, setAll] = useState(false);
  const unit = columnUnit(
    readUnit('cores'),
    items.map(({ cost }) => cost),
  );
  return (
    <>
      <ul>
        {(all ? items : items.slice(0, FIRST)).map((item) => (
          <li class="advice-item" key={`${item.service} ${item.rule} ${item.caller}`}>
            {withService && <b class="advice-service">{item.service}</b>}
            <span class="advice-title">
              <a href={stacksAddress(item)} data-page title={`Show the stacks of ${item.function}`}>
                {item.title}
              </a>{' '}
              {item.caller && (
                <span title={item.caller}>
                  {item.rule === GARBAGE_COLLECTION ? '– most is allocated in' : 'in'}{' '}
                  <a href={wasteAddress(item)} data-page title={`Show the lines of ${item.caller}`}>
                    <code>{shortName(item.caller)}</code>
                  </a>
                  {item.otherCallers > 0 && ` and ${countOf(item.otherCallers, 'other caller')}`}
                </span>
              )}
            </span>
            <span class="numeric">
              <b>{formatValue(item.cost, { ...unit, isEstimate: item.isEstimate })}</b>{' '}
              <span class="quiet" title="Of the CPU time of the service">
                {formatShare(item.share, 1)}
              </span>
            </span>
            <span class="advice-remedy quiet">{item.remedy}</span>
          </li>
        ))}
      </ul>
      {items.length > FIRST && (
        <button type="button" class="link" aria-expanded={all} onClick={() => setAll(!all)}>
          {all ? 'Show fewer' : `Show ${items.length - FIRST} more`}
        </button>
      )}
    </>
  );
}

interface Props {
  of: Loaded<AdviceReport>;
  withService: boolean;
  /** The open findings of the service. */
  open: readonly Regression[];
}

/** The advice for the selection of a service's page. Is empty without any. */
export function ServiceAdvice({ of: { data, error }, withService, open }: Props) {
  if (error) return isOutage(error) ? null : <p class="quiet no-advice">Advice is not available. {error.message}</p>;
  // The graph beside it has means over the time in which the selection ran.
  const items = withoutFound(data?.advice ?? [], open).map((item) =>
    withService ? item : { ...item, cost: item.costWhileRunning },
  );
  if (items.length === 0) return null;
  return (
    <section class="brief" aria-label="Advice">
      <h3>Advice</h3>
      <Items items={items} withService={withService} />
    </section>
  );
}
