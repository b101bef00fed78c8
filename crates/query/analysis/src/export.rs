//! Merges the stacks of a file, with the values that a page or a table shows for the same selection.

use flamestore_flamegraph::quantity::QuantityKind;
use flamestore_flamegraph::{PprofMeta, ProfileMerge, Tree};
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{Fault, TimeRange};
use flamestore_plan::{Session, TreeDetails};
use flamestore_tasks::blocking;

use crate::quantities::{TreeQuantity, WeightedTree, weighted_merge, weighted_profile};
use crate::stacktraces::{MergeRequest, pprof_meta, whole_profile, whole_tree};
use crate::types::resolve_words;

/// A request for all stacks of a selection. They are truncated only if it has a limit.
#[derive(Debug, Clone)]
pub struct ExportRequest {
    pub merge: MergeRequest,
    /// Weights each profile by the time that it stands for. The values of a rate then add up to its amount, and those of a gauge
    /// to its mean.
    pub is_weighted: bool,
}

/// Returns a merged profile and the metadata of its pprof. A weighted rate has the time with data as its duration, so
/// readers of the file get the same mean.
pub async fn exported_profile(session: &Session, request: ExportRequest) -> Result<(ProfileMerge, PprofMeta), Fault> {
    let ExportRequest { mut merge, is_weighted } = request;
    let range = resolve_export(session, &mut merge).await?;
    if !is_weighted {
        return whole_profile(session, &merge).await;
    }
    let max_nodes = nodes_of_export(session, &merge)?;
    let (mut profile, quantity) = Box::pin(weighted_profile(session, &merge.wanted, range)).await?;
    let mut meta = pprof_meta(&merge, range);
    if quantity.kind == QuantityKind::Rate {
        meta.end_nanos = quantity.summary.last_ms.saturating_mul(MILLISECOND_NANOS);
        meta.duration_nanos = (quantity.summary.covered_seconds * 1e9).round() as i64;
    }
    blocking(move || {
        profile.truncate(max_nodes);
        profile.scale(factor(&quantity, profile.total()));
        (profile, meta)
    })
    .await
}

/// Like [`exported_profile`], by the names of functions.
pub async fn exported_tree(session: &Session, request: ExportRequest) -> Result<Tree, Fault> {
    let ExportRequest { mut merge, is_weighted } = request;
    let range = resolve_export(session, &mut merge).await?;
    if !is_weighted {
        return whole_tree(session, &merge).await;
    }
    let max_nodes = nodes_of_export(session, &merge)?;
    let WeightedTree { mut tree, quantity } =
        Box::pin(weighted_merge(session, &merge.wanted, range, TreeDetails::default(), None)).await?;
    blocking(move || {
        tree.truncate(max_nodes);
        tree.scale(factor(&quantity, tree.total()));
        tree
    })
    .await
}

/// Replaces a short type, and returns the range to read.
async fn resolve_export(session: &Session, merge: &mut MergeRequest) -> Result<Option<TimeRange>, Fault> {
    let range = merge.range(&session.limits)?;
    Box::pin(resolve_words(session, vec![(&mut merge.wanted, range)])).await?;
    Ok(range)
}

/// Returns 0 for no limit.
fn nodes_of_export(session: &Session, merge: &MergeRequest) -> Result<usize, Fault> {
    if session.limits.limits_files {
        return session.limits.max_nodes(merge.max_nodes);
    }
    Ok(merge.max_nodes.and_then(|nodes| usize::try_from(nodes).ok()).unwrap_or(0))
}

/// Returns the factor from the values of a weighted merge to those of its file.
fn factor(quantity: &TreeQuantity, total: i64) -> f64 {
    let shown = match quantity.kind {
        QuantityKind::Rate => quantity.summary.amount,
        QuantityKind::Level => quantity.summary.mean,
    };
    shown / total.max(1) as f64
}
