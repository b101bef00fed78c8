import { useState } from 'preact/hooks';
import {
  type Amounts,
  basisOf,
  type Comparison,
  type FunctionChange,
  isInBreakdown,
  nameAmong,
  unitOfSides,
} from '../api/comparison';
import { callsOf, describePlace } from '../api/place';
import { countOf } from '../state/chart';
import { describeChange, toneOf } from './change-note';
import { FunctionLink } from './function-name';
import { type Column, FunctionTable } from './function-table';
import { sideColumns } from './side-columns';

/** A row that is no function. */
interface Sum extends Amounts {
  kind: 'rest' | 'whole';
  name: string;
  note: string;
}

type Row = FunctionChange | Sum;

const isSum = (row: Row): row is Sum => 'note' in row;

function sumsOf(comparison: Comparison): Sum[] {
  if (!comparison.breakdown) return [];
  const { whole, otherCauses, rest } = comparison.breakdown;
  const words = comparison.answer.rest;
  return [
    ...(otherCauses ? [{ kind: 'rest', name: 'other causes', note: '', ...otherCauses } as const] : []),
    ...(words ? [{ kind: 'rest', name: words.title, note: words.reason ?? '', ...rest } as const] : []),
    { kind: 'whole', name: `total, ${basisOf(comparison)}`, note: '', ...whole },
  ];
}

interface Props {
  comparison: Comparison;
  /** The rows to list, in the order of the server. */
  rows: readonly FunctionChange[];
  /** The causes and the rest are followed by their sum, and each cause holds the rows that follow from it. */
  isBreakdown: boolean;
  /** The address of a function's timeline. */
  overTime(name: string): string;
}

export function ChangeTable({ comparison, rows: functions, isBreakdown, overTime }: Props) {
  const [opened, setOpened] = useState<readonly string[]>([]);
  const causes = isBreakdown ? functions.filter(isInBreakdown) : [];
  const followersOf = (cause: FunctionChange) =>
    functions.filter(({ kind, related }) => kind === 'follows' && related === cause.name);
  const followers = new Map(causes.map((cause) => [cause, followersOf(cause)]));
  const placed = new Set([...followers].flat(2));
  const rows: Row[] = [
    ...causes.flatMap((cause) => [cause, ...((opened.includes(cause.name) && followers.get(cause)) || [])]),
    ...(isBreakdown ? sumsOf(comparison) : []),
    ...functions.filter((row) => !placed.has(row)),
  ];
  const toggle = (name: string) =>
    setOpened(opened.includes(name) ? opened.filter((one) => one !== name) : [...opened, name]);
  const shortName = nameAmong(comparison);
  const nameCell = (row: FunctionChange) => {
    const count = followers.get(row)?.length ?? 0;
    const place = row.kind === 'traffic' ? `traffic of ${row.endpoint}` : describePlace(row).join(' · ');
    const [own = row.name, ...callees] = callsOf(row);
    return (
      <>
        <FunctionLink name={own} />
        {callees.map((name) => (
          <span key={name} class="callee">
            {' → '}
            <FunctionLink name={name} />
          </span>
        ))}
        {place && <span class="change-note place">{place}</span>}
        <span class="change-note">
          <span class="clip" title={describeChange(row, String)}>
            {describeChange(row, shortName)}
          </span>
          <a href={overTime(row.name)} data-page aria-label={`${row.name} over time`}>
            over time
          </a>
        </span>
        {count > 0 && (
          <button
            type="button"
            class="link followers"
            aria-expanded={opened.includes(row.name)}
            onClick={() => toggle(row.name)}
          >
            {countOf(count, 'function')} changed with it
          </button>
        )}
      </>
    );
  };
  const sumCell = ({ name, note }: Sum) => (
    <>
      <span class="sum-title">{name}</span>
      <span class="change-note">{note}</span>
    </>
  );
  const columns: Column<Row>[] = [
    {
      id: 'name',
      title: 'Function',
      key: (row) => (isSum(row) ? row.name : callsOf(row).join(' ')),
      cell: (row) => (isSum(row) ? sumCell(row) : nameCell(row)),
    },
    ...sideColumns(rows, unitOfSides(comparison), (row) => row, { tone: (row) => (isSum(row) ? '' : toneOf(row)) }),
  ];
  const { matched, rows: loaded } = comparison;
  return (
    <FunctionTable
      caption="Functions by how much they changed, the causes first"
      rows={rows}
      columns={columns}
      name={(row) => `${row.name}${isSum(row) ? ' (sum)' : ''}`}
      rowClass={(row) => `${row.kind}${!isSum(row) && row.kind === 'follows' && placed.has(row) ? ' below-cause' : ''}`}
      param="sort"
      defaultSort="rank"
      search=""
      footer={
        matched > loaded.length && (
          <p class="quiet pad">
            The {loaded.length.toLocaleString('en')} largest changes of {countOf(matched, 'function')}. The search finds
            all.
          </p>
        )
      }
    />
  );
}
