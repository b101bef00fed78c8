//! Handles `/api/v1/compare`: a comparison of two selections that names the functions that explain their difference.

mod benchmarks;
mod graph;
mod parts;
mod requests;

use flamestore_compare::{Comparer, Runs, Setting, Side, Sides};
use flamestore_contract::{Merger, QueryResult};
use flamestore_detect::MAX_WARM_UP_MS;
use flamestore_flamegraph::quantity::{QuantityKind, Summary};
use flamestore_flamegraph::{LibraryTotals, TreeLabels};
use flamestore_model::Fault;
use flamestore_model::frame::is_anonymous;
use flamestore_model::marks::Mark;
use flamestore_model::meaning::is_waiting;
use flamestore_model::measure::{Measure, is_estimate};
use flamestore_report::graph::DifferenceGraph;
use flamestore_report::runs::RunKind;
use flamestore_report::{Amount, Report, Row, RowKind, SideSummary, Warning};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::confined::{Confined, Grown, containing};
use crate::origins::{labelled, with_origins};
use crate::quantities::without_end;
use crate::search::Search;
use crate::session::Session;
use crate::stacktraces::MergeRequest;
use benchmarks::Benchmark;
use parts::{PartKind, Parts};
use requests::Counts;

/// A side with less coverage is incomplete. The newest seconds of a range that ends now are always missing.
const MIN_COVERAGE: f64 = 0.9;
/// Sides are unequal if the ratio of their profiled times is larger.
const MAX_PROFILED_RATIO: f64 = 1.05;
/// Sides are concurrent if they share this part of the shorter one's time.
const MIN_CONCURRENT: f64 = 0.5;
/// Sides have the same variation over time if they share this part of the longer one's time.
const MIN_SAME_TIME: f64 = 0.8;

/// Two selections with the same profile type, and the rows to return.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct CompareRequest {
    pub left: MergeRequest,
    pub right: MergeRequest,
    pub limit: usize,
    pub search: Search,
    /// Always true. Without it, a querier of version 0.7 gives rows of the kind `traffic` as `follows`.
    #[serde(default)]
    pub knows_traffic: bool,
    pub graph: Option<GraphOptions>,
}

/// Asks for the flame graph of the difference too.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GraphOptions {
    pub max_nodes: Option<i64>,
}

impl CompareRequest {
    /// Swaps the sides if they differ only in time, and the right one is earlier. Returns whether it did.
    pub fn take_earlier_baseline(&mut self) -> bool {
        let CompareRequest { left, right, .. } = self;
        let start_of = |side: &MergeRequest| side.start_ms.saturating_sub(side.offset_ms);
        let end_of = |side: &MergeRequest| side.end_ms.saturating_sub(side.offset_ms);
        let swaps = start_of(right) < start_of(left)
            && end_of(right) < end_of(left)
            && left.wanted.selector.has_conditions_of(&right.wanted.selector)
            && left.wanted.stacks.call_site == right.wanted.stacks.call_site
            && left.wanted.stacks.frames.patterns() == right.wanted.stacks.frames.patterns()
            && [&left.wanted, &right.wanted].iter().all(|side| !side.has_ids());
        if swaps {
            std::mem::swap(left, right);
        }
        swaps
    }
}

/// The stacks of both sides.
struct AddedTrees {
    comparer: Comparer,
    sums: [f64; 2],
    runs: Runs,
    benchmark: Option<Benchmark>,
    graph: Option<DifferenceGraph>,
}

impl Session {
    /// Reads the labels of both sides, their quantities, and the trees of all their parts.
    pub(crate) async fn compare(&self, request: CompareRequest) -> Result<Report, Fault> {
        let sides = self.parts_of_sides([&request.left, &request.right]).await?;
        let ((trees, labels), counts) =
            futures::try_join!(Box::pin(self.add_up(&sides, &request)), Box::pin(self.counts_of(&sides, &request)))?;
        let explain = move || (report(trees, &counts, &sides, &request), counts, sides, request);
        let ((mut report, causes), counts, sides, request) = blocking(explain).await?;
        self.note_truncation(report.warnings.contains(&Warning::Truncated));
        Box::pin(self.add_requests(&mut report, &causes, counts, &sides[1], &request)).await?;
        self.confine_first_cause(&mut report, &sides, &request).await?;
        report.set_files(|label| labels.take_file(&mut label.to_owned()));
        Ok(report)
    }

