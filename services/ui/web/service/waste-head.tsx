import type { Selection } from '../api/querier';
import { itemOfWaste } from '../attention/items';
import { useAdvice } from '../state/advice';
import { location } from '../state/location';

/** The sentence and the remedy of the waste that the address names. They go with its function or its filter of stacks. */
export function WasteHead({ selection }: { selection: Selection }) {
  const { params } = location.value;
  const rule = params.get('waste');
  const fn = params.get('fn') ?? '';
  const isShown = rule !== null && (fn !== '' || params.has('keep'));
  const { data } = useAdvice(selection.selector, isShown ? selection.range : undefined);
  const waste = data?.advice.find((one) => one.rule === rule && (one.caller ?? '') === fn);
  if (!isShown || !waste) return null;
  const { headline, cause } = itemOfWaste(waste);
  return (
    <p class="notice waste-head">
      <b>{headline}.</b> {cause}. What to do: {waste.remedy}
    </p>
  );
}
