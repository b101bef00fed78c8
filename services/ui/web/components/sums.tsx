import { isRequest, type Selection } from '../api/querier';
import type { ProfileType } from '../query/profile-type';
import { rateUnit, type Unit } from '../query/units';
import { set } from '../state/location';
import { Segments } from './segments';

/** The unit of the graphs and tables of a selection. */
export function unitOfValues({ values }: Selection, type: ProfileType): Unit {
  return values === 'mean' ? rateUnit(type) : type.unit;
}

/** Chooses between rates and sums, where both have a meaning. */
export function Sums({ selection, type }: { selection: Selection; type: ProfileType }) {
  if (!type.cumulative || isRequest(selection) || selection.profiles?.length) return null;
  return (
    <Segments
      label="Values"
      value={selection.values ?? 'sum'}
      options={[
        ['mean', 'Rates'],
        ['sum', 'Sums'],
      ]}
      onPick={(value) => set({ sums: value === 'sum' ? '1' : null })}
    />
  );
}
