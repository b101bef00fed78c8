// This file is generated from the types of crates/query/report by its test `schemas`.
// The links in its comments are relative to docs/reference.

/** The reason why there is no text. */
export interface Absence {
  message: string;
  reason: AbsenceReason;
}

/**
 * `off`: The tenant may read no source at all.
 * `no-label`: A label that names the repository or the revision is missing.
 * `unknown-revision`: The revision is no commit or tag of the repository.
 * `external`: The file belongs to a standard library or a dependency.
 * `mismatch`: The file does not have the profiled function or line, or is of another version.
 * `denied`: The host refuses the token, or does not show the repository to it.
 * `unavailable`: The host cannot be asked. Readers also take the reasons of later versions for this one.
 */
export type AbsenceReason = 'not-listed' | 'invalid-path' | 'not-found' | 'ambiguous' | 'too-large' | 'binary' | 'rate-limited' | 'off' | 'no-label' | 'unknown-revision' | 'external' | 'mismatch' | 'denied' | 'unavailable';

export interface AcceptanceReport {
  /** The selected findings. */
  regressions: TrackedRegression[];
}

export interface Advice {
  /** The nearest own code that calls it. For garbage collection, the own code that allocates most. */
  caller: string | null;
  /** The cores of all instances, as a mean over the range, as in [costs](../using/advice.md#add-up-the-fleet). */
  cost: number;
  /**
   * The mean of the cores over the time in which the service ran. The page of a service shows this one, like its
   * flame graph.
   */
  costWhileRunning: number;
  /** The function that does the work. */
  function: string;
  /**
   * A regular expression for the functions that do the work, if `function` is only the largest of several. `link`
   * has it in place of `function`.
   */
  functionPattern?: string;
  /** The profiles are [estimates](quantities.md#estimates), or only a part of the range was read. */
  isEstimate?: boolean;
  /** The page of these stacks in the UI. */
  link: string;
  /** The number of further callers that `cost` includes. Each has too little for an item of its own. */
  otherCallers: number;
  profileType: string;
  /** The query for the profiles of the service. */
  query: string;
  remedy: string;
  /** The id of the rule. `title` and `remedy` are its words. */
  rule: string;
  service: string;
  /** The part of the CPU time of the service. */
  share: number;
  /** The functions that its stacks contain. */
  stacksWith: string[];
  title: string;
}

export interface AdviceReport {
  /** The items, the most expensive first. */
  advice: Advice[];
  /** The start of the range that was read. */
  fromMs: number;
  /** The number of services with CPU time that are in none of the lists. For them, no advice means no such waste. */
  judged: number;
  /** The number of items before `limit`. */
  matched: number;
  /** The services with too few profiles to tell waste from start-up work, and those that send no CPU time. */
  notJudged: string[];
  /** The number of services with CPU time. */
  services: number;
  /**
   * The services that have the functions of a rule, but are too large to read or beyond the 30 with the most. A
   * query that selects them gets their advice.
   */
  skipped: string[];
  untilMs: number;
  /** The services with so much code of [unknown origin](frames.md#unknown-origin) that waste may be missed. */
  withUnknownCode: string[];
}

/** A growth of the cost of each request that no function explains. */
export interface AllRequests {
  change: number;
  verdict: RequestVerdict;
}

export interface Amount {
  /** The rate or level of one instance. */
  cost: number;
  share: number;
  sum: number;
}

export interface Amounts {
  left: Amount;
  right: Amount;
}

/**
 * A division of all stacks among the causes and the rest. The parts add up to `whole` in `before`, `after` and
 * `difference`. The difference of a cause includes its part of a change of load. With less load, a `slower` function
 * can therefore have a negative difference.
 */
export interface Breakdown {
  /** The first `limit` causes, including those that are `traffic`. `search` and `functions` do not apply. */
  causes: CauseCost[];
  /** `common` is not 0, so the difference of `rest` is one of load, or of the speed of the machine. */
  isLoad: boolean;
  /** The further causes together, if there are any. */
  otherCauses?: CostChange;
  /** All other stacks. */
  rest: CostChange;
  /** All stacks. */
  whole: CostChange;
}

/** The function in one build of a service. */
export interface Build {
  /** The list has one build id, or none. */
  buildIds: string[];
  /** The files by total. */
  files: SourceFile[];
  gitRef?: string;
  omittedLines: number;
  /** The repository as `host/owner/name`. */
  repository?: string;
  rootPath?: string;
  /** The value of the stacks that end here. */
  self: number;
  service?: string;
  /** The value of the stacks that pass through here. A stack counts once. */
  total: number;
  version?: string;
}

/** The stacks in which the function of a row has a certain caller or callee. */
export interface Call {
  change: number;
  left: Amount;
  name: string;
  right: Amount;
}

/** The stacks that a cause explains. `before` includes the work that it has replaced. */
export interface CauseCost {
  after: number;
  before: number;
  difference: number;
  kind: RowKind;
  name: string;
}

/**
 * `truncated`: The rows lack some functions.
 * `sides`: It is about these two sides.
 * `method`: It holds for each comparison of this measure, or with such a result.
 */
export type CaveatKind = 'truncated' | 'sides' | 'method';

/**
 * `insufficient`: There is too little data for a statement, a change is too young, or requests cost more at another traffic.
 * `partial`: Some data could not be read, or some profiles were refused.
 * `skipped`: The time ran out, or a query failed.
 */
export type CheckStatus = 'examined' | 'insufficient' | 'partial' | 'skipped';

export interface CommitReport {
  /** The commits are `null` unless each side has one revision, and the two differ. */
  commits: Commits | null;
}

export interface Commits {
  from: string;
  repository: string;
  to: string;
  url: string;
}

export interface ComparedTime {
  fromMs: number;
  /** Excluded. */
  untilMs: number;
}

/** The result of a comparison for people. The texts can change between versions. */
export interface ComparisonAnswer {
  /** The sides are [runs](findings.md#runs), or files of runs, such as their heaps. */
  areRuns?: boolean;
  caveats?: ComparisonCaveat[];
  /** Such as `1 function slower, 0 faster`. */
  conclusion: string;
  /** The `doubts` of the report in words. A condition can hold in spite of one. */
  doubts?: string[];
  /** `lead` and `conclusion` in one line. For runs, it is only `conclusion`. */
  headline: string;
  kinds: KindWords;
  /** The [figure to show first](findings.md#the-answer). It is absent if a side is empty. */
  lead?: ComparisonFigure;
  /** The name of `breakdown.rest`. It is absent if the rest would only repeat the whole. */
  rest?: ComparisonRest;
  /** The total if the cost of an instance leads, and the other way round. Runs and `concurrent` sides have only `lead`. */
  second?: ComparisonFigure;
  tone: ComparisonTone;
  /** `requests` in words. */
  traffic?: TrafficLine[];
}

