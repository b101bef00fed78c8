//! Limits the memory of queries. The memory for reading a head or a block is estimated from its number of stacks and
//! reserved before the read. The memory of results is counted until the response is sent.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::Block;
use flamestore_block::meta::DatasetMeta;
use flamestore_contract::QueryResult;
use flamestore_flamegraph::budget;
use flamestore_head::DatasetHead;
use flamestore_memory::{Budget, Reservation, Scratch};
use flamestore_model::labels::names;
use flamestore_model::time::HOUR_NANOS;
use flamestore_model::{Fault, FaultId, Select, StackFilter, TimeRange};
use flamestore_stacks::native::AddedNames;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

/// Maximum number of parts into which the time range of one service of one block is divided.
const MAX_PERIODS: usize = 256;
/// Maximum time that a query waits for memory.
const MAX_WAIT: Duration = Duration::from_secs(30);
/// Maximum size of small reads. They are counted but do not wait, so that large reads do not delay them.
const SMALL_BYTES: usize = 256 << 10;
/// Several services of a block are read together if they need at most 1 / `STEP_SHARE` of the memory for reading.
const STEP_SHARE: usize = 4;
/// If no other query reads, a single read can use this many quarters of the memory of the process. Reading a profile takes
/// up to twice the memory that it needs in heads, and heads can use three eighths. So every accepted profile can be read.
const LARGEST_QUARTERS: usize = 3;
/// A result is large if it needs more than 1 / `LARGE_SHARE` of the memory limit of a query.
const LARGE_SHARE: usize = 4;
/// Minimum size of a large result if the results of all queries together exceed their limit.
const LARGE_BYTES: usize = 1 << 20;

/// Estimated memory for computing a kind of result.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Costs {
    pub(super) per_stack: usize,
    /// Bytes for each node of the tree of functions.
    pub(super) per_function_node: usize,
    /// Bytes for each function, including its name.
    pub(super) per_function: usize,
    pub(super) per_profile: usize,
    /// Set for a list of only so many spans of each name, which reads few profiles of a block with a roll-up.
    pub(super) largest_spans: Option<usize>,
}

impl Costs {
    pub(crate) const NONE: Costs =
        Costs { per_stack: 0, per_function_node: 0, per_function: 0, per_profile: 0, largest_spans: None };
    /// Each stack needs its sum and its node, and each function node its entry in the merged tree.
    pub(super) const OF_FLAME_GRAPHS: Costs =
        Costs { per_stack: 12, per_function_node: 52, per_function: 256, ..Costs::NONE };
    /// Origins need all symbols, and a second tree with longer names.
    pub(super) const OF_ORIGINS: Costs =
        Costs { per_stack: 48, per_function_node: 76, per_function: 512, ..Costs::NONE };
    /// Exports merge all symbols by stack.
    pub(super) const OF_EXPORTS: Costs =
        Costs { per_stack: 112, per_function_node: 16, per_function: 256, ..Costs::NONE };
    pub(super) const OF_PROFILES: Costs = Costs { per_profile: 128, ..Costs::NONE };

    /// Samples need the names of a flame graph, and a list of the profiles.
    pub(super) const OF_SAMPLES: Costs =
        Costs { per_profile: Costs::OF_PROFILES.per_profile, ..Costs::OF_FLAME_GRAPHS };

    pub(super) fn of_tree(has_origins: bool) -> Costs {
        if has_origins { Costs::OF_ORIGINS } else { Costs::OF_FLAME_GRAPHS }
    }

    /// A short list has a row for each series, or for each profile with some id. It is read like a flame graph.
    pub(super) fn of_list(is_short: bool) -> Costs {
        if is_short { Costs::OF_FLAME_GRAPHS } else { Costs::OF_PROFILES }
    }

    /// A filter with a label needs all symbols.
    pub(super) fn with_filter(self, filter: &StackFilter) -> Costs {
        let Costs { per_profile, largest_spans, .. } = self;
        if filter.needs_files() { Costs { per_profile, largest_spans, ..Costs::OF_ORIGINS } } else { self }
    }