    async fn add_up(&self, sides: &[Parts; 2], request: &CompareRequest) -> Result<(AddedTrees, TreeLabels), Fault> {
        // The sides take turns, so that neither uses up the memory alone.
        let mut parts = Vec::new();
        for (side, of_side) in [Side::Left, Side::Right].into_iter().zip(sides) {
            parts.extend(of_side.parts.iter().enumerate().map(|(turn, part)| (turn, side, part)));
        }
        parts.sort_by_key(|(turn, ..)| *turn);
        let with_files = request.left.with_files || request.right.with_files;
        // Instances need no origins, but the names without them would be a second read of each block.
        let queries = Vec::from_iter(parts.iter().map(|(.., part)| with_origins(part.query.clone())));
        let mut comparer = Comparer::new(QuantityKind::of(&request.left.wanted.profile_type), self.max_bytes);
        let mut trees = self.read_all(&queries);
        let labels = TreeLabels::keeping(request.search.labels());
        let mut sums = [0.0; 2];
        let runs = runs(sides);
        let mut benchmark: Option<Benchmark> = None;
        let unusual_slices = sides[0].unusual_slices(&sides[1]);
        let max_nodes = request.graph.map(|graph| self.limits.max_nodes(graph.max_nodes)).transpose()?;
        let mut wholes = [(); 2].map(|()| Merger::new(self.max_bytes));
        for (turn, side, part) in parts {
            let service = &sides[side as usize].labels.service;
            let tree = trees.next().await?.tree()?.value;
            if part.is_slice() && max_nodes.is_some() {
                let whole = &mut wholes[side as usize];
                *whole = std::mem::replace(whole, Merger::new(0)).add(QueryResult::Tree(tree.clone())).await?;
            }
            let tree = match (part.is_slice(), with_files) {
                (true, true) => trees.labelled_with_origins(tree, service, LibraryTotals::default(), &labels).await?,
                (true, false) => trees.decide_origins(tree, service, LibraryTotals::default()).await?,
                (false, true) => labelled(tree, &labels).await?,
                (false, false) => blocking(move || tree.with_plain_names()).await?,
            };
            if runs != Runs::No {
                benchmark = benchmark.into_iter().chain(Benchmark::of(&tree)).reduce(Benchmark::and);
            }
            let cost = part.cost;
            let is_slice = part.is_slice();
            let is_unusual = part.kind == PartKind::PartOfDay || (side == Side::Left && unusual_slices.contains(&turn));
            let add = move || {
                let sum = tree.total() as f64;
                if is_slice {
                    sums[side as usize] += sum;
                }
                if is_unusual {
                    comparer.add_unusual_slice(side, &tree);
                } else if is_slice {
                    comparer.add_slice(side, &tree, profiled(sum, cost));
                } else {
                    comparer.add_instance(side, &tree, profiled(sum, cost));
                }
                (comparer, sums)
            };
            (comparer, sums) = blocking(add).await?;
        }
        let mut graph = None;
        if let Some(max_nodes) = max_nodes {
            graph = Some(self.graph_of_sides(wholes, sides, with_files.then(|| labels.clone()), max_nodes).await?);
        }
        Ok((AddedTrees { comparer, sums, runs, benchmark, graph }, labels))
    }