/** A limit of a comparison. */
export interface ComparisonCaveat {
  kind: CaveatKind;
  /** One or more sentences. */
  text: string;
}

/** A measured change of all functions together. */
export interface ComparisonFigure {
  after: number;
  basis: FigureBasis;
  before: number;
  /** The relative change. */
  change: number;
  /** Such as `total +98.0% (noise ±2.7%), 1.00 cores → 1.98 cores, 2 → 4 instances`, or `cost per instance +20.0% (noise ±2.7%)`. */
  text: string;
}

/**
 * Shares and changes are fractions: 0.2 means 20 %. A *cost* is the [rate or gauge](quantities.md) of one running
 * instance, so the number of pods, the length of the ranges and missing data do not change it.
 * [Idle time](quantities.md#instances-and-gaps) counts as zero.
 */
export interface ComparisonReport {
  answer: ComparisonAnswer;
  /** The sides have different conditions on `span_name`. A `moved` function then does the same work as one of the other side. */
  areEndpoints?: boolean;
  /**
   * How to fix the iterations, if the sides are [runs that may have a fixed time](findings.md#runs). The rows then show only
   * where that time went, and not whether an iteration is slower.
   */
  benchmarkAdvice?: string;
  /** The amounts that add up. They are absent if a side is empty. */
  breakdown?: Breakdown;
  /** The relative change of the cost. It is `null` if a side is empty. */
  change: number | null;
  /**
   * The relative change that all functions share, as load causes it. It is 0 if it is within noise, or if most of
   * the work did not move together.
   */
  common: number;
  /** The sides share at least half of the shorter one's time, as a canary does. */
  concurrent: boolean;
  /** The results of the `conditions` of the request, in their order. */
  conditions?: ConditionResult[];
  /** The reasons why the rows may not support [a verdict](findings.md#conditions-and-doubts), also without `conditions`. */
  doubts?: Doubt[];
  /** The number of functions on both sides. */
  functions: number;
  /** Only if the request has `graph`. */
  graph?: DifferenceGraph;
  /** The type is a gauge, of which Pyroscope's calls give [the mean](differences.md#gauges). `unequal-sides` does not concern them. */
  hasMeans?: boolean;
  /**
   * The time of an iteration of each benchmark in `files`, if it stands in for the time of such runs. The one that has
   * grown most is first.
   */
  iterations?: IterationChange[];
  left: SideSummary;
  /** The number of rows before `limit`. */
  matched: number;
  /** A `change` up to this size is noise. */
  noise: number;
  profileType: string;
  /** `rate` is the unit per second, and `level` is a gauge. */
  quantity: 'rate' | 'level';
  /** Present if [counts of requests](findings.md#counts-of-requests) cover both sides. */
  requests?: TrafficChange;
  right: SideSummary;
  /**
   * The functions by kind: `slower` and `faster`, `traffic`, `moved`, `follows`, `noise`. Causes and moved functions are sorted
   * by the size of `change`. Of those that follow, functions that could also be the cause come first, and the others
   * by the change that it brings. Noise starts with near misses, and goes on by the size of `change`.
   */
  rows: ComparisonRow[];
  /** The right side of the request became the baseline, which is `left` here. */
  swapped?: boolean;
  /**
   * The relative change of `value`, or of `sum` for runs. It is absent if the sides are `concurrent`, or one is
   * empty.
   */
  totalChange?: number;
  /** A `totalChange` up to this size is noise. It is absent without that change, and for runs. */
  totalNoise?: number;
  unit: string;
  verdict: Conclusion;
  warnings: ComparisonWarning[];
}

/** The words for all stacks that no cause explains. */
export interface ComparisonRest {
  /** `load` or `alike` if most of them changed by one factor, and otherwise empty. */
  kind: string;
  /** The evidence for the title, such as `most functions grew alike`. */
  reason?: string;
  /** Such as `more load, or a slower machine`, or `everything else`. */
  title: string;
}

/**
 * One [function](frames.md) with all its lines. `before`, `after` and `difference` are its measured costs with
 * callees; a cause has only the stacks that it explains.
 */
export interface ComparisonRow {
  after: number;
  before: number;
  /** The function of a library that the own function of a cause calls. */
  call?: string;
  /** The five callees with the largest changes. */
  callees: Call[];
  /** The [own function](findings.md#the-cause) that calls a cause, unless that is own code itself. */
  caller?: string;
  /** The five callers with the largest changes. */
  callers: Call[];
  /**
   * The change of the function with its callees, without `common`, relative to the whole baseline. A value of 0.2
   * makes an instance 20 % more expensive at equal load. For a cause, it is the part that this cause explains.
   * `--fail-if` uses it.
   */
  change: number;
  difference: number;
  /** The span name to which the growth of the first row is confined, or whose requests explain a row of `traffic`. */
  endpoint?: string;
  /**
   * The end of the path that tells the function from its [namesakes](frames.md#functions-of-one-name). With `withFiles` in a
   * side of the request, `name` and all other names of the response are labels that have it. Otherwise it is absent.
   */
  file?: string;
  /** Up to 20 of the callers and callees that changed by the same amount and have no row. */
  folded: string[];
  /** The number of all such callers and callees. */
  foldedCount: number;
  /**
   * The `difference` per hour. It is set for a gauge that is `slower` if the right side has the same instances at a
   * later time.
   */
  growthPerHour?: number;
  /** The instances to which the growth of the first row is confined. */
  instanceNames?: string[];
  kind: RowKind;
  name: string;
  /** A `change` up to this size is noise. */
  noise: number;
  /** The size and the callers of a cause, or the reason why the function is none. */
  notes?: RowNote[];
  /**
   * The old name of a renamed cause, the other name or place of a moved function, or the cause that a function
   * follows.
   */
  related: string | null;
  /** The stacks that end in the function. */
  self: Amounts;
  /** The line that has most of the growth of the first row, if the sides are runs or its own function has no name. */
  source?: SourcePosition;
  /** The stacks that contain the function. Recursion counts once. */
  total: Amounts;
}

/**
 * Whether the leading figure shows a change of the code.
 * `quiet`: The figure is noise, load or traffic, or there is a doubt.
 */
export type ComparisonTone = 'grew' | 'shrank' | 'quiet';