    fn of(self, stacks: u64, function_nodes: u64, functions: u64, profiles: u64) -> usize {
        let Costs { per_stack, per_function_node, per_function, per_profile, .. } = self;
        let parts = [
            (stacks, per_stack),
            (function_nodes, per_function_node),
            (functions, per_function),
            (profiles, per_profile),
        ];
        let bytes = |(count, each): (u64, usize)| usize::try_from(count).unwrap_or(usize::MAX).saturating_mul(each);
        parts.into_iter().map(bytes).fold(0, usize::saturating_add)
    }

    fn of_dataset(self, dataset: &DatasetMeta) -> usize {
        let rows = &dataset.rows;
        self.of(rows.stacktraces.count, rows.fn_tree.count, rows.functions.count, rows.profiles.count)
    }

    /// The memory for names of native code, in addition to that for the stored symbols. A merge has a copy of the names
    /// and an index.
    pub(crate) fn of_added(self, added: AddedNames) -> usize {
        self.of(0, added.function_nodes as u64, 0, 0).saturating_add(added.bytes.saturating_mul(2))
    }

    pub(super) fn of_head(self, head: &DatasetHead) -> usize {
        let symbols = head.symbols();
        let stacks = symbols.stacks.parent.len() as u64;
        let function_nodes = symbols.fn_tree.parent.len() as u64;
        self.of(stacks, function_nodes, symbols.strings.len() as u64, head.profiles())
    }
}

/// Memory limits for merged results.
#[derive(Debug, Clone)]
pub(crate) struct Bounds {
    /// Maximum size of the result of one query.
    pub(crate) max_bytes: usize,
    /// Memory budget for the results of all queries.
    pub(crate) memory: Budget,
    pub(crate) scratch: Scratch,
    /// Takes the parts of a list that gets large.
    pub(crate) overflow: Option<mpsc::Sender<QueryResult>>,
}

impl Bounds {
    /// Returns whether a result of this size should be moved to a file or to the caller, if this is supported.
    pub(super) fn is_large(&self, bytes: usize) -> bool {
        bytes > self.large_bytes() || (bytes > LARGE_BYTES && self.memory.is_full())
    }

    pub(crate) fn large_bytes(&self) -> usize {
        self.max_bytes / LARGE_SHARE
    }

    /// Passes a part of a list to the caller. This blocks until the caller has taken the part before.
    pub(super) fn send(&self, part: QueryResult) -> Result<(), Fault> {
        let sent = self.overflow.as_ref().and_then(|overflow| overflow.blocking_send(part).ok());
        sent.ok_or_else(|| Fault::unavailable("the query was cancelled"))
    }

    pub(super) fn refuse_over(&self, bytes: usize) -> Result<(), Fault> {
        budget::within(bytes, self.max_bytes)
    }
}

/// Services of a block that are read together, as indexes into its list, and the memory for reading them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Step {
    pub(super) datasets: Range<usize>,
    /// The part of the range of the query, if the step has not all of it.
    pub(super) during: Option<TimeRange>,
    pub(super) bytes: usize,
}

/// Divides the read of a block into steps, so that each step needs only a small part of `max_bytes`.
pub(super) async fn steps(block: &Block, select: &Select, costs: Costs, max_bytes: usize) -> Vec<Step> {
    let bytes = block.meta().datasets.iter().enumerate().map(|(at, dataset)| {
        let is_read = block.has_dataset(at) && select.selector.admits(names::SERVICE_NAME, &dataset.service_name);
        if is_read { costs.of_dataset(dataset) } else { 0 }
    });
    let mut steps = Vec::new();
    let max_bytes = max_bytes / STEP_SHARE;
    for step in divide(bytes, max_bytes) {
        match step.bytes > max_bytes && costs.per_profile > 0 {
            true => steps.extend(Box::pin(by_time(block, select, costs, step, max_bytes)).await),
            false => steps.push(step),
        }
    }
    steps
}

