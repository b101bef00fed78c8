//! Merges answers to one query. The readers have disjoint sets of profiles, so no profile counts twice.

use flamestore_api::read::mismatch;
use flamestore_api::{Answer, Query, QueryResult};
use flamestore_flamegraph::budget;
use flamestore_flamegraph::heatmap::ObservedSeries;
use flamestore_flamegraph::{ProfileMerge, Tree, TreeMerger};
use flamestore_memory::Reservation;
use flamestore_model::{Fault, LabelSet, QueryCost, SeriesPoints, TimeRange};
use futures::{Stream, StreamExt};

/// The answer of another process, with the reservation of its memory.
#[derive(Debug)]
pub struct ReceivedAnswer {
    pub answer: Answer<QueryResult>,
    pub memory: Reservation,
}

/// Merges the answers to one query. A single answer is returned unchanged.
pub struct Merger {
    merged: MergedResult,
    /// Size of the merged list, for results that are lists.
    bytes: usize,
    max_bytes: usize,
}

/// The result so far.
enum MergedResult {
    Labels(Vec<LabelSet>),
    Points(Vec<SeriesPoints>),
    Spans(Vec<ObservedSeries>),
    /// `first` is set as long as there is only one tree.
    Tree {
        first: Option<Tree>,
        merger: TreeMerger,
    },
    Profile(ProfileMerge),
    Cost(QueryCost),
    Bounds(Option<TimeRange>),
}

impl Merger {
    /// `max_bytes` limits the memory of the merged result. Results above it are refused, except trees, which lose the
    /// nodes with the smallest values.
    pub fn new(query: &Query, max_bytes: usize) -> Self {
        let merged = match query {
            Query::Labels(_) => MergedResult::Labels(Vec::new()),
            Query::Points(_) => MergedResult::Points(Vec::new()),
            Query::Spans(_) => MergedResult::Spans(Vec::new()),
            Query::Tree(_) => MergedResult::Tree { first: None, merger: TreeMerger::default() },
            Query::Profile(_) => MergedResult::Profile(ProfileMerge::default()),
            Query::Cost { .. } => MergedResult::Cost(QueryCost::default()),
            Query::Bounds { .. } => MergedResult::Bounds(None),
        };
        Merger { merged, bytes: 0, max_bytes }
    }

    pub fn add(&mut self, result: QueryResult) -> Result<(), Fault> {
        let bytes = &mut self.bytes;
        match (&mut self.merged, result) {
            (MergedResult::Labels(all), QueryResult::Labels(more)) => {
                let size = |labels: &LabelSet| size_of_val(labels) + size_of_val(&**labels);
                append(all, more, bytes, self.max_bytes, size)
            }
            (MergedResult::Points(all), QueryResult::Points(more)) => {
                let size = |series: &SeriesPoints| {
                    size_of_val(series) + size_of_val(&*series.points) + size_of_val(&*series.notes)
                };
                append(all, more, bytes, self.max_bytes, size)
            }
            (MergedResult::Spans(all), QueryResult::Spans(more)) => {
                let size = |series: &ObservedSeries| size_of_val(series) + size_of_val(&*series.observed);
                append(all, more, bytes, self.max_bytes, size)
            }
            (MergedResult::Tree { first, merger }, QueryResult::Tree(tree)) => {
                if first.is_none() && merger.is_empty() {
                    *first = Some(tree);
                    return Ok(());
                }
                for tree in first.take().iter().chain([&tree]) {
                    merger.add_tree(tree);
                }
                if merger.bytes() > self.max_bytes {
                    merger.prune(self.max_bytes / 2);
                }
                Ok(())
            }
            (MergedResult::Profile(sum), QueryResult::Profile(more)) => {
                sum.merge(more);
                budget::within(sum.bytes(), self.max_bytes)
            }
            (MergedResult::Cost(sum), QueryResult::Cost(more)) => {
                *sum += more;
                Ok(())
            }
            (MergedResult::Bounds(sum), QueryResult::Bounds(more)) => {
                *sum = sum.iter().copied().chain(more).reduce(TimeRange::span);
                Ok(())
            }
            _ => Err(mismatch()),
        }
    }

    pub fn finish(self) -> QueryResult {
        match self.merged {
            MergedResult::Labels(mut all) => {
                all.sort_unstable();
                all.dedup();
                QueryResult::Labels(all)
            }
            MergedResult::Points(all) => QueryResult::Points(all),
            MergedResult::Spans(all) => QueryResult::Spans(all),
            MergedResult::Tree { first, merger } => QueryResult::Tree(first.unwrap_or_else(|| merger.finish())),
            MergedResult::Profile(sum) => QueryResult::Profile(sum),
            MergedResult::Cost(sum) => QueryResult::Cost(sum),
            MergedResult::Bounds(sum) => QueryResult::Bounds(sum),
        }
    }
}

/// Merges the answers of other processes as they arrive. Stops at the first error.
pub async fn merge(
    query: &Query,
    max_bytes: usize,
    mut answers: impl Stream<Item = Result<ReceivedAnswer, Fault>> + Unpin,
) -> Result<Answer<QueryResult>, Fault> {
    let mut merger = Merger::new(query, max_bytes);
    let mut merged = Answer::whole(());
    while let Some(received) = answers.next().await {
        let ReceivedAnswer { answer, memory } = received?;
        let value = merged.add(answer);
        // Merging a large tree would block an async worker thread for too long.
        let add = move || {
            let added = merger.add(value).map(|()| merger);
            drop(memory);
            added
        };
        merger = crate::blocking(add).await??;
    }
    merged.missing.sort_unstable();
    merged.missing.dedup();
    Ok(merged.map(|()| merger.finish()))
}

/// Appends `more` to `all` if the result is within the memory limit. The first list is always accepted, because its
/// reader has already limited it.
fn append<T>(
    all: &mut Vec<T>,
    more: Vec<T>,
    bytes: &mut usize,
    max_bytes: usize,
    size: impl Fn(&T) -> usize,
) -> Result<(), Fault> {
    *bytes = more.iter().fold(*bytes, |sum, item| sum.saturating_add(size(item)));
    if all.is_empty() {
        *all = more;
        return Ok(());
    }
    budget::within(*bytes, max_bytes)?;
    all.extend(more);
    Ok(())
}