/**
 * `left-incomplete`: The coverage of the left side is below 90 %.
 * `right-incomplete`: The coverage of the right side is below 90 %.
 * `unequal-sides`: The profiled times differ by more than 5 %, so sums mislead.
 * `truncated`: Some frames [did not fit into memory](findings.md#limits-of-comparisons) and count as their callers.
 * `warming-up`: The right side is shorter than 30 minutes and has more JIT compilation, which is then no cause.
 * `unsampled`: A growth is no cause, because it is time [without a stack](recording.md#frames-in-brackets), or may have come from the start-up.
 * `unused-requests`: The service has counts of requests, but they do not cover both sides, or lack a label that tells them apart.
 * `unknown`: A warning of a later version.
 */
export type ComparisonWarning = 'left-incomplete' | 'right-incomplete' | 'unequal-sides' | 'truncated' | 'warming-up' | 'unsampled' | 'unused-requests' | 'unknown';

/**
 * `changed`: Some function is slower or faster.
 * `no-data`: A side is empty.
 */
export type Conclusion = 'unchanged' | 'grew-alike' | 'shrank-alike' | 'changed' | 'no-data';

/**
 * `holds`: The condition is true, so a build should fail.
 * `passes`: The condition is false.
 * `undecided`: The profiles support neither answer.
 */
export type ConditionOutcome = 'holds' | 'passes' | 'undecided';

/** The result of a [condition](findings.md#conditions-and-doubts). */
export interface ConditionResult {
  condition: string;
  /** Present if the outcome is `undecided`. */
  doubt?: Doubt;
  /** The functions or benchmarks for which the condition is true, the largest change first. `total` means the whole profile. */
  found: string[];
  outcome: ConditionOutcome;
  /** The measurement, in words. */
  text: string;
}

export interface ConfiningLabel {
  name: string;
  value: string;
}

/** The measured costs of one instance on both sides. */
export interface CostChange {
  after: number;
  before: number;
  difference: number;
}

export interface CostReport {
  /** The same share of `earlierTotal`. */
  earlierEstimatedShare?: number;
  /** The cost of the whole selection in the earlier range. */
  earlierTotal?: number;
  /**
   * The share of `total` whose division among the rows is estimated from the time around it. It is absent if none
   * is. A part of an hour whose profiles have expired is always estimated.
   */
  estimatedShare?: number;
  /** The selection is a [short run](quantities.md), so people should read its amount. A gauge never is one. */
  isShortRun?: boolean;
  /**
   * The [types](api-extensions.md#short-profile-types) that measure the same, but were not added, or only for a part
   * of the range.
   */
  leftOut: LeftOut[];
  marks?: Mark[];
  /** The number of rows before `limit`. Those of only the earlier range count if the others are fewer than `limit`. */
  matched: number;
  /** The measured part of `total`. It is absent if nothing is estimated. */
  measuredTotal?: number;
  price?: Price;
  /** The types that were added up. */
  profileTypes: string[];
  /**
   * Only [summaries](../operations/retention.md#keep-summaries-longer-than-profiles) remain before this time. It is
   * absent if the range starts later.
   */
  profilesFromMs?: number;
  rows: CostRow[];
  /** The length of time over which the costs are means. A cost times this is its amount. */
  seconds: number;
  /** The cost of the whole selection. */
  total: number;
  unit: string;
}

/** A function, a library, a service or a value of a label. */
export interface CostRow {
  /** The costs in the earlier range. */
  earlier?: RowCost;
  /** The name of the file, for functions of Python and Ruby. Namesakes in different files have separate rows. */
  file?: string;
  /** The cost includes an estimate. */
  isEstimate?: boolean;
  /**
   * The frames may have no full paths, so [the sizes and names of packages](frames.md#own-code) have decided the
   * kind.
   */
  isKindInferred?: boolean;
  /** The row is a [short run](quantities.md), so people should read its amount. A gauge never is one. */
  isShortRun?: boolean;
  /**
   * The kind of a function or a library, or `null` for [unknown origin](frames.md#unknown-origin). A library has one
   * row for each kind.
   */
  kind?: 'runtime' | 'standard-library' | 'dependency' | 'own' | null;
  /** The library of a function. */
  library?: string;
  /** The name is empty for frames without a known library, and for series without the label. */
  name: string;
  /**
   * The time in which the value of a label had data, if that is less than 90 % of `seconds`. The cost while it ran
   * is `total` times `seconds`, divided by this. It is absent for `span_name`, and if several services have the
   * value and one has gaps.
   */
  runningSeconds?: number;
  /** The cost of the stacks that end in the code of the row. */
  self: number;
  /** The cost of the stacks that contain the code of the row. A stack counts once for each row. */
  total: number;
}

/** The findings of the continuous evaluation. */
export interface CurrentReport {
  /** The [stored advice](analyses.md#stored-advice) of a recent hour, for a tenant with many services. */
  advice?: AdviceReport;
  enabled: boolean;
  /**
   * The time of the last evaluation. It is `null` before the first one, and for a tenant without recent profiles or
   * findings.
   */
  evaluatedAtMs: number | null;
  /** The findings that are only listed. */
  notices?: TrackedRegression[];
  /** Open, accepted and resolved findings, each by cost. */
  regressions: TrackedRegression[];
  services?: WatchedServices;
}

/** The start of a version, or its return after a rollback. */
export interface DeployMark {
  container?: string;
  deployment?: Deployment;
  /** The tag or version of the image, if `version` is its digest. */
  imageTag?: string;
  /** The end of the version's data that follows, within the range. */
  lastMs: number;
  previousVersion?: string;
  service: string;
  timeMs: number;
  version: string;
  versionLabel: string;
  workload?: string;
}

export interface DeployReport {
  /** The deploys and rollbacks, by time. */
  deploys: DeployMark[];
  /** Deploys may be missing, because data could not be read or the time ran out. */
  partial: boolean;
}

/** One [deployment](findings.md#deployments) of a service. Each is examined alone. */
export interface Deployment {
  /**
   * The value of each group of `limits.deployment_labels`, such as `environment`. A value is empty if only other
   * deployments of the service have one.
   */
  labels: Record<string, string>;
  /** The values that tell it from the other deployments of the service, such as `production, eu-1`. */
  name?: string;
  /** Selects its profiles among those of the service. It is missing if there are no others. */
  selector?: string;
}

/** It has the stored sums of both sides, like the answer of `Diff`. */
export interface DifferenceGraph {
  /** Seven numbers for each node: offset, total and self value of the left side, the same of the right side, and the index of its name. */
  levels: number[][];
  names: string[];
  /** Those of the right side come first. Absent if some names lack theirs. */
  origins?: NameOrigin[];
}