/// Divides the step of one large service by time. Only its selected profiles count, which costs a read of its series.
async fn by_time(block: &Block, select: &Select, costs: Costs, whole: Step, max_bytes: usize) -> Vec<Step> {
    let part = block.with_datasets(whole.datasets.clone());
    let estimate = match costs.largest_spans {
        Some(largest) => part.estimated_span_rows(select, largest).await,
        None => part.estimated_profiles(select).await,
    };
    // The read of the step reports a failure.
    let Ok(profiles) = estimate else { return vec![Step { bytes: max_bytes, ..whole }] };
    let is_read = |at: &usize| {
        block.has_dataset(*at) && select.selector.admits(names::SERVICE_NAME, &block.meta().datasets[*at].service_name)
    };
    let of_symbols = |at: usize| Costs { per_profile: 0, ..costs }.of_dataset(&block.meta().datasets[at]);
    let symbol_bytes: usize = whole.datasets.clone().filter(is_read).map(of_symbols).sum();
    let profile_bytes = costs.of(0, 0, 0, profiles);
    let count = profile_bytes.div_ceil(max_bytes.max(SMALL_BYTES)).clamp(1, MAX_PERIODS);
    let bytes = symbol_bytes.saturating_add(profile_bytes / count);
    let stored = whole.datasets.clone().filter(is_read).map(|at| block.meta().datasets[at].range());
    let range = select.range.cut(stored.reduce(TimeRange::span).unwrap_or(TimeRange::EMPTY));
    if count == 1 || range.is_empty() {
        return vec![Step { bytes, ..whole }];
    }
    let step = |during| Step { datasets: whole.datasets.clone(), during: Some(during), bytes };
    periods(range, count).map(step).collect()
}

/// Divides a range into at least `count` parts. Long ones end at whole hours, because a block has roll-ups of these.
fn periods(range: TimeRange, count: usize) -> impl Iterator<Item = TimeRange> {
    let mut nanos = (range.to_nanos.abs_diff(range.from_nanos) / count as u64 + 1) as i64;
    let mut first_nanos = range.from_nanos;
    if nanos >= HOUR_NANOS {
        nanos -= nanos % HOUR_NANOS;
        first_nanos = first_nanos.saturating_sub(first_nanos.rem_euclid(HOUR_NANOS));
    }
    let starts = std::iter::successors(Some(first_nanos), move |start| start.checked_add(nanos));
    let period =
        move |from_nanos: i64| range.cut(TimeRange { from_nanos, to_nanos: from_nanos.saturating_add(nanos - 1) });
    starts.take_while(move |start| *start <= range.to_nanos).map(period)
}

fn divide(bytes: impl Iterator<Item = usize>, max_bytes: usize) -> Vec<Step> {
    let mut steps = vec![Step { datasets: 0..0, during: None, bytes: 0 }];
    for (i, bytes) in bytes.enumerate() {
        match steps.last_mut() {
            Some(step) if step.bytes == 0 || step.bytes.saturating_add(bytes) <= max_bytes => {
                step.datasets.end = i + 1;
                step.bytes = step.bytes.saturating_add(bytes);
            }
            _ => steps.push(Step { datasets: i..i + 1, during: None, bytes }),
        }
    }
    steps
}

/// The memory of the concurrent reads of one query. They wait for each other without a time limit before they begin.
#[derive(Debug, Clone)]
pub(crate) struct QueryMemory {
    pub(super) budget: Budget,
    /// A permit for each KiB of the budget.
    turns: Arc<Semaphore>,
    max_kib: u32,
}

impl QueryMemory {
    pub(crate) fn new(budget: Budget) -> Self {
        let max_kib = u32::try_from(budget.max_bytes() >> 10).unwrap_or(u32::MAX);
        QueryMemory { budget, turns: Arc::new(Semaphore::new(max_kib as usize)), max_kib }
    }

    /// Like [`reserve`]. The permit must be dropped after the reservation.
    pub(crate) async fn reserve(&self, bytes: usize) -> Result<(OwnedSemaphorePermit, Reservation), Fault> {
        let kib = u32::try_from(bytes.div_ceil(1 << 10)).unwrap_or(u32::MAX).min(self.max_kib);
        let turn = self.turns.clone().acquire_many_owned(if bytes > SMALL_BYTES { kib } else { 0 }).await;
        let turn = turn.map_err(|e| Fault::internal("a query has been closed while it runs").caused_by(e))?;
        Ok((turn, reserve(&self.budget, bytes).await?))
    }
}

/// Reserves memory, and waits for it if necessary. A read that needs more than the whole budget runs alone.
///
/// # Errors
/// If the read needs more memory than the process can have, or if other queries do not release enough memory in time.
pub(crate) async fn reserve(budget: &Budget, bytes: usize) -> Result<Reservation, Fault> {
    if bytes <= SMALL_BYTES {
        return Ok(budget.count(bytes));
    }
    check_fits(budget, bytes)?;
    let mut reserved = budget.reserve(bytes.min(budget.max_bytes()), MAX_WAIT).await.ok_or_else(|| {
        Fault::of(
            FaultId::MemoryFull,
            format!(
                "other queries use the {} bytes of memory for queries, and not enough was released in {MAX_WAIT:?}: retry later",
                budget.max_bytes()
            ),
        )
    })?;
    reserved.set(bytes);
    Ok(reserved)
}

