//! Finds the rule of advice whose work has most of the growth of a finding.

use std::collections::BTreeMap;

use flamestore_detect::{Detected, HistoryScope};
use flamestore_flamegraph::LibraryTotals;
use flamestore_model::{Fault, FrameFilter};

use super::history::StoredHistory;
use crate::advice::{amounts_by_rule, remedy_of};
use crate::origins::with_origins;
use crate::quantities::without_end;

impl StoredHistory<'_> {
    pub(super) async fn remedy(&self, found: &Detected) -> Result<Option<String>, Fault> {
        let query = |scope: &HistoryScope| {
            let mut query = self.wanted(scope).within(self.readable(scope).map(without_end));
            let mut patterns = query.stacks.frames.patterns().clone();
            patterns.include.push(found.function.clone());
            query.stacks.frames = FrameFilter::new(patterns)?;
            Ok::<_, Fault>(with_origins(query))
        };
        let queries = [query(&found.baseline)?, query(&found.regressed)?];
        let mut trees = self.session.read_all(&queries);
        // By rule, the growth of its share of the service.
        let mut gains = BTreeMap::<&str, f64>::new();
        for signed_share in [-found.before.share, found.after.share] {
            let tree = trees.next_with_origins(&self.subject.service, LibraryTotals::default()).await?;
            for (rule, amount) in amounts_by_rule(&tree) {
                *gains.entry(rule).or_default() += signed_share * amount.total / tree.total().max(1) as f64;
            }
        }
        let growth = found.after.share - found.before.share;
        gains.retain(|_, gain| *gain > growth / 2.0);
        Ok(remedy_of(|rule| gains.contains_key(rule)))
    }
}
