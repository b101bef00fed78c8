import type { Collapse } from '../flame/collapse';
import { set } from '../state/location';
import { look, setInverted, setOrder, toggleCollapse } from '../state/look';
import { Popover } from './popover';
import { Segments } from './segments';

const COLLAPSE: readonly { kind: Collapse; title: string; detail: string }[] = [
  { kind: 'direct', title: 'Direct recursion', detail: 'A function that calls itself is one frame.' },
  { kind: 'recursion', title: 'All recursion', detail: 'The frames between two calls of a function go, too.' },
  { kind: 'libraries', title: 'Libraries', detail: 'Calls within a library count for its first frame.' },
];

function CollapseMenu() {
  const { collapse } = look().arrangement;
  const chosen = COLLAPSE.filter(({ kind }) => collapse.includes(kind)).map(({ title }) => title.toLowerCase());
  const text = chosen.length > 0 ? `Collapsed: ${chosen.join(', ')}` : 'Collapse';
  return (
    <Popover
      button={chosen.length > 0 ? 'Collapsed' : 'Collapse'}
      label={text}
      class={chosen.length > 0 ? 'in-force' : ''}
      align="end"
    >
      {() =>
        COLLAPSE.map(({ kind, title, detail }) => (
          <label class="check" key={kind}>
            <input type="checkbox" checked={collapse.includes(kind)} onChange={() => toggleCollapse(kind)} />
            <span class="option">
              <span class="option-title">{title}</span>
              <span class="option-detail">{detail}</span>
            </span>
          </label>
        ))
      }
    </Popover>
  );
}

interface Props {
  difference: boolean;
  kinds: boolean;
}

function DisplayMenu({ difference, kinds }: Props) {
  const { arrangement, upwards, colorBy } = look();
  const usual = kinds ? 'kind' : 'package';
  return (
    <Popover button="Display" align="end">
      {() => (
        <div class="display-menu">
          <span class="quiet">Order</span>
          <Segments
            label="Order"
            value={arrangement.order}
            options={[
              ['name', 'By name'],
              ['heaviest', 'Heaviest first'],
            ]}
            onPick={setOrder}
          />
          <span class="quiet">Direction</span>
          <Segments
            label="Direction"
            value={upwards ? 'flame' : 'icicle'}
            options={[
              ['icicle', 'Icicle'],
              ['flame', 'Flame'],
            ]}
            onPick={(value) => set({ shape: value === 'flame' ? value : null })}
          />
          {!difference && (
            <>
              <span class="quiet">Colours</span>
              <Segments
                label="Colours"
                value={colorBy === 'kind' ? usual : colorBy}
                options={[...(kinds ? [['kind', 'Kind'] as const] : []), ['package', 'Package'], ['value', 'Value']]}
                onPick={(value) => set({ color: value === usual ? null : value })}
              />
            </>
          )}
        </div>
      )}
    </Popover>
  );
}

/** The controls that arrange and colour the flame graphs of a page. */
export function ArrangementControls(props: Props) {
  return (
    <>
      <Segments
        label="Call tree"
        value={look().arrangement.inverted ? 'inverted' : 'top-down'}
        options={[
          ['top-down', 'Top-down'],
          ['inverted', 'Inverted'],
        ]}
        onPick={(value) => setInverted(value === 'inverted')}
      />
      <CollapseMenu />
      <DisplayMenu {...props} />
    </>
  );
}