/// Adds to the reservation of a read, with the errors of [`reserve`].
pub(crate) async fn grow(held: &mut Reservation, more: usize) -> Result<(), Fault> {
    let bytes = held.bytes().saturating_add(more);
    if more <= SMALL_BYTES {
        held.set(bytes);
    } else if !held.try_grow(more) {
        // If reads waited while they hold memory, they could wait for each other.
        held.set(0);
        let budget = held.budget().clone();
        *held = reserve(&budget, bytes).await?;
    }
    Ok(())
}

/// Fails if a read needs more memory than the process can have.
pub(crate) fn check_fits(budget: &Budget, bytes: usize) -> Result<(), Fault> {
    let most = budget.max_bytes().max(budget.whole_bytes() / 4 * LARGEST_QUARTERS);
    if bytes > most {
        // A block has one tree for all profiles of a service, so a narrower query would need as much.
        let message = format!(
            "reading the stacks of one service of one block takes {bytes} bytes of memory, and this process has {most} for a \
             read: raise its memory_limit to that of the ingesters, or leave out that service or the time of that block"
        );
        return Err(Fault::of(FaultId::MergeTooLarge, message));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_services_are_read_together_and_large_ones_alone() {
        let found = divide([10, 0, 30, 70, 500, 0, 20, 90].into_iter(), 100);
        let step = |datasets, bytes| Step { datasets, during: None, bytes };
        assert_eq!(found, [step(0..3, 40), step(3..4, 70), step(4..5, 500), step(5..7, 20), step(7..8, 90)]);
        assert_eq!(divide(std::iter::empty(), 100), [step(0..0, 0)]);
    }

    #[test]
    fn long_periods_end_at_whole_hours() {
        const MINUTE_NANOS: i64 = HOUR_NANOS / 60;
        let ends = |from: i64, until: i64, count| {
            let range = TimeRange { from_nanos: from * MINUTE_NANOS, to_nanos: until * MINUTE_NANOS - 1 };
            let found = Vec::from_iter(periods(range, count));
            assert_eq!(found[0].from_nanos, range.from_nanos);
            assert!(found.windows(2).all(|pair| pair[0].to_nanos + 1 == pair[1].from_nanos));
            Vec::from_iter(found.iter().map(|period| (period.to_nanos + 1) / MINUTE_NANOS))
        };
        assert_eq!(ends(70, 370, 2), [180, 300, 370]);
        assert_eq!(ends(70, 130, 3), [90, 110, 130]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_read_waits_for_its_own_query_without_a_limit_but_not_for_another() {
        let budget = Budget::new("queries", 100 << 20);
        let query = QueryMemory::new(budget.clone());
        let other_query = QueryMemory::new(budget);
        let slow_read = query.reserve(60 << 20).await.unwrap();
        let end_slow_read = async {
            tokio::time::sleep(10 * MAX_WAIT).await;
            drop(slow_read);
        };
        let (own, other, ()) = tokio::join!(query.reserve(60 << 20), other_query.reserve(60 << 20), end_slow_read);
        assert_eq!(own.unwrap().1.bytes(), 60 << 20);
        assert_eq!(other.unwrap_err().id, FaultId::MemoryFull);
    }

    #[tokio::test]
    async fn a_read_that_the_process_has_no_memory_for_is_refused_before_it_begins() {
        let whole = Budget::new("process", 100 << 20);
        let queries = whole.part("queries", 20 << 20);
        let alone = reserve(&queries, 70 << 20).await.unwrap();
        assert_eq!(queries.used_bytes(), 70 << 20);
        drop(alone);
        let fault = reserve(&queries, 80 << 20).await.unwrap_err();
        assert_eq!(fault.id, FaultId::MergeTooLarge, "{fault}");
        assert!(fault.message.contains("raise its memory_limit"), "{fault}");
        assert_eq!(queries.used_bytes(), 0);
    }
}
