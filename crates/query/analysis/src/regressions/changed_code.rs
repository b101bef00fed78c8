//! Reads the stacks of a finding on both sides, for its source line, its remedy and the owner of its code.

use std::collections::BTreeMap;

use flamestore_compare::Sides;
use flamestore_detect::{Finding, History, HistoryScope};
use flamestore_flamegraph::{LibraryTotals, Tree};
use flamestore_model::frame::OwnCode;
use flamestore_model::{Fault, TreeQuery};
use flamestore_plan::with_origins;
use flamestore_report::regressions::SourcePosition;
use flamestore_verdict::regressions::details::has_most_of_growth;
use flamestore_verdict::regressions::owner::{Owner, owner_in};

use super::history::StoredHistory;
use crate::advice::{Remedy, amounts_by_rule, remedy_of};
use crate::changed_line::read_changed_line;
use crate::confined::containing;
use crate::quantities::without_end;

impl StoredHistory<'_> {
    fn stacks_of(&self, [before, after]: [&HistoryScope; 2], function: &str) -> Result<[TreeQuery; 2], Fault> {
        let query = |scope: &HistoryScope| {
            containing(self.wanted(scope).within(self.readable(scope).map(without_end)), function)
        };
        Ok([query(before)?, query(after)?])
    }

    pub(super) async fn remedy(&self, found: &Finding) -> Result<Option<Remedy>, Fault> {
        let queries = self.stacks_of([&found.scopes.before, &found.scopes.after], &found.function)?.map(with_origins);
        let mut trees = self.session.read_all(&queries);
        // The part of the function that the code of each rule has.
        let mut parts = Sides::<BTreeMap<&str, f64>>::default();
        for of_side in [&mut parts.before, &mut parts.after] {
            let tree = trees.next_with_origins(&self.subject.service, LibraryTotals::default()).await?;
            let total = tree.total().max(1) as f64;
            of_side.extend(amounts_by_rule(&tree).into_iter().map(|(rule, amount)| (rule, amount.total / total)));
        }
        let parts_of = |rule: &str| parts.as_ref().map(|side| side.get(rule).copied());
        Ok(remedy_of(|rule| match parts_of(rule) {
            Sides { before: None, after: None } => false,
            parts => has_most_of_growth(parts.map(Option::unwrap_or_default), found.old_part()),
        }))
    }

    pub(super) async fn owner(&self, found: &Finding) -> Result<Owner, Fault> {
        let own = OwnCode { prefixes: &self.session.limits.own_code, service: &self.subject.service };
        let mut owner = Owner::default();
        let find = |tree: Tree| owner = owner_in(&tree.by_function().unwrap_or(tree), found.place(), own);
        self.trees_with_origins(std::slice::from_ref(&found.scopes.after), find).await?;
        Ok(owner)
    }

    /// Reads the stacks of a function in two scopes for the line of `place`.
    pub(super) async fn source(
        &self,
        scopes: [&HistoryScope; 2],
        function: &str,
        place: &str,
        old_part: f64,
    ) -> Result<Option<SourcePosition>, Fault> {
        read_changed_line(self.session, self.stacks_of(scopes, function)?, place, old_part).await
    }
}
