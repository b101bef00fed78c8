//! Merges the answers of readers. They have disjoint sets of profiles, so no profile counts twice.

use flamestore_flamegraph::heatmap::ObservedSeries;
use flamestore_flamegraph::{TreeMerger, budget};
use flamestore_model::{Fault, LabelSet, Missing, SeriesPoints, TimeRange};
use flamestore_tasks::blocking;
use futures::StreamExt;
use futures::stream::FuturesUnordered;

use crate::read::{Answer, Query, QueryResult, mismatch};
use crate::stream::{AnswerPart, AnswerSender, AnswerStream, next_part};

/// Merges the results of one query. A single result is returned unchanged.
#[derive(Debug)]
pub struct Merger {
    merged: Option<QueryResult>,
    /// Takes the place of `merged` from the second tree on.
    trees: Option<TreeMerger>,
    max_bytes: usize,
}

impl Merger {
    /// `max_bytes` limits the memory of the merged result. Results above it are refused, except trees, which lose the
    /// nodes with the smallest values. The first result is always accepted, because its reader has already limited it.
    pub fn new(max_bytes: usize) -> Self {
        Merger { merged: None, trees: None, max_bytes }
    }

    /// Merging a large result would block an async worker thread for too long, so it runs on the blocking pool.
    pub async fn add(mut self, result: QueryResult) -> Result<Self, Fault> {
        if self.merged.is_none() && self.trees.is_none() {
            self.merged = Some(result);
            return Ok(self);
        }
        blocking(move || self.merge(result).map(|()| self)).await?
    }

    fn merge(&mut self, result: QueryResult) -> Result<(), Fault> {
        let max_bytes = self.max_bytes;
        if let Some(QueryResult::Tree(first)) = self.merged.take_if(|merged| matches!(merged, QueryResult::Tree(_))) {
            self.trees = Some(first.into());
        }
        match (&mut self.merged, result) {
            (None, QueryResult::Tree(tree)) => {
                let trees = self.trees.get_or_insert_default();
                trees.add_tree(&tree);
                if trees.bytes() > max_bytes {
                    trees.prune(max_bytes / 2);
                }
                Ok(())
            }
            (Some(QueryResult::Labels(all)), QueryResult::Labels(more)) => {
                append(all, more, max_bytes, |labels: &LabelSet| size_of_val(labels) + size_of_val(&**labels))
            }
            (Some(QueryResult::Points(all)), QueryResult::Points(more)) => {
                append(all, more, max_bytes, SeriesPoints::bytes)
            }
            (Some(QueryResult::Spans(all)), QueryResult::Spans(more)) => {
                append(all, more, max_bytes, ObservedSeries::bytes)
            }
            (Some(QueryResult::Profile(sum)), QueryResult::Profile(more)) => {
                sum.merge(more);
                budget::within(sum.bytes(), max_bytes)
            }
            (Some(QueryResult::Cost(sum)), QueryResult::Cost(more)) => {
                *sum += more;
                Ok(())
            }
            (Some(QueryResult::Bounds(sum)), QueryResult::Bounds(more)) => {
                *sum = sum.iter().copied().chain(more).reduce(TimeRange::span);
                Ok(())
            }
            (Some(QueryResult::Series(sum)), QueryResult::Series(more)) => {
                sum.merge(more);
                budget::within(sum.bytes(), max_bytes.max(budget::MIN_SERIES_BYTES))
            }
            (Some(QueryResult::Quantities(sum)), QueryResult::Quantities(more)) => sum.merge(*more, max_bytes),
            _ => Err(mismatch()),
        }
    }

    /// Returns the result with the rest of its answers. It is marked if the merge has cut nodes.
    pub fn answer(self, query: &Query, mut rest: Answer<()>) -> Answer<QueryResult> {
        let result = self.finish(query);
        rest.completeness.add_if(matches!(&result, QueryResult::Tree(tree) if tree.has_cut_nodes()), Missing::Stacks);
        rest.map(|()| result)
    }

    pub fn finish(self, query: &Query) -> QueryResult {
        match self.trees.map(|trees| QueryResult::Tree(trees.finish())).or(self.merged) {
            Some(QueryResult::Labels(mut all)) => {
                all.sort_unstable();
                all.dedup();
                QueryResult::Labels(all)
            }
            merged => merged.unwrap_or_else(|| query.empty_result()),
        }
    }
}

fn append<T>(all: &mut Vec<T>, more: Vec<T>, max_bytes: usize, size: impl Fn(&T) -> usize) -> Result<(), Fault> {
    if !all.is_empty() && !more.is_empty() {
        budget::within(all.iter().chain(&more).map(size).sum(), max_bytes)?;
    }
    all.extend(more);
    Ok(())
}

/// Merges the parts of the next answer of a stream.
pub async fn whole(
    query: &Query,
    parts: &mut AnswerStream<'_>,
    max_bytes: usize,
) -> Result<Answer<QueryResult>, Fault> {
    let mut merger = Merger::new(max_bytes);
    let mut merged = Answer::whole(());
    loop {
        let AnswerPart { answer, is_last, memory: _memory } = next_part(parts).await?;
        if let Some(result) = merged.add(answer) {
            merger = merger.add(result).await?;
        }
        if is_last {
            return Ok(merger.answer(query, merged));
        }
    }
}

/// The limits of [`combine`].
#[derive(Debug, Clone, Copy)]
pub struct MergeLimits {
    /// Maximum memory of a merged result.
    pub max_bytes: usize,
    /// Maximum number of streams that work on a query at the same time.
    pub parallel: usize,
}

/// Answers queries from several streams, each of which answers all of them. Results are merged as they arrive, and the
/// parts of lists are passed on. Stops at the first error.
pub async fn combine(
    queries: &[Query],
    mut sources: Vec<AnswerStream<'_>>,
    limits: MergeLimits,
    out: &AnswerSender,
) -> Result<(), Fault> {
    async fn next_of<'s, 'a>(
        source: &'s mut AnswerStream<'a>,
    ) -> (Result<AnswerPart, Fault>, &'s mut AnswerStream<'a>) {
        (next_part(source).await, source)
    }
    for query in queries {
        // The client of samples sets the pace. Meanwhile, no other source may stand in the middle of a read.
        let parallel = if matches!(query, Query::Samples(_)) { 1 } else { limits.parallel };
        let mut waiting = sources.iter_mut();
        let mut running = FuturesUnordered::new();
        for source in waiting.by_ref().take(parallel) {
            running.push(next_of(source));
        }
        let mut merger = Merger::new(limits.max_bytes);
        let mut merged = Answer::whole(());
        while let Some((part, source)) = running.next().await {
            let part = part?;
            if let Some(next) = if part.is_last { waiting.next() } else { Some(source) } {
                running.push(next_of(next));
            }
            if query.is_list() {
                out.send(AnswerPart { is_last: false, ..part }).await;
            } else if let Some(result) = merged.add(part.answer) {
                merger = merger.add(result).await?;
            }
        }
        let answer = if query.is_list() { merged.map(|()| None) } else { merger.answer(query, merged).map(Some) };
        out.send(AnswerPart { answer, is_last: true, memory: None }).await;
    }
    Ok(())
}
