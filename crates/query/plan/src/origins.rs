//! Reads trees with the origins of their frames. See ADR 37.

use flamestore_contract::Query;
use flamestore_flamegraph::{LibraryTotals, Tree, TreeLabels};
use flamestore_model::frame::OwnCode;
use flamestore_model::{Fault, TreeQuery};
use flamestore_tasks::blocking;

use crate::session::Results;

/// The fields of a [`TreeQuery`] that add to the names.
#[derive(Debug, Clone, Copy, Default)]
pub struct TreeDetails {
    pub origins: bool,
    pub files: bool,
}

impl TreeDetails {
    pub const FILES: TreeDetails = TreeDetails { origins: false, files: true };

    pub fn of(self, query: TreeQuery) -> TreeQuery {
        TreeQuery { origins: self.origins, files: self.files && !self.origins, ..query }
    }
}

pub fn with_origins(query: TreeQuery) -> Query {
    Query::Tree(TreeQuery { origins: true, ..query })
}

/// Takes a tree with [files](TreeQuery::files).
pub async fn labelled(tree: Tree, labels: &TreeLabels) -> Result<Tree, Fault> {
    let labels = labels.clone();
    blocking(move || tree.into_labels(&labels)).await
}

impl Results<'_> {
    /// Returns the answer to a query [with origins](with_origins). `service` is empty if there are several.
    pub async fn next_with_origins(&mut self, service: &str, totals: LibraryTotals) -> Result<Tree, Fault> {
        let tree = self.next().await?.tree()?.value;
        self.decide_origins(tree, service, totals).await
    }

    /// Like [`Results::next_with_origins`], and tells namesakes apart.
    pub async fn next_labelled_with_origins(
        &mut self,
        service: &str,
        totals: LibraryTotals,
        labels: &TreeLabels,
    ) -> Result<Tree, Fault> {
        let tree = self.next().await?.tree()?.value;
        self.labelled_with_origins(tree, service, totals, labels).await
    }

    pub async fn labelled_with_origins(
        &mut self,
        tree: Tree,
        service: &str,
        totals: LibraryTotals,
        labels: &TreeLabels,
    ) -> Result<Tree, Fault> {
        let labels = labels.clone();
        let decide = self.origin_rules(service, totals);
        blocking(move || decide(tree.labelled(&labels))).await
    }

    /// Returns the answer to a query with [files](TreeQuery::files).
    pub async fn next_labelled(&mut self, labels: &TreeLabels) -> Result<Tree, Fault> {
        labelled(self.next().await?.tree()?.value, labels).await
    }

    pub async fn decide_origins(&mut self, tree: Tree, service: &str, totals: LibraryTotals) -> Result<Tree, Fault> {
        let decide = self.origin_rules(service, totals);
        blocking(move || decide(tree)).await
    }

    fn origin_rules(&self, service: &str, totals: LibraryTotals) -> impl FnOnce(Tree) -> Tree + use<> {
        let limits = self.session.limits.clone();
        let service = service.to_owned();
        move |tree| tree.with_origins_sharing(OwnCode { prefixes: &limits.own_code, service: &service }, &totals)
    }
}
