//! Compares the merged profiles of two selections.

use flamestore_contract::Query;
use flamestore_flamegraph::{Diff, FunctionTable, FunctionTableDiff, Sandwich, Tree};
use flamestore_model::Fault;
use flamestore_plan::{Session, TreeDetails};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::stacktraces::{MergeForm, MergeRequest, shown};
use crate::values::{client_merge, mean_merge};

/// Two selections to compare. The response format of each selection is ignored.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DiffRequest {
    pub left: MergeRequest,
    pub right: MergeRequest,
    pub form: MergeForm,
    /// `None` means the larger limit of the two selections.
    pub max_nodes: Option<i64>,
    /// A query-frontend of 0.7 asks for the means of gauges with this. Others use [`ValueRules`](crate::ValueRules).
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

/// Handles `Diff`. Merges both sides without truncation, and truncates only the comparison.
pub(crate) async fn answer_diff(session: &Session, request: DiffRequest) -> Result<DiffAnswer, Fault> {
    let DiffRequest { left, right, form, max_nodes, has_means } = request;
    let limits = &session.limits;
    let max_nodes = match max_nodes {
        Some(asked) => limits.max_nodes(Some(asked))?,
        None => limits.max_nodes(left.max_nodes)?.max(limits.max_nodes(right.max_nodes)?),
    };
    let left_range = left.range(limits).map_err(|f| f.at("left"))?;
    let right_range = right.range(limits).map_err(|f| f.at("right"))?;
    let labels = left.labels(&form).or_else(|| right.labels(&form));
    let details = TreeDetails { origins: false, files: labels.is_some() };
    let read = async |side: &MergeRequest, range| {
        let merged = if has_means {
            Box::pin(mean_merge(session, &side.wanted, range, details, Query::Tree)).await?
        } else {
            client_merge(session, &side.wanted, range, details, Query::Tree).await?
        };
        Ok::<_, Fault>(Side { tree: merged.stacks.tree()?.value, factor: merged.factor })
    };
    let (left, right) = futures::try_join!(read(&left, left_range), read(&right, right_range))?;
    blocking(move || {
        let sides = [left, right].map(|side| Side { tree: shown(side.tree, labels.as_ref()), ..side });
        compare(sides, &form, max_nodes)
    })
    .await
}

struct Side {
    tree: Tree,
    /// Turns the values into means or amounts.
    factor: Option<f64>,
}

impl Side {
    fn view<T>(self, of: impl Fn(Tree) -> T, scale: fn(&mut T, f64)) -> T {
        let mut view = of(self.tree);
        if let Some(factor) = self.factor {
            scale(&mut view, factor);
        }
        view
    }
}

fn compare(sides: [Side; 2], form: &MergeForm, max_nodes: usize) -> DiffAnswer {
    match form {
        MergeForm::Functions => {
            let [left, right] = sides.map(|side| side.view(|tree| FunctionTable::of(&tree), FunctionTable::scale));
            DiffAnswer::Functions(FunctionTableDiff::of(left, right, max_nodes))
        }
        MergeForm::Sandwich(function) => {
            let sandwich = |side: Side| side.view(|tree| Sandwich::of(&tree, function, max_nodes), Sandwich::scale);
            DiffAnswer::Sandwich(Box::new(sides.map(sandwich)))
        }
        MergeForm::Flamegraph | MergeForm::Tree | MergeForm::Dot | MergeForm::Pprof => {
            let [left, right] = sides.map(|side| side.view(|tree| tree, Tree::scale));
            DiffAnswer::Flamegraph(Diff::new(&left, &right, max_nodes))
        }
    }
}
