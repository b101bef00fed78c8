//! Reads trees with the origins of their frames. See ADR 37.

use flamestore_contract::Query;
use flamestore_flamegraph::{LibraryTotals, Tree};
use flamestore_model::frame::OwnCode;
use flamestore_model::{Fault, TreeQuery};
use flamestore_tasks::blocking;

use crate::session::Results;

pub(crate) fn with_origins(query: TreeQuery) -> Query {
    Query::Tree(TreeQuery { origins: true, ..query })
}

impl Results<'_> {
    /// Returns the answer to a query [with origins](with_origins). `service` is empty if there are several.
    pub(crate) async fn next_with_origins(&mut self, service: &str, totals: LibraryTotals) -> Result<Tree, Fault> {
        let tree = self.next().await?.tree()?.value;
        let limits = self.session.limits.clone();
        let service = service.to_owned();
        blocking(move || tree.with_origins_sharing(OwnCode { prefixes: &limits.own_code, service: &service }, &totals))
            .await
    }
}
