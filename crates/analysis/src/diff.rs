//! Compares the merged profiles of two selections.

use flamestore_flamegraph::{Diff, FunctionTable, FunctionTableDiff, Sandwich, Tree};
use flamestore_model::Fault;
use flamestore_query::blocking;

use crate::frontend::{Analyzer, Caller};
use crate::range;
use crate::stacktraces::{MergeForm, MergeRequest};

/// Two selections to compare. The response format of each selection is ignored.
#[derive(Debug, Clone)]
pub struct DiffRequest {
    pub left: MergeRequest,
    pub right: MergeRequest,
    pub form: MergeForm,
    /// `None` means the larger limit of the two selections.
    pub max_nodes: Option<i64>,
}

/// A comparison in the requested format.
#[derive(Debug)]
pub enum DiffAnswer {
    Flamegraph(Diff),
    Functions(FunctionTableDiff),
    /// Left and right.
    Sandwich(Box<[Sandwich; 2]>),
}

impl Analyzer {
    /// Handles `Diff`. Merges both sides without truncation, and truncates only the comparison.
    pub async fn compare(&self, caller: &Caller, request: DiffRequest) -> Result<DiffAnswer, Fault> {
        let DiffRequest { left, right, form, max_nodes } = request;
        match form {
            MergeForm::Functions => {
                let ([left, right], max_rows) = self.sides(caller, &left, &right, max_nodes).await?;
                blocking(move || {
                    let (left, right) = (FunctionTable::of(&left), FunctionTable::of(&right));
                    DiffAnswer::Functions(FunctionTableDiff::of(left, right, max_rows))
                })
                .await
            }
            MergeForm::Sandwich(function) => {
                let (sides, max_nodes) = self.sides(caller, &left, &right, max_nodes).await?;
                blocking(move || {
                    let sandwich = |side| Sandwich::of(&side, &function, max_nodes);
                    DiffAnswer::Sandwich(Box::new(sides.map(sandwich)))
                })
                .await
            }
            MergeForm::Flamegraph | MergeForm::Tree | MergeForm::Dot | MergeForm::Pprof => {
                self.diff(caller, &left, &right, max_nodes).await.map(DiffAnswer::Flamegraph)
            }
        }
    }

    /// Returns a flame graph with the nodes of both sides.
    pub async fn diff(
        &self,
        caller: &Caller,
        left: &MergeRequest,
        right: &MergeRequest,
        max_nodes: Option<i64>,
    ) -> Result<Diff, Fault> {
        let ([left, right], max_nodes) = self.sides(caller, left, right, max_nodes).await?;
        blocking(move || Diff::new(&left, &right, max_nodes)).await
    }

    /// Returns both sides without truncation, and the maximum number of nodes.
    async fn sides(
        &self,
        caller: &Caller,
        left: &MergeRequest,
        right: &MergeRequest,
        max_nodes: Option<i64>,
    ) -> Result<([Tree; 2], usize), Fault> {
        let limits = self.limits(caller);
        let now = self.now_ms();
        let max_nodes = match max_nodes {
            Some(asked) => range::max_nodes(Some(asked), &limits)?,
            None => range::max_nodes(left.max_nodes, &limits)?.max(range::max_nodes(right.max_nodes, &limits)?),
        };
        let left_range = left.range(&limits, now).map_err(|f| f.at("left"))?;
        let right_range = right.range(&limits, now).map_err(|f| f.at("right"))?;
        let (left, right) = tokio::try_join!(
            self.tree(caller, &left.wanted, left_range),
            self.tree(caller, &right.wanted, right_range)
        )?;
        Ok(([left, right], max_nodes))
    }
}
