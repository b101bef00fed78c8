/** The cost of a function by source line, for one build at a time. */

import type { SourceFile } from '../api/answers';
import { type BuildCost, type Lines, unreadVersionOf, withVersion } from '../api/lines';
import type { Selection } from '../api/querier';
import type { Source } from '../api/source';
import { shortLabel } from '../flame/names';
import { lineScale } from '../query/line-scale';
import type { Unit } from '../query/profile-type';
import { formatSelector, parseQuery } from '../query/selector';
import { DAY } from '../query/time';
import { formatShare, formatValue } from '../query/units';
import { countOf } from '../state/chart';
import { useLoad } from '../state/load';
import { location, set } from '../state/location';
import { querier, tenant } from '../state/session';
import { useSource } from '../state/source';
import { CopyButton } from './frame-actions';
import { FunctionTable } from './function-table';
import { costColumns } from './functions';
import { Answer, Problem } from './notices';
import { SourceListing } from './source-listing';

function SourceLink({ url, text }: { url: string | undefined; text: string }) {
  if (!url) return <>{text}</>;
  return (
    <a href={url} target="_blank" rel="noopener noreferrer" title="Open in the repository">
      {text}
    </a>
  );
}

interface FileProps {
  name: string;
  build: BuildCost;
  file: SourceFile;
  unit: Unit | undefined;
  /** The line to show first, in place of the most expensive one. */
  marked: number | undefined;
}

function LineTable({ build, file, unit }: FileProps) {
  return (
    <FunctionTable
      caption={`Lines of ${file.file || 'an unknown file'}`}
      rows={file.lines}
      most={file.lines.length}
      name={({ line }) => String(line)}
      param="lines"
      defaultSort="line"
      search=""
      columns={[
        {
          id: 'line',
          title: 'Line',
          key: ({ line }) => line,
          cell: ({ line, url }) => <SourceLink url={url} text={line > 0 ? String(line) : 'unknown'} />,
        },
        ...costColumns(file.lines, build.total, unit),
      ]}
    />
  );
}

const endsWithPath = (whole: string, end: string) => whole === end || whole.endsWith(`/${end}`);

/** Names the origin of the text, and the file of the profile if its path is another one, so that a reader can check the match. */
function SourceOrigin({ source, file }: { source: Source; file: SourceFile }) {
  const differs = !endsWithPath(source.fullPath, file.file ?? '');
  return (
    <p class="quiet source-origin">
      {source.origin}
      {differs && `; in the profile: ${file.file}`}
    </p>
  );
}

/** Lines that do not belong to the file would link to other code. */
function withoutLinks(file: SourceFile): SourceFile {
  return { ...file, url: undefined, lines: file.lines.map((line) => ({ ...line, url: undefined })) };
}

function FileLines(props: FileProps) {
  const { name, build, unit, marked } = props;
  const answer = useSource(name, build, props.file);
  const source = answer.data?.source;
  const absence = answer.data?.absence;
  const file = absence?.reason === 'mismatch' ? withoutLinks(props.file) : props.file;
  const path = source?.path ?? file.file ?? '';
  const line = marked ?? file.startLine;
  const place = line ? `${path}:${line}` : path;
  const url = source ? source.url : file.url;
  return (
    <div class="costs" aria-busy={answer.loading}>
      {file.file && (
        <p class="row source">
          <span class="fill">
            <SourceLink url={(marked && file.lines.find((one) => one.line === marked)?.url) || url} text={place} />
          </span>
          <CopyButton text={place} />
        </p>
      )}
      {source && <SourceOrigin source={source} file={file} />}
      {source && <SourceListing source={source} file={file} total={build.total} unit={unit} callLine={marked} />}
      {!source && file.lines.length > 0 && <LineTable {...props} file={file} />}
      {absence && absence.reason !== 'off' && (
        <p class="quiet source-origin">
          No source text: {absence.message}.{' '}
          {['unavailable', 'rate-limited', 'denied'].includes(absence.reason) && (
            <button type="button" class="link" onClick={answer.retry}>
              Try again
            </button>
          )}
        </p>
      )}
      {answer.error && <Problem error={answer.error} retry={answer.retry} />}
    </div>
  );
}

function BuildChoice({ lines, chosen }: { lines: Lines; chosen: BuildCost }) {
  const { builds, omittedBuilds, unreadVersions = [] } = lines;
  const all = [...builds, ...unreadVersions.map(({ version, total }) => ({ title: version, total }))];
  const listed = all.reduce((sum, { total }) => sum + total, 0);
  return (
    <div class="notice stack">
      <p>
        The function ran in {all.length + omittedBuilds} builds. Their line numbers may differ, so they are not added
        up. Callers and callees are those of all builds.
        {omittedBuilds > 0 && ` Only the ${all.length} largest are listed: filter by version to see another.`}
      </p>
      <select aria-label="Build" value={chosen.title} onChange={(e) => set({ build: e.currentTarget.value })}>
        {all
          .sort((a, b) => b.total - a.total)
          .map(({ title, total }) => (
            <option key={title} value={title}>
              {title}: {formatShare(total, listed)}
            </option>
          ))}
      </select>
    </div>
  );
}