/** A reason why the profiles may not support a verdict. */
export interface Doubt {
  /** One of [these names](findings.md#conditions-and-doubts). Later versions can add others. */
  id: string;
  /** The right profiles are missing, so every condition is undecided, and plain sums mislead too. */
  lacksProfiles?: boolean;
  /** A clause, such as `the runs have too few samples`. */
  reason: string;
  /** An instruction, without a period. */
  remedy: string;
}

export interface EndpointChange {
  /** The change of its requests. */
  change: number;
  /** Absent unless the profiles have its name as a span name. */
  costOfEach?: number;
  name: string;
}

export interface EndpointReport {
  /** The distance to the earlier range. */
  compareMs: number;
  marks?: Mark[];
  /** The number of rows before `limit`. */
  matched: number;
  /** The number of services beyond the 50 most expensive ones. They are not read. */
  omittedServices: number;
  /** The type in whose unit the values of spans are. */
  profileType: string;
  /** The most expensive first. */
  rows: EndpointRow[];
  /** The length of time over which the costs are means. */
  seconds: number;
  /** The unit of the costs. */
  unit: string;
}

/** The samples of one service that have one span name. */
export interface EndpointRow {
  /** The [cost](../using/advice.md#add-up-the-fleet) in `unit`. */
  cost: number;
  /** The mean cost of these requests, in the unit of `profileType`. */
  costOfEach?: number;
  /**
   * The cost in the earlier range. It is absent if the service ran then for less than 90 % of the time that it runs
   * now.
   */
  earlier?: number;
  /** The cost includes an estimate. */
  isEstimate?: boolean;
  /** Most spans have a single sample. Spans without one are unknown, so the mean is too high. */
  isUsualBelowSample?: boolean;
  name: string;
  /** The requests in a second, if [their counts](findings.md#counts-of-requests) have this span name. */
  requests?: number;
  service: string;
  /** The three most expensive spans. */
  slowest: SpanRow[];
  /** The number of spans that have samples. */
  spans: number;
  /** The mean of these spans, in the unit of `profileType`. */
  usual?: number;
}

/**
 * `total`: The rate or level of all instances together.
 * `instance`: The rate or level of one instance.
 * `run`: The amount of a whole run.
 */
export type FigureBasis = 'total' | 'instance' | 'run';

/** The terms on which a user has accepted a finding. */
export interface FindingAcceptance {
  /** The credential or the person that accepted it, and the name that the request stated. */
  author?: string;
  /** The finding opens again at this time, if it still holds. */
  endMs?: number;
  reason?: string;
}

/** The one size of a finding, which every page, command and alert repeats. */
export interface FindingSize {
  /**
   * The increase that this cause alone brings at equal load, as a part of the baseline: of the cost of an affected
   * instance, or of the waiting of the function. Missing for a leak, and if the baseline is near zero.
   */
  change?: number;
  /** Such as `76 % more CPU`, `13 % more CPU per request`, `grows by 320 MiB an hour` or `waits 6 times as long`. */
  text: string;
}

/** Values are those of one instance, in the unit of the profile. */
export interface GrowthReport {
  /**
   * The number of processes that start with [an assumed restart](findings.md#growth): a fall of
   * the level. A cache that is emptied looks the same.
   */
  assumedRestarts: number;
  /** The number of instances that were ranked by their totals. */
  instances: number;
  /** The number of rows before `limit`. */
  matched: number;
  /** The reason why the profiler cannot see a leak, if it cannot. */
  notJudged?: string;
  /** The change of the mean process in an hour, in `unit`. It is measured between the ends that each process has in the range. */
  perHour: number;
  /** The number of processes that were read. A restart begins another process. 0 means too little data. */
  processes: number;
  profileType: string;
  /** Steady rows first, then those that may be load, and then the largest growth. */
  rows: GrowthRow[];
  /** The time of these processes together. */
  seconds: number;
  unit: string;
  /** The number of these instances whose stacks were not searched. */
  unreadInstances: number;
}

/** The stacks with the same innermost own function. */
export interface GrowthRow {
  /** The nearest own code in these stacks, unless the function is own code itself. */
  caller?: string;
  /** The same for `caller`. */
  callerFile?: string;
  /** The end of the path that tells `name` from its [namesakes](frames.md#functions-of-one-name). */
  file?: string;
  /** The instances, if a steady growth is confined to a few. Only the first five rows have them. */
  instanceNames?: string[];
  /** The level grows throughout, beyond its scatter, and by at least 20 samples and 0.5 % of the value of a process. */
  isSteady: boolean;
  /** The level at the end of the latest process. */
  level: number;
  /** The level grows in the same way, but has also fallen from about that level in a process of the range. `isSteady` is then false. */
  mayBeLoad?: boolean;
  /** The own function, or its call of a library that has most of its growth. The own function is then the `caller`. */
  name: string;
  /** The growth in one process. Unless the row is steady or may be load, it is measured between the ends of the process. */
  perHour: number;
  /**
   * The number of processes that the growth is of: those that have the function, or those in which it grows
   * steadily or like load.
   */
  processes: number;
  /** The line that has most of a steady growth, if the own function has no name. Only the first five rows have it. */
  source?: SourcePosition;
}

export interface InstanceCount {
  affected: number;
  total: number;
}

/** The time of an iteration of a benchmark on both sides, as its tool has printed it. */
export interface IterationChange {
  afterNanos: number;
  beforeNanos: number;
  name: string;
  /** The name, the change and both times, in words. */
  text: string;
}

/** The word for each `kind` of a row. For example, `slower` is `grew` for a gauge, and `waited more` for a lock. */
export interface KindWords {
  faster: string;
  follows: string;
  moved: string;
  noise: string;
  slower: string;
  traffic: string;
}

/** A profile type that an answer lacks, with the services that have it. */
export interface LeftOut {
  profileType: string;
  services: string[];
}

/** The cost of each line of a function. Unknown texts and links are omitted. */
export interface LineReport {
  /** The builds by total. The list is empty if the function does not occur. */
  builds: Build[];
  /** The name from the request. */
  function: string;
  /** A merge [was too large](api-extensions.md#memory-limit-of-a-query) and lost its lines. */
  functionsOnly: boolean;
  /** A listed build has line numbers. */
  hasLines: boolean;
  /**
   * The number of cheaper builds that are not listed. Builds that were not read and differ only in their build ids
   * count as one.
   */
  omittedBuilds: number;
  /** The value of the whole selection. */
  total: number;
  /** The unit of all values, which are sums. */
  unit: string;
  /** With `onlyLargest`: the next versions by total, whose lines were not read. */
  unreadVersions?: UnreadVersion[];
  /** The label whose values are in `version` of the builds. */
  versionLabel?: string;
}

