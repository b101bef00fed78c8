//! Makes the flame graph of a comparison from the trees that it has read anyway.

use std::collections::HashSet;

use flamestore_contract::{Answer, Merger, Query};
use flamestore_flamegraph::{Diff, ListedOrigin, Tree, TreeLabels};
use flamestore_model::frame::OwnCode;
use flamestore_model::{Fault, Select, TimeRange, TreeQuery};
use flamestore_plan::Session;
use flamestore_report::graph::{DifferenceGraph, NameOrigin};
use flamestore_tasks::blocking;

use super::parts::Parts;

/// The sum of the slices of a side, with their stored names.
struct SideTree {
    tree: Tree,
    /// Empty if there are several.
    service: String,
}

pub(super) async fn graph_of_sides(
    session: &Session,
    [left, right]: [Merger; 2],
    sides: &[Parts; 2],
    labels: Option<TreeLabels>,
    max_nodes: usize,
) -> Result<DifferenceGraph, Fault> {
    let tree_of = |slices: Merger, side: &Parts| {
        let kind = Query::Tree(TreeQuery::whole(Select::everything(TimeRange::EMPTY)));
        let merged = slices.answer(&kind, Answer::whole(()));
        session.note_truncation(merged.is_partial());
        Ok::<_, Fault>(SideTree { tree: merged.tree()?.value, service: side.facts.labels.service.clone() })
    };
    let trees = [tree_of(left, &sides[0])?, tree_of(right, &sides[1])?];
    let limits = session.limits.clone();
    blocking(move || graph_of(trees, labels.as_ref(), &limits.own_code, max_nodes)).await
}

fn graph_of(
    sides: [SideTree; 2],
    labels: Option<&TreeLabels>,
    own_code: &[String],
    max_nodes: usize,
) -> DifferenceGraph {
    let has_all_origins = sides.iter().all(|side| !side.tree.lacks_origins());
    let [(left, of_left), (right, of_right)] = sides.map(|SideTree { tree, service }| {
        let tree = match labels {
            Some(labels) => tree.labelled(labels),
            None => tree,
        };
        let (tree, origins) = tree.with_listed_origins(OwnCode { prefixes: own_code, service: &service });
        (tree.into_shown(), origins)
    });
    let Diff { names, levels, .. } = Diff::new(&left, &right, max_nodes);
    let shown: HashSet<&String> = names.iter().collect();
    let origins = of_right.into_iter().chain(of_left).filter(|origin| shown.contains(&origin.name)).map(name_origin);
    let origins = has_all_origins.then(|| origins.collect());
    DifferenceGraph { names, levels, origins }
}

fn name_origin(ListedOrigin { name, kind, library, file, is_kind_inferred, total }: ListedOrigin) -> NameOrigin {
    NameOrigin { name, kind: Some(kind), library, file, is_kind_inferred, total }
}
