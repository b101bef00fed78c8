//! Answers queries for the trees of whole services from the trees of days.

use std::collections::BTreeSet;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_contract::{FoundSummary, QueryResult, TreeDecoder};
use flamestore_flamegraph::summary::TreeRows;
use flamestore_flamegraph::{Tree, TreeMerger, budget};
use flamestore_model::labels::names::is_within_service;
use flamestore_model::time::DAY_NANOS;
use flamestore_model::{StackFilter, TimeRange, TreeQuery};
use flamestore_tasks::blocking;

use super::execute::{PieceRead, add_reads};
use super::interrupt::Interrupt;
use super::plan::{Needs, Piece, Plan, SummaryContent};
use super::projection::Projection;
use crate::limits::TenantLimits;
use crate::session::Session;

/// The blocks of a shorter range are as quick to read.
const MIN_RANGE_NANOS: i64 = 3 * DAY_NANOS;
/// Number of reads that run concurrently, and the number of nodes from which one takes no further tree.
const PARALLEL_READS: usize = 32;
const NODES_PER_READ: u64 = 1 << 20;

pub(super) struct DayTrees<'a> {
    query: &'a TreeQuery,
}

impl<'a> DayTrees<'a> {
    pub(super) fn of(query: &'a TreeQuery) -> Option<Self> {
        let selector = &query.select.selector;
        let has_label = selector.matchers.iter().any(|it| is_within_service(&it.name));
        let is_part_of_service = selector.service().is_some() && has_label;
        if query.select.range.nanos() < MIN_RANGE_NANOS || !query.stacks.wants_all() || is_part_of_service {
            return None;
        }
        Some(DayTrees { query })
    }
}

#[async_trait]
impl Projection for DayTrees<'_> {
    fn needs(&self) -> Needs {
        Needs { select: self.query.select.clone(), needs_profiles: true, ..Needs::of(SummaryContent::Tree) }
    }

    fn part_of(&self, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange> {
        (summary.is_detailed && overlap == summary.window).then_some(overlap)
    }

    async fn read_pieces(
        &self,
        session: &Session,
        tenant: &TenantLimits,
        plan: &Plan,
    ) -> Result<QueryResult, Interrupt> {
        let query = self.query;
        if plan.pieces.is_empty() {
            return Err(Interrupt::without_summaries());
        }
        if query.only_loads_names {
            return Ok(QueryResult::Tree(Tree::default()));
        }
        let keeps_origins = query.origins || query.files;
        let of_piece = |piece: &Arc<Piece>| (piece.id, Vec::from_iter(rows_of(piece).map(|rows| rows.nodes.clone())));
        let key = format!("tree {keeps_origins} {:x?}", Vec::from_iter(plan.pieces.iter().map(of_piece)));
        let cache = session.reader.result_cache();
        if let Some(cache) = &cache
            && let Some(tree) = cache.get(&tenant.id, &key).await.and_then(|found| found.downcast::<Tree>().ok())
        {
            return Ok(QueryResult::Tree(blocking(move || Tree::clone(&tree)).await?));
        }
        let merger = merge(plan, session.max_bytes / 2).await?;
        let (tree, copy) = blocking(move || {
            let tree = if keeps_origins { merger.finish() } else { merger.finish().with_plain_names() };
            (tree.clone(), tree)
        })
        .await?;
        if let Some(cache) = cache {
            let sections = plan.pieces.iter().flat_map(|piece| &piece.sections);
            let tables = BTreeSet::from_iter(sections.map(|chosen| chosen.section.symbol_tables.clone()));
            let bytes = tree.bytes();
            cache.insert(&tenant.id, &key, Arc::new(tree), bytes, &tables);
        }
        Ok(QueryResult::Tree(copy))
    }

    fn may_prefer_blocks(&self) -> bool {
        false
    }
}

fn rows_of(piece: &Piece) -> impl Iterator<Item = &TreeRows> {
    piece.sections.iter().filter_map(|chosen| chosen.section.tree.as_ref())
}

async fn merge(plan: &Plan, max_bytes: usize) -> Result<TreeMerger, Interrupt> {
    let mut reads = Vec::new();
    for piece in &plan.pieces {
        let trees = Vec::from_iter(rows_of(piece).cloned());
        for near in trees.chunk_by(|a, b| a.nodes.start / NODES_PER_READ == b.nodes.start / NODES_PER_READ) {
            let near = near.to_vec();
            let files = piece.files.clone();
            let fetch = async move { files.trees(near).await };
            reads.push(PieceRead::new(piece.window, fetch, move |merger: &mut TreeMerger, decode: TreeDecoder, _| {
                decode(&mut |tree| {
                    merger.add(&tree.names, &tree.nodes, tree.values, &StackFilter::default());
                    budget::within(merger.bytes(), max_bytes)
                })
            }));
        }
    }
    add_reads(TreeMerger::default(), reads, PARALLEL_READS).await
}