/** A reason [why a figure is inexact](quantities.md#caveats). */
export interface Mark {
  id: string;
  /** The title is a better name for the figure than that of its profile type. */
  namesType: boolean;
  text: string;
  title: string;
}

/** Each figure is a part of the former cost of an instance. The four parts add up to `change`. */
export interface MeasuredChange {
  /**
   * The change of the whole cost at equal load, with the savings in other functions. It comes from counts of requests if the
   * traffic is equal, and otherwise from the unchanged stacks. Missing if only some instances of a version have the cause.
   * A finding about `(all functions)` has it only if its growth is spread over many functions, while others have kept their cost.
   */
  atEqualLoad?: number;
  /** The change of the rate of an instance, or of the amount of a short run. */
  change: number;
  /** The growth of the function beyond the load. */
  function: number;
  /** Another number of instances has the same load, so the figures are those of all instances together. */
  isOfAllInstances?: boolean;
  /** The same for the other causes that began with it. */
  otherFunctions: number;
  /**
   * The parts of `baseline` and `comparison` whose totals give `change`. They are next to the change, where the traffic differs
   * least. Missing if the whole sides give it.
   */
  ranges?: MeasuredRange[];
  /** The load, and changes that no cause explains. Profiles cannot tell these apart. */
  rest: number;
  /** The growth of the runtime's work beyond the load, such as garbage collection and scheduling. */
  runtime: number;
}

export interface MeasuredRange {
  fromMs: number;
  /** The mean number of instances. */
  instances: number;
  untilMs: number;
}

export interface MissingNames {
  /** At most 100 binaries, by `self` and then by `total`. */
  binaries: UnnamedBinary[];
  /** A merge was too large, so binaries are missing from the list. */
  functionsOnly: boolean;
  /** The number of the other binaries. */
  omittedBinaries: number;
  /** The value of the whole selection. */
  total: number;
  /** The unit of all values. */
  unit: string;
  /** The value of the stacks that end in a frame without a name. */
  unnamedSelf: number;
  /** The value of the stacks that have a frame without a name. */
  unnamedTotal: number;
  /** The server accepts debug information. */
  uploadsEnabled: boolean;
}

/** A name of the graph with one of its [origins](frames.md), on one side. */
export interface NameOrigin {
  file: string;
  isKindInferred: boolean;
  /** `null` for [unknown origin](frames.md#unknown-origin). */
  kind?: 'runtime' | 'standard-library' | 'dependency' | 'own' | null;
  library: string;
  name: string;
  /** The sum of the stacks with this name and origin. */
  total: number;
}

/** A difference between the sides of a finding. It came at the same time, and need not be the cause. */
export interface ObservedChange {
  /** It is empty if the label was removed. */
  after: string;
  /** The version or value in the baseline. It is empty if the baseline lacks the label. */
  before: string;
  kind: ObservedChangeKind;
  /** The name of the library, the runtime or the label. */
  name: string;
}

/**
 * `library`: The version in the paths of a library that the own code of the finding calls.
 * `runtime`: The version of the language's runtime, from a label or from paths.
 * `label`: Another label that all instances share.
 * `revision`: The commit or tag of the service, from a label such as `service_git_ref`.
 */
export type ObservedChangeKind = 'library' | 'runtime' | 'label' | 'revision';

/** The [price](../using/advice.md#prices) of one core or one byte. */
export interface Price {
  currency: string;
  perMonth: number;
}

/** A side of a comparison. */
export interface QueryWindow {
  fromMs: number;
  /** A profile type and a selector. */
  query: string;
  untilMs: number;
}

export interface Regression {
  /** Present if a user has accepted the finding, also if it has ended since. */
  acceptance?: FindingAcceptance;
  after: ShareEstimate;
  /** The groups of `limits.deployment_labels` and the labels of `limits.alert_labels` that have one value in its profiles. */
  alertLabels?: Record<string, string>;
  /** The part that `function` adds to the allocated bytes, if that explains `runtimeWork`. */
  allocations?: number;
  /** `baseline` and `comparison` are the two sides for `/api/v1/compare`. */
  baseline: QueryWindow;
  /**
   * The share in the baseline. It includes the work that the function has replaced. If a larger cause would hide its rise,
   * both shares are those of the service without that cause.
   */
  before: ShareEstimate;
  /** The function of a library that the own code calls, if it has most of the change. */
  call?: string;
  /** The nearest own code that calls the function, unless that is own code itself. */
  caller?: string;
  /** The same for `caller`. */
  callerFile?: string;
  /** The own code and its work, such as `main.save spends the extra time in xml.Encode`. */
  cause?: string;
  /** `changes` in words, such as `go-yaml 1.9.2 → 1.9.5, revision v1 → v2`. */
  changed?: string;
  /** The libraries, runtimes, labels and revisions that [differ](findings.md#listed-changes) between its sides. */
  changes?: ObservedChange[];
  comparison: QueryWindow;
  /** The container, if the service has several. Each is examined alone. */
  container?: string;
  /** The increase of this cause alone, in all affected instances together. */
  cost: number;
  /** `cores`, `bytes`, or a unit such as `bytes/s`. */
  costUnit: string;
  deployment?: Deployment;
  /**
   * Work of the runtime, such as garbage collection, that grew together with the function. `cost` does not include
   * it.
   */
  effects?: RuntimeEffect[];
  endedMs?: number;
  /** The span name to which the change is confined. */
  endpoint?: string;
  /** The end of the path that tells `function` from its [namesakes](frames.md#functions-of-one-name). */
  file?: string;
  function: string;
  /**
   * A hash of `service`, `workload`, `container` and `version`. It is the same for all causes of one version in all
   * deployments, and for the changes of a service without a deploy.
   */
  group: string;
  /** The growth of memory in one instance, in `costUnit`. */
  growthPerHour?: number;
  /** The own function has grown with all its callees alike, as it does with more calls. */
  hasGrownAsWhole?: boolean;
  /** The service and the size, such as `catalog needs 76 % more CPU since 1.1`. */
  headline?: string;
  /**
   * A hash of `service`, `workload`, `container`, `deployment`, `profileType`, `function` and `version`.
   * A further step of a function adds its start.
   */
  id: string;
  /** The instances, if the change is confined to a few, or if only a few run its version. */
  instanceNames?: string[];
  instances: InstanceCount;
  /** The change took days, so `sinceMs` is only the end of its baseline. */
  isGradual?: boolean;
  /**
   * The finding is in the list `notices`, and alerts or fails a gate only on request. It is about another measure
   * than CPU time, the live heap and locks, or it is too small, young, short, gradual or uncertain for a regression.
   */
  isNotice?: boolean;
  /** Only the names and sizes of packages make the named code [own code](frames.md#own-code). `remedy` says so too. */
  isOwnCodeInferred?: boolean;
  /** The regression came with the replacement of all instances, without a new version. Its `kind` is `deploy`. */
  isRestart?: boolean;
  /** The search for a gate has missed the finding, but the continuous evaluation has it open. */
  isStored?: boolean;
  kind: RegressionKind;
  /** The value of another label, such as a tenant, to which the change is confined. */
  label?: ConfiningLabel;
  /** The library that has the change, if no own code has it. It is `profiling` for the work of a profiler. */
  library?: string;
  /** The page in the UI: a path, or a URL that starts with `api.external-url`. */
  link: string;
  /**
   * The measured change of an affected instance, and its parts. It is missing for leaks and waiting,
   * and if a version up to 0.6 has made the finding.
   */
  measured?: MeasuredChange;
  /**
   * The reason why a cause that was found is [not worth an alert](findings.md#which-findings-alert), as a clause that follows
   * "because".
   */
  noticeReason?: string;
  /** The id of the finding that leads its [incident](findings.md#incidents), if this is a further cause. */
  partOf?: string;
  /** The parts of the measured change in words, those of a request if `size` is. An example is `+61 % in main.save, +9 % for the runtime, +6 % load or unexplained`. */
  parts?: string;
  /** The version before it, if a deploy brought the regression. */
  previousVersion?: string;
  profileType: string;
  /** The remedy of a rule of advice, if its work has most of the change. */
  remedy?: string;
  /** Present if [counts of requests](findings.md#counts-of-requests) cover `baseline` and `comparison`. */
  requests?: TrafficChange;
  /**
   * The work of the runtime, if only that takes more time. The shares and the cost are then those of this work.
   * `function` is the function that allocates more if the allocation profiles explain the work, and else the one
   * that does it.
   */
  runtimeWork?: 'garbage-collection' | 'preemption' | 'compilation';
  service: string;
  sinceMs: number;
  size?: FindingSize;
  /** The line of own code that has most of the change. */
  source?: SourcePosition;
  state: RegressionState;
  /** One sentence for people, with the headline, the cause, the cost and the time. */
  summary: string;
  /** `topic`, `size`, `headline` and `cause` are missing if a version up to 0.5 has made the finding. */
  topic?: Topic;
  /** `requests` in words. */
  traffic?: TrafficLine[];
  /** The version that brought the regression. It is absent if no new version did. */
  version?: string;
  /** The label that names the versions of the service. */
  versionLabel?: string;
  /** The waiting in `costUnit`, for a finding about waiting, whose shares say little. */
  waiting?: Waiting;
  /** The label `workload`, without endings such as `-canary`. */
  workload?: string;
}

