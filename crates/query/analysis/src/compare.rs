//! Handles `/api/v1/compare`: reads two selections, and lets the crate `verdict` explain their difference.

mod graph;
mod parts;
mod requests;
mod rollouts;

use flamestore_compare::{Comparer, PartSize, Runs, Side, Sides};
use flamestore_contract::{Merger, QueryResult};
use flamestore_flamegraph::quantity::QuantityKind;
use flamestore_flamegraph::{LibraryTotals, TreeLabels};
use flamestore_model::Fault;
use flamestore_model::frame::is_anonymous;
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_plan::{Session, labelled, with_origins};
use flamestore_report::graph::DifferenceGraph;
use flamestore_report::{Report, RowKind, Warning};
use flamestore_tasks::blocking;
use flamestore_verdict::comparison::benchmarks::Benchmark;
use flamestore_verdict::comparison::side::SideFacts;
use flamestore_verdict::comparison::{self, ComparedStacks, Explained, Facts, RowsWanted, profiled, runs};
use serde::{Deserialize, Serialize};

use crate::changed_line::read_changed_line;
use crate::confined::{Confined, Grown, confine, containing};
use crate::quantities::without_end;
use crate::search::Search;
use crate::stacktraces::MergeRequest;
use graph::graph_of_sides;
use parts::{Part, PartKind, Parts, parts_of_sides};
use requests::{Counts, add_requests, counts_of};
use rollouts::narrow;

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

    /// Returns whether the sides select different endpoints.
    pub fn compares_endpoints(&self) -> bool {
        let conditions = |side: &MergeRequest| {
            let of_endpoint = side.wanted.selector.matchers.iter().filter(|matcher| matcher.name == SPAN_NAME);
            Vec::from_iter(of_endpoint.map(|matcher| (matcher.op, matcher.value.clone())))
        };
        conditions(&self.left) != conditions(&self.right)
    }
}

/// The results of reading the trees of both sides.
struct AddedTrees {
    stacks: ComparedStacks,
    labels: TreeLabels,
    graph: Option<DifferenceGraph>,
}

/// Reads the labels of both sides, their quantities, and the trees of all parts of the time that counts.
pub(crate) async fn compare(session: &Session, request: CompareRequest) -> Result<Report, Fault> {
    let sides = parts_of_sides(session, [&request.left, &request.right]).await?;
    let sides = Box::pin(narrow(session, sides, &request)).await?;
    let (AddedTrees { stacks, labels, graph }, counts) = futures::try_join!(
        Box::pin(add_up(session, &sides, &request)),
        Box::pin(counts_of(session, &sides, &request))
    )?;
    let work = move || (explain(stacks, &sides, &counts, &request), counts, sides, request);
    let (Explained { mut report, causes }, counts, sides, request) = blocking(work).await?;
    report.graph = graph;
    report.has_means = session.limits.values.averages(&request.left.wanted.profile_type);
    session.note_truncation(report.warnings.contains(&Warning::Truncated));
    Box::pin(add_requests(session, &mut report, &causes, counts, &sides[1], &request)).await?;
    confine_first_cause(session, &mut report, &sides, &request).await?;
    report.set_files(|label| labels.take_file(&mut label.to_owned()));
    Ok(report)
}

async fn add_up(session: &Session, sides: &[Parts; 2], request: &CompareRequest) -> Result<AddedTrees, Fault> {
    // The sides take turns, so that neither uses up the memory alone.
    let mut parts = Vec::new();
    for (side, of_side) in [Side::Left, Side::Right].into_iter().zip(sides) {
        parts.extend(of_side.parts.iter().enumerate().map(|(turn, part)| (turn, side, part)));
    }
    parts.sort_by_key(|(turn, ..)| *turn);
    let with_files = request.left.with_files || request.right.with_files;
    // Instances need no origins, but the names without them would be a second read of each block.
    let queries = Vec::from_iter(parts.iter().map(|(.., part)| with_origins(part.query.clone())));
    let mut comparer = Comparer::new(QuantityKind::of(&request.left.wanted.profile_type), session.max_bytes);
    let mut trees = session.read_all(&queries);
    let labels = TreeLabels::keeping(request.search.labels());
    let mut sums = Sides::<f64>::default();
    let may_be_runs = runs::by_sides(facts_of(sides)) != Runs::No;
    let mut benchmark: Option<Benchmark> = None;
    let unusual_slices = sides[0].unusual_slices(&sides[1]);
    let max_nodes = request.graph.map(|graph| session.limits.max_nodes(graph.max_nodes)).transpose()?;
    let mut wholes = [(); 2].map(|()| Merger::new(session.max_bytes));
    for (turn, side, part) in parts {
        let service = &sides[side as usize].facts.labels.service;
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
        if may_be_runs {
            benchmark = benchmark.into_iter().chain(Benchmark::of(&tree)).reduce(Benchmark::and);
        }
        let Part { cost, instances, .. } = *part;
        let is_slice = part.is_slice();
        let is_unusual = part.kind == PartKind::PartOfDay || (side == Side::Left && unusual_slices.contains(&turn));
        let add = move || {
            let sum = tree.total() as f64;
            let size = PartSize { profiled: profiled(sum, cost), instances };
            if is_slice {
                sums[side] += sum;
            }
            if is_unusual {
                comparer.add_unusual_slice(side, &tree);
            } else if is_slice {
                comparer.add_slice(side, &tree, size);
            } else {
                comparer.add_instance(side, &tree, size);
            }
            (comparer, sums)
        };
        (comparer, sums) = blocking(add).await?;
    }
    let mut graph = None;
    if let Some(max_nodes) = max_nodes {
        graph = Some(graph_of_sides(session, wholes, sides, with_files.then(|| labels.clone()), max_nodes).await?);
    }
    Ok(AddedTrees { stacks: ComparedStacks { comparer, sums, benchmark }, labels, graph })
}

/// Adds the endpoint, the instances and the line of a run or of an anonymous function. These are further reads, so further causes get none.
async fn confine_first_cause(
    session: &Session,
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
        row.source = read_changed_line(session, stacks, place, old_part).await?;
    }
    let grown = Grown {
        function: &row.name,
        wanted: Sides { before: &request.left.wanted, after: &request.right.wanted },
        ranges: Sides { before, after },
        old_part,
        has_endpoints: right.facts.labels.has_endpoints,
        other_labels: &[],
        instance_label: right.facts.labels.instance.as_deref(),
        instances: Sides { before: left.by_instances_of(right), after: right.by_instances_of(right) },
    };
    Confined { endpoint: row.endpoint, instances: row.instance_names, label: _ } = confine(session, &grown).await?;
    Ok(())
}

fn facts_of(sides: &[Parts; 2]) -> Sides<&SideFacts> {
    Sides::from(sides.each_ref().map(|side| &side.facts))
}

fn explain(stacks: ComparedStacks, sides: &[Parts; 2], counts: &Counts, request: &CompareRequest) -> Explained {
    let facts = Facts {
        profile_type: &request.left.wanted.profile_type,
        sides: facts_of(sides),
        has_one_selector: request.left.wanted.selector == request.right.wanted.selector,
        traffic: counts.traffic(),
    };
    let finds = |name: &str| request.search.finds(name);
    let wanted = RowsWanted { search: (!request.search.is_empty()).then_some(&finds), limit: request.limit };
    comparison::report(stacks, facts, wanted)
}