    /// Adds the endpoint, the instances and the line of a run or of an anonymous function. These are further reads, so further causes get none.
    async fn confine_first_cause(
        &self,
        report: &mut Report,
        [left, right]: &[Parts; 2],
        request: &CompareRequest,
    ) -> Result<(), Fault> {
        let is_of_runs = report.is_of_runs();
        let first = report.rows.first_mut().filter(|row| row.kind == RowKind::Slower);
        let (Some(row), Some(before), Some(after)) = (first, left.range, right.range) else { return Ok(()) };
        let old_part = row.total.left.share / (row.total.left.share + row.change);
        let place = row.caller.as_ref().unwrap_or(&row.name);
        if is_of_runs || is_anonymous(place) {
            let stacks = |side: &MergeRequest, range| containing(side.wanted.over(without_end(range)), &row.name);
            let stacks = [stacks(&request.left, before)?, stacks(&request.right, after)?];
            row.source = self.changed_line(stacks, place, old_part).await?;
        }
        let grown = Grown {
            function: &row.name,
            wanted: Sides { before: &request.left.wanted, after: &request.right.wanted },
            ranges: Sides { before, after },
            old_part,
            has_endpoints: right.labels.has_endpoints,
            other_labels: &[],
            instance_label: right.labels.instance.as_deref(),
            instances: Sides { before: left.by_instances_of(right), after: right.by_instances_of(right) },
        };
        Confined { endpoint: row.endpoint, instances: row.instance_names, label: _ } = self.confine(&grown).await?;
        Ok(())
    }
}

/// Tells whether two sides that did not run at the same time are runs that end.
fn runs(sides: &[Parts; 2]) -> Runs {
    let [left, right] = sides.each_ref().map(|side| side.summary);
    let kinds = sides.each_ref().map(|side| side.labels.run);
    let has_ended =
        |kind: &Option<RunKind>| matches!(kind, Some(RunKind::Whole | RunKind::FixedWork | RunKind::FixedTime));
    let lacks_duration = |side: &Summary| side.profiles == 1 && side.marks.contains(Mark::GUESSED_DURATION);
    if kinds.iter().all(has_ended) {
        Runs::Yes
    } else if kinds.contains(&Some(RunKind::Service)) || left.instances.round() != right.instances.round() {
        Runs::No
    } else if [left, right].iter().all(lacks_duration) {
        Runs::Yes
    } else if [left, right].iter().all(|side| side.is_short_run || side.profiles == 1) {
        if kinds == [Some(RunKind::Command); 2] { Runs::Yes } else { Runs::Likely }
    } else if sides.iter().all(Parts::is_within_range) && left.instances.round() <= 1.0 {
        Runs::Perhaps
    } else {
        Runs::No
    }
}

/// Returns the divisor that turns the sum of some profiles into the cost of an instance. For a rate, it is their time.
fn profiled(sum: f64, cost: f64) -> f64 {
    if cost > 0.0 { sum / cost } else { 0.0 }
}