/**
 * `deploy`: A version needs more than the one before it, or the instances after a restart more than those before.
 * `change`: A function needs more since some time, without a deploy.
 * `growth`: The live heap keeps growing.
 */
export type RegressionKind = 'deploy' | 'change' | 'growth';

export interface RegressionReport {
  /** The versions, with the first and last time of their data. A rollback is a deploy too. */
  deploys: DeployMark[];
  fromMs: number;
  /** Present if the request has `gate=true`. */
  gate?: RolloutResult;
  /** The findings about locks. They are in `regressions` instead if no other type was examined. */
  lockRegressions?: Regression[];
  /** The entries of `services` for `lockRegressions`. */
  lockServices?: ServiceCheck[];
  /**
   * The entries of `services` for the further measures, which can only have notices. Another measure has an entry if its
   * search for notices has failed.
   */
  noticeServices?: ServiceCheck[];
  /** The findings that are only listed: those about further measures, and small, young, short or gradual changes. */
  notices?: Regression[];
  /**
   * Regressions may be missing, because a service is `partial` or `skipped`. A skipped entry of `lockServices` or
   * `noticeServices` does not count.
   */
  partial: boolean;
  /** A sentence that says why the answer is `partial`. */
  partialReason?: string;
  /** The findings, the most expensive first. Costs in cores come before costs in bytes. */
  regressions: Regression[];
  /** One entry for each service and profile type that was to be examined. */
  services: ServiceCheck[];
  /** The measures that services send, and for which there is no search. */
  unexaminedTypes?: UnexaminedType[];
  untilMs: number;
  /** Sentences about parameters that may not have the intended effect, such as a `version` that is a moved tag. */
  warnings?: string[];
}

/** `accepted`: A user has accepted the regression as the new normal. */
export type RegressionState = 'open' | 'resolved' | 'accepted';

/**
 * `cost-more`: The traffic is equal, so this is a regression.
 * `other-traffic`: The traffic differs, but is no likely reason. A gate is undecided.
 * `less-traffic`: An instance has fewer requests, which can be the reason.
 * `warm-up`: The new processes are too young, or their later minutes lack the growth.
 * `inexact-clock`: The profiler also counts the waiting for a core.
 */
export type RequestVerdict = 'cost-more' | 'other-traffic' | 'less-traffic' | 'warm-up' | 'inexact-clock';

/**
 * `passes`: There is enough data, and no regression in it.
 * `fails`: There is a regression.
 * `partial`: Regressions may be missing. A later request can have a result.
 * `too-little-data`: There is too little data to tell. A later request can have a result.
 */
export type RolloutOutcome = 'passes' | 'fails' | 'partial' | 'too-little-data';

/** The answer whether [a rollout](findings.md#rollouts) may go on. */
export interface RolloutResult {
  outcome: RolloutOutcome;
  /** The reason for the outcome, in words. */
  text: string;
}

export interface RowCost {
  /** The cost of the stacks that end in the code of the row. */
  self: number;
  /** The cost of the stacks that contain the code of the row. A stack counts once for each row. */
  total: number;
}

/**
 * `slower`: The function is a cause: it grew beyond noise, and no other function explains that.
 * `faster`: The function is a cause of a saving. That also needs a lower measured cost.
 * `moved`: The function was renamed or inlined, or another caller does its work.
 * `follows`: The function changed because of a cause.
 * `noise`: The function changed within noise, or not at all.
 * `traffic`: The function changed with the requests of `endpoint`, at about the same cost of each.
 */
export type RowKind = 'slower' | 'faster' | 'moved' | 'follows' | 'noise' | 'traffic';

/** A remark on one row, for people. Its words can change between versions. */
export interface RowNote {
  /** The functions that follow the words. */
  functions?: string[];
  /** Such as `3× as much`, `called by` or `moved from`. */
  words: string;
}

export interface RuntimeEffect {
  cost: number;
  work: 'garbage-collection' | 'preemption' | 'compilation';
}

