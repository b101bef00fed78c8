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
    /// Returns the answer to a query [with origins](with_origins). `service` is empty if there are several. The request is
    /// partial if a reader has left origins out.
    pub(crate) async fn next_with_origins(&mut self, service: &str, totals: LibraryTotals) -> Result<Tree, Fault> {
        let tree = self.next().await?.tree()?.value;
        let limits = self.session.limits.clone();
        let service = service.to_owned();
        let separate = move || {
            let own = OwnCode { prefixes: &limits.own_code, service: &service };
            (tree.lacks_origins(), tree.with_origins_sharing(own, &totals))
        };
        let (lacks_origins, tree) = blocking(separate).await?;
        self.session.note_truncation(lacks_origins);
        Ok(tree)
    }
}
