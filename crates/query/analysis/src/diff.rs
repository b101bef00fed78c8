//! Compares the merged profiles of two selections.

use flamestore_flamegraph::{Diff, FunctionTable, FunctionTableDiff, Sandwich};
use flamestore_model::Fault;
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::origins::TreeDetails;
use crate::quantities::WeightedTree;
use crate::session::Session;
use crate::stacktraces::{MergeForm, MergeRequest, shown};

/// Two selections to compare. The response format of each selection is ignored.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DiffRequest {
    pub left: MergeRequest,
    pub right: MergeRequest,
    pub form: MergeForm,
    /// `None` means the larger limit of the two selections.
    pub max_nodes: Option<i64>,
    /// Compares the means of gauges instead of sums.
    pub has_means: bool,
}

/// A comparison in the requested format.
#[derive(Debug, Serialize, Deserialize)]
pub enum DiffAnswer {
    Flamegraph(Diff),
    Functions(FunctionTableDiff),
    /// Left and right.
    Sandwich(Box<[Sandwich; 2]>),
}

impl Session {
    /// Handles `Diff`. Merges both sides without truncation, and truncates only the comparison.
    pub(crate) async fn diff(&self, request: DiffRequest) -> Result<DiffAnswer, Fault> {
        let DiffRequest { left, right, form, max_nodes, has_means } = request;
        let limits = &self.limits;
        let max_nodes = match max_nodes {
            Some(asked) => limits.max_nodes(Some(asked))?,
            None => limits.max_nodes(left.max_nodes)?.max(limits.max_nodes(right.max_nodes)?),
        };
        let left_range = left.range(limits).map_err(|f| f.at("left"))?;
        let right_range = right.range(limits).map_err(|f| f.at("right"))?;
        let labels = left.labels(&form).or_else(|| right.labels(&form));
        let details = TreeDetails { origins: false, files: labels.is_some() };
        let tree = async |side: &MergeRequest, range| {
            if !has_means {
                return self.tree(details.of(side.wanted.within(range))).await;
            }
            let WeightedTree { mut tree, quantity } =
                Box::pin(self.weighted_merge(&side.wanted, range, details, None)).await?;
            tree.scale(quantity.scale);
            Ok(tree)
        };
        let (left, right) = futures::try_join!(tree(&left, left_range), tree(&right, right_range))?;
        let [left, right] = blocking(move || [left, right].map(|tree| shown(tree, labels.as_ref()))).await?;
        blocking(move || match form {
            MergeForm::Functions => {
                let (left, right) = (FunctionTable::of(&left), FunctionTable::of(&right));
                DiffAnswer::Functions(FunctionTableDiff::of(left, right, max_nodes))
            }
            MergeForm::Sandwich(function) => {
                DiffAnswer::Sandwich(Box::new([left, right].map(|side| Sandwich::of(&side, &function, max_nodes))))
            }
            MergeForm::Flamegraph | MergeForm::Tree | MergeForm::Dot | MergeForm::Pprof => {
                DiffAnswer::Flamegraph(Diff::new(&left, &right, max_nodes))
            }
        })
        .await
    }
}