/** The outcome of the search in one profile type of a service. */
export interface ServiceCheck {
  container?: string;
  /** The cost of one of several deployments in the last minutes of the range, in the unit of the cost of a finding. */
  cost?: number;
  /** The time for which the latest deploy or restart has run, if it still does and is no rollback. */
  deployAgeMs?: number;
  deployment?: Deployment;
  profileType: string;
  /** The reason for the status. With `examined`, it is a limit of the search, if there is one. */
  reason?: string;
  service: string;
  status: CheckStatus;
  /** The data that is lacking, if the status is `insufficient` for that reason. */
  sufficiency?: Sufficiency;
  /** The changes that [counts of requests](findings.md#counts-of-requests) show to be traffic, in words. */
  traffic?: string;
  workload?: string;
}

/** The part of a service's total that a function has with its callees, from 0 to 1. */
export interface ShareEstimate {
  /** Half the width of the 95 % confidence interval. */
  error: number;
  share: number;
}

export interface SideSummary {
  /** The rate or level of one instance. */
  cost: number;
  coverage: number;
  /** The side includes an [estimate](quantities.md#estimates). */
  estimated?: boolean;
  instances: number;
  marks?: Mark[];
  /**
   * The length of the run, if the sides are [runs that end](findings.md#runs). A cost times this is its amount.
   * `common`, `verdict`, and the `kind` and `change` of rows are then about amounts.
   */
  runSeconds?: number;
  /** The side has [too little data](quantities.md#trends) to be a baseline. */
  sparse?: boolean;
  /** The plain sum of the samples. */
  sum: number;
  /**
   * Present if only [a part of the range](findings.md#the-compared-time) is compared. All figures of the report are then of that
   * time, except `coverage`, `marks` and the warnings about them.
   */
  time?: ComparedTime;
  /** The rate or level of all instances together. */
  value: number;
}

export type SourceAnswer = { source: SourceText } | { absent: Absence };

/** The function in one file. */
export interface SourceFile {
  /** The file is known to belong to a standard library or a dependency. */
  external: boolean;
  /** The path in the profile. */
  file?: string;
  /** The lines by number. */
  lines: SourceLine[];
  /** The path in the repository. */
  path?: string;
  /** The value of the stacks that end here. */
  self: number;
  startLine?: number;
  /** The value of the stacks that pass through here. A stack counts once. */
  total: number;
  url?: string;
}

/** One line of the function. With recursion, the totals of the lines add up to more than that of their function. */
export interface SourceLine {
  /** The number, or 0 if it is unknown. */
  line: number;
  /** The value of the stacks that end here. */
  self: number;
  /** The value of the stacks that pass through here. A stack counts once. */
  total: number;
  url?: string;
}

export interface SourcePosition {
  /** The path in the profiles. */
  file: string;
  line: number;
}

export interface SourceText {
  commit?: string;
  /** The path in the repository, or in the build for a file from debuginfod. */
  path: string;
  /** A file from debuginfod has no `repository`, `commit` and `url`. A local file has only its folder here. */
  repository?: string;
  text: string;
  /** The page of the file. `#L` and a number select a line. */
  url?: string;
}

/** The spans of one service that have one name. */
export interface SpanName {
  /** Most spans have a single sample. Spans without one are unknown, so the mean is too high. */
  isUsualBelowSample?: boolean;
  name: string;
  service: string;
  /** The number of spans that have samples. */
  spans: number;
  /** The sum of their values. */
  total: number;
}

export interface SpanReport {
  /** `trace`, `span` or `profile`, if an id was given and found. */
  kind?: string;
  /** The number of rows before `limit`. */
  matched: number;
  /**
   * One entry for each service and value of the label `span_name`, the largest total first. The list is empty if an
   * id was given.
   */
  names: SpanName[];
  rows: SpanRow[];
}

/** One span, one profile, or those samples of a trace that belong to no span, in one profile type. */
export interface SpanRow {
  /** The labels that all its samples share. */
  labels: Record<string, string>;
  /** The start of the last profile. */
  lastMs: number;
  /** The first profile with such samples. */
  profileId: string;
  profileType: string;
  spanId?: string;
  /** The start of the first profile. Samples have no times of their own. */
  startMs: number;
  traceId?: string;
  /** The plain sum of the samples. */
  value: number;
}

/**
 * Whether the absence of regressions means something.
 * `too-short`: There is no baseline yet.
 * `young-deploy`: The instances of the latest deploy or restart have not run long enough.
 * `idle-deploy`: They have run long enough, but have too few samples.
 */
export type Sufficiency = 'enough' | 'no-data' | 'too-few-samples' | 'too-short' | 'young-deploy' | 'idle-deploy';

export type Topic = 'slower' | 'leak' | 'lock' | 'waiting' | 'allocations';

