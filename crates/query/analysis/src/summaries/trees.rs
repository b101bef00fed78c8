//! Answers queries for the trees of whole services from the trees of days.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_contract::{Answer, FoundSummary, Query, QueryResult, TreeDecoder};
use flamestore_flamegraph::summary::TreeRows;
use flamestore_flamegraph::{Tree, TreeMerger, budget};
use flamestore_model::labels::names::is_within_service;
use flamestore_model::time::DAY_NANOS;
use flamestore_model::{Fault, FaultId, StackFilter, TreeQuery};
use flamestore_tasks::blocking;
use futures::{StreamExt, TryFutureExt};

use super::plan::{Content, Needs, Piece, Plan, Skipped};
use crate::limits::TenantLimits;
use crate::session::Session;

/// The blocks of a shorter range are as quick to read.
const MIN_RANGE_NANOS: i64 = 3 * DAY_NANOS;
/// Number of reads that run concurrently, and the number of nodes from which one takes no further tree.
const PARALLEL_READS: usize = 32;
const NODES_PER_READ: u64 = 1 << 20;

impl Session {
    /// Returns `None` if no day helps, or if their sum needs much memory. Only the merge of blocks can move to files.
    pub(super) async fn stored_tree(
        &self,
        tenant: &TenantLimits,
        query: &TreeQuery,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let selector = &query.select.selector;
        let has_label = selector.matchers.iter().any(|it| is_within_service(&it.name));
        let is_part_of_service = selector.service().is_some() && has_label;
        if query.select.range.nanos() < MIN_RANGE_NANOS || !query.stacks.wants_all() || is_part_of_service {
            return Ok(None);
        }
        let needs = Needs { select: query.select.clone(), needs_profiles: true, ..Needs::of(Content::Tree) };
        let part_of =
            |summary: &FoundSummary, overlap| (summary.is_detailed && overlap == summary.window).then_some(overlap);
        let mut skipped = Skipped::default();
        while let Some(plan) = self.plan(tenant, &needs, &mut skipped, &part_of).await? {
            if plan.pieces.is_empty() {
                break;
            }
            let of_days = self.tree_of_days(tenant, query, &plan, &mut skipped).map_ok(|it| it.map(QueryResult::Tree));
            match self.answer_plan(tenant, &Query::Tree(query.clone()), &plan, of_days).await {
                Err(fault) if fault.id == FaultId::MergeTooLarge => break,
                Ok(None) => {}
                answer => return answer,
            }
        }
        Ok(None)
    }

    /// Returns `None` if a summary cannot be read. It is then in `skipped`.
    async fn tree_of_days(
        &self,
        tenant: &TenantLimits,
        query: &TreeQuery,
        plan: &Plan,
        skipped: &mut Skipped,
    ) -> Result<Option<Tree>, Fault> {
        if query.only_loads_names {
            return Ok(Some(Tree::default()));
        }
        let keeps_origins = query.origins || query.files;
        let of_piece = |piece: &Arc<Piece>| (piece.id, Vec::from_iter(rows_of(piece).map(|rows| rows.nodes.clone())));
        let key = format!("tree {keeps_origins} {:x?}", Vec::from_iter(plan.pieces.iter().map(of_piece)));
        let cache = self.reader.result_cache();
        if let Some(cache) = &cache
            && let Some(tree) = cache.get(&tenant.id, &key).await.and_then(|found| found.downcast::<Tree>().ok())
        {
            return blocking(move || Some(Tree::clone(&tree))).await;
        }
        let Some(merger) = merge(plan, self.max_bytes / 2, skipped).await? else { return Ok(None) };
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
        Ok(Some(copy))
    }
}

fn rows_of(piece: &Piece) -> impl Iterator<Item = &TreeRows> {
    piece.sections.iter().filter_map(|chosen| chosen.section.tree.as_ref())
}

async fn merge(plan: &Plan, max_bytes: usize, skipped: &mut Skipped) -> Result<Option<TreeMerger>, Fault> {
    let mut reads = Vec::new();
    for piece in &plan.pieces {
        let trees = Vec::from_iter(rows_of(piece).cloned());
        for near in trees.chunk_by(|a, b| a.nodes.start / NODES_PER_READ == b.nodes.start / NODES_PER_READ) {
            let near = near.to_vec();
            reads.push(async move { (piece.window, piece.files.trees(near).await) });
        }
    }
    let mut reads = futures::stream::iter(reads).buffered(PARALLEL_READS);
    let mut merger = TreeMerger::default();
    while let Some((window, decode)) = reads.next().await {
        let add = move |decode: TreeDecoder| {
            decode(&mut |tree| {
                merger.add(&tree.names, &tree.nodes, tree.values, &StackFilter::default());
                budget::within(merger.bytes(), max_bytes)
            })
            .map(|()| merger)
        };
        let Some(added) = skipped.add_unless_damaged(window, decode, add).await? else { return Ok(None) };
        merger = added;
    }
    Ok(Some(merger))
}
