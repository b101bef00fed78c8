//! Reads the stacks of a finding on both sides, for the source line and the rule of advice that have most of its change.

use std::collections::BTreeMap;

use flamestore_detect::{Finding, HistoryScope};
use flamestore_flamegraph::LibraryTotals;
use flamestore_model::{Fault, TreeQuery};
use flamestore_report::regressions::SourcePosition;

use super::history::StoredHistory;
use crate::advice::{Remedy, amounts_by_rule, remedy_of};
use crate::confined::containing;
use crate::origins::with_origins;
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
        let old_part = found.old_part();
        // By rule, its growth as a part of the function's later amount.
        let mut gains = BTreeMap::<&str, f64>::new();
        for weight in [-old_part, 1.0] {
            let tree = trees.next_with_origins(&self.subject.service, LibraryTotals::default()).await?;
            for (rule, amount) in amounts_by_rule(&tree) {
                *gains.entry(rule).or_default() += weight * amount.total / tree.total().max(1) as f64;
            }
        }
        Ok(remedy_of(|rule| gains.get(rule).is_some_and(|gain| *gain > (1.0 - old_part) / 2.0)))
    }

    /// Reads the stacks of a function in two scopes for the line of `place`.
    pub(super) async fn source(
        &self,
        scopes: [&HistoryScope; 2],
        function: &str,
        place: &str,
        old_part: f64,
    ) -> Result<Option<SourcePosition>, Fault> {
        self.session.changed_line(self.stacks_of(scopes, function)?, place, old_part).await
    }
}