function linkAdvice({ repository, files }: BuildCost): string {
  if (files.some(({ url, external }) => url || external)) return '';
  return repository
    ? ' Links need the label service_git_ref, a known host, and the path in the repository: see service_root_path.'
    : ' With the labels service_repository and service_git_ref, lines link to their source.';
}

const hasLines = ({ files }: BuildCost) => files.some((file) => file.lines.length > 0);

interface BuildsProps {
  name: string;
  lines: Lines;
  unit: Unit | undefined;
  /** The line of a finding. */
  marked?: { file: string; line: number } | undefined;
}

export function Builds({ name, lines, unit, marked }: BuildsProps) {
  if (lines.functionsOnly) {
    return <p class="quiet">The selection is too large to keep its lines. Choose a shorter time range, or a filter.</p>;
  }
  const wanted = location.value.params.get('build');
  const build =
    lines.builds.find(({ title }) => title === wanted) ??
    lines.builds.find(({ version }) => version === wanted) ??
    lines.builds[0];
  if (!build)
    return <p class="quiet">No profile with the function starts in this time range. Zoom out for its lines.</p>;
  const several =
    (lines.builds.length + lines.omittedBuilds > 1 && lines.builds.some(hasLines)) ||
    lines.unreadVersions !== undefined;
  return (
    <div class="stack">
      {several && <BuildChoice lines={lines} chosen={build} />}
      {unit && hasLines(build) && (
        <p class="quiet function-total">
          In all frames of the function{several && ' in this build'}: {formatValue(build.total, unit)}
        </p>
      )}
      {build.files.map((file, i) => (
        <FileLines
          key={`${i} ${file.file}`}
          name={name}
          build={build}
          file={file}
          unit={unit}
          marked={marked && file.file === marked.file ? marked.line : undefined}
        />
      ))}
      {hasLines(build) ? (
        <p class="quiet">
          Shares are of the function’s total{several && ' in this build'}.
          {build.omittedLines > 0 && ` Not listed: ${countOf(build.omittedLines, 'cheaper line')}.`}
          <span class="link-advice">{linkAdvice(build)}</span>
        </p>
      ) : (
        <p class="quiet">
          {several ? 'This build has' : 'These profiles have'} no line numbers for the function. Some profilers send
          them only with an option, and most text formats have none. Native code needs debug information with DWARF.
        </p>
      )}
    </div>
  );
}

interface Props {
  selection: Selection;
  name: string;
  /** The value of the function in the graph. Without it, lines have only shares. */
  whole: { total: number; unit: Unit } | undefined;
}

/** The server has stored sums for lines. This unit makes them add up to the function's value in the graph. */
function scaledUnit(lines: Lines, name: string, whole: Props['whole']): Unit | undefined {
  const scale = whole && lineScale(lines, name, whole.total);
  return whole && scale ? { ...whole.unit, factor: whole.unit.factor * scale } : undefined;
}

/** Over a longer range, the lines of a version are read only when it is chosen. */
const ALL_BUILDS_RANGE = 2 * DAY;

async function loadLargestAndChosen(selection: Selection, name: string, build: string | null, signal: AbortSignal) {
  const matchers = parseQuery(selection.selector)?.matchers;
  const lines = await querier.lines(selection, name, signal, matchers !== undefined);
  const version = build && unreadVersionOf(lines, build);
  if (!matchers || !lines.versionLabel || !version) return lines;
  const selector = formatSelector([...matchers, { name: lines.versionLabel, op: '=', value: version }]);
  return withVersion(lines, version, await querier.lines({ ...selection, selector }, name, signal));
}

function useLines(selection: Selection, name: string) {
  const isLong = selection.range.end - selection.range.start > ALL_BUILDS_RANGE;
  const build = isLong ? location.value.params.get('build') : null;
  return useLoad(
    `lines ${JSON.stringify([selection, build])}`,
    (signal) =>
      isLong ? loadLargestAndChosen(selection, name, build, signal) : querier.lines(selection, name, signal),
    `${tenant.value} ${name}`,
  );
}

/** The lines of a function on the right side of a comparison, if it has any. */
export function LinesCard({ selection, name, marked }: Omit<Props, 'whole'> & Pick<BuildsProps, 'marked'>) {
  const { data } = useLines(selection, name);
  if (!data || !(data.builds.some(hasLines) || data.unreadVersions?.length)) return null;
  return (
    <section class="card line-costs" aria-label="Lines">
      <h2>
        Lines of {shortLabel(name)} <span class="quiet">after the change</span>
      </h2>
      <Builds name={name} lines={data} unit={undefined} marked={marked} />
    </section>
  );
}

export function LineCosts({ selection, name, whole }: Props) {
  const answer = useLines(selection, name);
  return (
    <section class="line-costs" aria-label="Lines">
      <h3>Lines</h3>
      <Answer of={answer}>
        {(lines) => <Builds name={name} lines={lines} unit={scaledUnit(lines, name, whole)} />}
      </Answer>
    </section>
  );
}
