//! Compares the instances after a [restart](crate::deploys::replacements) with those before it, at the ages at which a
//! new version is compared.
//!
//! The timeline of a call has about 20 minutes. A slower rollout is not seen here, and is left to the usual shares.

use flamestore_model::time::HOUR_MS;
use serde::{Deserialize, Serialize};

use super::versions::{CHECKPOINTS, may_have_slower_function};
use crate::canary;
use crate::deploys::MIN_AGE_MS;
use crate::deploys::replacements::{has_turnover, replacements};
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning};
use crate::reader::shares_of_all;
use crate::window::SIDE_MS;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct RestartCheck {
    /// The end of the latest restart, or 0.
    restarted_ms: i64,
    /// The number of checkpoints that it has passed.
    passed: usize,
    /// The cost of an instance before it.
    previous_cost: f64,
}

impl RestartCheck {
    /// Returns whether a function has a clearly larger share since a restart, or an instance a larger cost.
    pub(super) async fn advance<H: History>(
        &mut self,
        history: &H,
        measure: ValueMeaning,
        min_change: f64,
        fleet: &Fleet,
        until_ms: i64,
    ) -> Result<bool, H::Error> {
        self.note_restart(history, fleet).await?;
        let reached = CHECKPOINTS.iter().filter(|it| self.restarted_ms + it.age_ms <= until_ms).count();
        if self.restarted_ms == 0 || reached <= self.passed {
            return Ok(false);
        }
        self.passed = reached;
        let before = HistoryScope::all(self.restarted_ms - HOUR_MS, self.restarted_ms);
        let after = HistoryScope::all(self.restarted_ms, until_ms);
        let [before, after] = &shares_of_all(history, measure, &[before, after]).await?[..] else { return Ok(false) };
        let cost = fleet.load(&fleet.whole, until_ms - MIN_AGE_MS, until_ms).per_instance();
        Ok(cost >= (1.0 + canary::MIN_CHANGE) * self.previous_cost
            || may_have_slower_function(before, after, CHECKPOINTS[reached - 1].min_change.max(min_change)))
    }

    /// A timeline with several replacements has short-lived pods.
    async fn note_restart<H: History>(&mut self, history: &H, fleet: &Fleet) -> Result<(), H::Error> {
        let [span] = &fleet.spans[..] else { return Ok(()) };
        if !has_turnover(history, span) {
            return Ok(());
        }
        let instances = history.instances(&[HistoryScope::all(span.from_ms, span.until_ms)]).await?.concat();
        let [latest] = replacements(fleet, &instances)[..] else { return Ok(()) };
        let restarted_ms = latest.until_ms;
        // The timeline cuts the lives of all old instances, whose first profiles are then only moments apart.
        if latest.age_ms > fleet.profile_ms && restarted_ms >= self.restarted_ms + SIDE_MS {
            let previous_cost = fleet.load(span, span.from_ms, restarted_ms).per_instance();
            *self = RestartCheck { restarted_ms, passed: 0, previous_cost };
        }
        Ok(())
    }
}