/** A finding of the continuous evaluation. */
export interface TrackedRegression {
  /** Present if a user has accepted the finding, also if it has ended since. */
  acceptance?: FindingAcceptance;
  acceptedAtMs?: number;
  /** The same as `acceptance.author`. */
  acceptedBy?: string;
  after: ShareEstimate;
  /** The groups of `limits.deployment_labels` and the labels of `limits.alert_labels` that have one value in its profiles. */
  alertLabels?: Record<string, string>;
  /** The part that `function` adds to the allocated bytes, if that explains `runtimeWork`. */
  allocations?: number;
  /** `baseline` and `comparison` are the two sides for `/api/v1/compare`. */
  baseline: QueryWindow;
  /**
   * The share in the baseline. It includes the work that the function has replaced. If a larger cause would hide its rise,
   * both shares are those of the service without that cause.
   */
  before: ShareEstimate;
  /** The function of a library that the own code calls, if it has most of the change. */
  call?: string;
  /** The nearest own code that calls the function, unless that is own code itself. */
  caller?: string;
  /** The same for `caller`. */
  callerFile?: string;
  /** The own code and its work, such as `main.save spends the extra time in xml.Encode`. */
  cause?: string;
  /** `changes` in words, such as `go-yaml 1.9.2 → 1.9.5, revision v1 → v2`. */
  changed?: string;
  /** The libraries, runtimes, labels and revisions that [differ](findings.md#listed-changes) between its sides. */
  changes?: ObservedChange[];
  comparison: QueryWindow;
  /** The last time at which profiles showed the regression. */
  confirmedAtMs: number;
  /** The container, if the service has several. Each is examined alone. */
  container?: string;
  /** The increase of this cause alone, in all affected instances together. */
  cost: number;
  /** `cores`, `bytes`, or a unit such as `bytes/s`. */
  costUnit: string;
  deployment?: Deployment;
  /**
   * Work of the runtime, such as garbage collection, that grew together with the function. `cost` does not include
   * it.
   */
  effects?: RuntimeEffect[];
  endedMs?: number;
  /** The span name to which the change is confined. */
  endpoint?: string;
  /** The end of the path that tells `function` from its [namesakes](frames.md#functions-of-one-name). */
  file?: string;
  /** The functions that earlier analyses named for this cause. Its alert and older links can have one of them. */
  formerFunctions?: string[];
  function: string;
  /**
   * A hash of `service`, `workload`, `container` and `version`. It is the same for all causes of one version in all
   * deployments, and for the changes of a service without a deploy.
   */
  group: string;
  /** The growth of memory in one instance, in `costUnit`. */
  growthPerHour?: number;
  /** The own function has grown with all its callees alike, as it does with more calls. */
  hasGrownAsWhole?: boolean;
  /** The service and the size, such as `catalog needs 76 % more CPU since 1.1`. */
  headline?: string;
  /**
   * A hash of `service`, `workload`, `container`, `deployment`, `profileType`, `function` and `version`.
   * A further step of a function adds its start.
   */
  id: string;
  /** The instances, if the change is confined to a few, or if only a few run its version. */
  instanceNames?: string[];
  instances: InstanceCount;
  /** The change took days, so `sinceMs` is only the end of its baseline. */
  isGradual?: boolean;
  /**
   * The finding is in the list `notices`, and alerts or fails a gate only on request. It is about another measure
   * than CPU time, the live heap and locks, or it is too small, young, short, gradual or uncertain for a regression.
   */
  isNotice?: boolean;
  /** Only the names and sizes of packages make the named code [own code](frames.md#own-code). `remedy` says so too. */
  isOwnCodeInferred?: boolean;
  /** The regression came with the replacement of all instances, without a new version. Its `kind` is `deploy`. */
  isRestart?: boolean;
  /** The search for a gate has missed the finding, but the continuous evaluation has it open. */
  isStored?: boolean;
  kind: RegressionKind;
  /** The value of another label, such as a tenant, to which the change is confined. */
  label?: ConfiningLabel;
  /** The library that has the change, if no own code has it. It is `profiling` for the work of a profiler. */
  library?: string;
  /** The page in the UI: a path, or a URL that starts with `api.external-url`. */
  link: string;
  /**
   * The measured change of an affected instance, and its parts. It is missing for leaks and waiting,
   * and if a version up to 0.6 has made the finding.
   */
  measured?: MeasuredChange;
  /**
   * The reason why a cause that was found is [not worth an alert](findings.md#which-findings-alert), as a clause that follows
   * "because".
   */
  noticeReason?: string;
  openedAtMs: number;
  /** The id of the finding that leads its [incident](findings.md#incidents), if this is a further cause. */
  partOf?: string;
  /** The parts of the measured change in words, those of a request if `size` is. An example is `+61 % in main.save, +9 % for the runtime, +6 % load or unexplained`. */
  parts?: string;
  /** The version before it, if a deploy brought the regression. */
  previousVersion?: string;
  profileType: string;
  /** The remedy of a rule of advice, if its work has most of the change. */
  remedy?: string;
  /** Present if [counts of requests](findings.md#counts-of-requests) cover `baseline` and `comparison`. */
  requests?: TrafficChange;
  resolvedAtMs?: number;
  /**
   * The work of the runtime, if only that takes more time. The shares and the cost are then those of this work.
   * `function` is the function that allocates more if the allocation profiles explain the work, and else the one
   * that does it.
   */
  runtimeWork?: 'garbage-collection' | 'preemption' | 'compilation';
  service: string;
  sinceMs: number;
  size?: FindingSize;
  /** The line of own code that has most of the change. */
  source?: SourcePosition;
  state: RegressionState;
  /** One sentence for people, with the headline, the cause, the cost and the time. */
  summary: string;
  /** `topic`, `size`, `headline` and `cause` are missing if a version up to 0.5 has made the finding. */
  topic?: Topic;
  /** `requests` in words. */
  traffic?: TrafficLine[];
  /** The version that brought the regression. It is absent if no new version did. */
  version?: string;
  /** The label that names the versions of the service. */
  versionLabel?: string;
  /** The waiting in `costUnit`, for a finding about waiting, whose shares say little. */
  waiting?: Waiting;
  /** The label `workload`, without endings such as `-canary`. */
  workload?: string;
}

/** The change of the [requests](findings.md#counts-of-requests) of a service, and of the cost of each. Changes are fractions. */
export interface TrafficChange {
  after: number;
  /** Set if each request costs at least 20 % more than the causes explain. */
  allRequests?: AllRequests;
  /** The requests of all instances in a second, or those of a whole run. A finding has those of all versions. */
  before: number;
  change: number;
  /** The change of the requests of one instance, if that differs from `change`. */
  changePerInstance?: number;
  /** The change of the cost of all functions, divided by the requests. Gauges, waiting and wall time have none. */
  costOfEach?: number;
  /** Up to three large endpoints whose requests have changed unlike the others. If `allRequests` is set, also those whose cost has. */
  endpoints?: EndpointChange[];
  /** The counts have the span names of the profiles. Otherwise a busier endpoint can look slower. */
  knowsEndpoints: boolean;
  /** The figures lack this many minutes of both sides, in which the counts do not fit the profiles. */
  leftOutMinutes?: number;
}

/** A statement about the requests, such as `requests +1 %; cost of each +49 %`. */
export interface TrafficLine {
  /** The subject of the statement, if it is about an endpoint. `text` then follows it, as in `has 40 % more requests`. */
  endpoint?: string;
  text: string;
}

export interface UnexaminedType {
  profileType: string;
  service: string;
}

/** The frames of one binary that have no names. */
export interface UnnamedBinary {
  /** The build id, if it is a GNU build id. */
  buildId?: string;
  name?: string;
  /** The value of the stacks that end here. */
  self: number;
  /** The [quality](debug-info.md#upload-files) of a stored file that lacks the addresses. */
  stored?: string;
  /** The value of the stacks that pass through here. A stack counts once. */
  total: number;
}

/** The function in a version whose lines need a request of their own. */
export interface UnreadVersion {
  /** The value of the stacks that have the function. */
  total: number;
  /** A value of `versionLabel`. */
  version: string;
}

/** The mean number of threads that wait in a function, in all affected instances together. */
export interface Waiting {
  after: number;
  before: number;
}

/** The numbers of services, which tell "no regressions" from "not judged yet". */
export interface WatchedServices {
  /** The number of deployments beyond the first of each service. */
  furtherDeployments?: number;
  judged: number;
  notJudged: number;
  /** Up to 20 of the services that are not judged. */
  notJudgedNames: string[];
}