/// Also returns all causes, whatever rows the request asks for.
fn report(trees: AddedTrees, counts: &Counts, sides: &[Parts; 2], request: &CompareRequest) -> (Report, Vec<Row>) {
    let AddedTrees { comparer, sums, runs, benchmark, graph } = trees;
    let profile_type = &request.left.wanted.profile_type;
    let [left, right] = sides.each_ref().map(|side| side.summary);
    let profiled = [profiled(sums[0], left.per_instance), profiled(sums[1], right.per_instance)];
    let lengths = [left, right].map(|side| side.last_ms.saturating_sub(side.first_ms) as f64);
    let shared = left.last_ms.min(right.last_ms).saturating_sub(left.first_ms.max(right.first_ms)) as f64;
    let measure = Measure::of(&profile_type.sample_unit);
    let work_ratio = counts.ratio();
    // Files that are pushed one after the other can overlap in time.
    let concurrent = !counts.are_of_runs() && shared > 0.0 && shared >= MIN_CONCURRENT * lengths[0].min(lengths[1]);
    let is_same = request.left.wanted.selector == request.right.wanted.selector && sides[0].may_continue_in(&sides[1]);
    let quantity = QuantityKind::of(profile_type);
    let runs = match runs {
        _ if concurrent || quantity == QuantityKind::Level => Runs::No,
        _ if counts.are_of_runs() || benchmark.is_some() => Runs::Yes,
        Runs::Perhaps if counts.have_kept_rate() => Runs::No,
        runs => runs,
    };
    let comparison = comparer.finish(Setting {
        profiled,
        instances: sides.each_ref().map(|side| side.instances),
        same_instances: sides[0].has_instances_of(&sides[1])
            || (is_same && sides.iter().all(|side| side.labels.instance.is_none())),
        same_time: shared >= MIN_SAME_TIME * lengths[0].max(lengths[1]),
        unit_seconds: measure.unit_seconds(),
        unit_bytes: measure.unit_bytes(),
        periods: sides.each_ref().map(|side| side.period),
        has_throttled_samples: profile_type.sample_type == "alloc_sample_bytes",
        is_waiting: is_waiting(profile_type),
        may_warm_up: lengths[1] < MAX_WARM_UP_MS as f64,
        runs,
        work_ratio,
    });
    let causes = if work_ratio.is_some() { comparison.causes() } else { Vec::new() };
    let kinds = sides.each_ref().map(|side| side.labels.run);
    let is_uncounted = comparison.is_of_runs && work_ratio.is_none();
    let benchmark_advice = if is_uncounted { benchmarks::advice(benchmark, kinds, sums[1] / sums[0]) } else { None };
    let finds = |name: &str| request.search.finds(name);
    let (mut rows, matched) = comparison.rows((!request.search.is_empty()).then_some(&finds), request.limit);
    if quantity == QuantityKind::Level && !concurrent && is_same {
        let hours = ((right.first_ms + right.last_ms) - (left.first_ms + left.last_ms)) as f64 / 2.0 / 3_600_000.0;
        for row in rows.iter_mut().filter(|row| row.kind == RowKind::Slower && hours > 0.0) {
            row.growth_per_hour = Some(row.costs.difference / hours).filter(|growth| *growth > 0.0);
        }
    }
    let is_unequal = profiled[0].max(profiled[1]) > MAX_PROFILED_RATIO * profiled[0].min(profiled[1]);
    let warnings = [
        (left.coverage < MIN_COVERAGE, Warning::LeftIncomplete),
        (right.coverage < MIN_COVERAGE, Warning::RightIncomplete),
        (is_unequal && comparison.change.is_some(), Warning::UnequalSides),
        (comparison.is_truncated, Warning::Truncated),
        (comparison.is_warming_up, Warning::WarmingUp),
        (comparison.has_unsampled_growth, Warning::Unsampled),
    ];
    let total_ratio = if comparison.is_of_runs { sums[1] / sums[0] } else { right.mean / left.mean };
    let summary = |side: Summary, whole: Amount, profiled: f64| SideSummary {
        sum: whole.sum,
        value: side.mean,
        cost: side.per_instance,
        instances: side.instances,
        coverage: side.coverage,
        run_seconds: comparison.is_of_runs.then_some(profiled),
        estimated: is_estimate(side.measured_share()),
        marks: side.marks,
    };
    let report = Report {
        profile_type: profile_type.to_string(),
        unit: profile_type.sample_unit.clone(),
        quantity,
        left: summary(left, comparison.whole().left, profiled[0]),
        right: summary(right, comparison.whole().right, profiled[1]),
        requests: None,
        change: comparison.change,
        total_change: (comparison.change.is_some() && !concurrent).then_some(total_ratio - 1.0),
        noise: comparison.noise,
        common: comparison.common,
        concurrent,
        verdict: comparison.verdict(),
        warnings: warnings.into_iter().filter_map(|(applies, warning)| applies.then_some(warning)).collect(),
        functions: comparison.functions(),
        matched,
        rows,
        breakdown: comparison.breakdown(request.limit),
        benchmark_advice: benchmark_advice.map(str::to_owned),
        swapped: false,
        graph,
    };
    (report, causes)
}
