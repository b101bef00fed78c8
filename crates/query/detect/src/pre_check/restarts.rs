//! Compares the instances after a [restart](crate::deploys::replacements) with those before it, at the
//! [checkpoints](super::checkpoints). Only the latest restart is remembered.
//!
//! Each run of the pre-check reads about 20 minutes, and sees a restart only if its whole rollout lies within them. If a slower
//! rollout makes a function slower, [`shares`](super::shares) notices that later.

use flamestore_compare::Sides;
use flamestore_model::time::HOUR_MS;
use serde::{Deserialize, Serialize};

use super::checkpoints::DueCheckpoint;
use crate::contrast::CLEARLY_MORE;
use crate::deploys::MIN_AGE_MS;
use crate::deploys::replacements::{has_turnover, replacements};
use crate::fleet::Fleet;
use crate::history::{History, HistoryScope, ValueMeaning};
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
        if self.restarted_ms == 0 {
            return Ok(false);
        }
        let Some(due) = DueCheckpoint::at(until_ms - self.restarted_ms, self.passed) else { return Ok(false) };
        self.passed = due.number;
        let before = HistoryScope::all(self.restarted_ms - HOUR_MS, self.restarted_ms);
        let after = HistoryScope::all(self.restarted_ms, until_ms);
        let Some(has_slower_function) = due.compare(history, measure, min_change, Sides { before, after }).await?
        else {
            return Ok(false);
        };
        let cost = fleet.load(&fleet.whole, until_ms - MIN_AGE_MS, until_ms).per_instance();
        Ok(has_slower_function || cost >= (1.0 + CLEARLY_MORE) * self.previous_cost)
    }

    /// Remembers a new restart if the timeline has one version and exactly one replacement. Several versions are a deploy, and
    /// several replacements are short-lived pods.
    async fn note_restart<H: History>(&mut self, history: &H, fleet: &Fleet) -> Result<(), H::Error> {
        let [span] = &fleet.spans[..] else { return Ok(()) };
        if !has_turnover(history, span) {
            return Ok(());
        }
        let instances = history.instances(&[HistoryScope::all(span.from_ms, span.until_ms)]).await?.concat();
        let [latest] = replacements(fleet, &instances)[..] else { return Ok(()) };
        let restarted_ms = latest.until_ms;
        // If the timeline starts just before the rollout, it has too little of the old instances to show their cost.
        let has_baseline = latest.age_ms > fleet.profile_ms;
        // The timelines of successive runs overlap, so they show the same restart again.
        let is_new = restarted_ms >= self.restarted_ms + SIDE_MS;
        if has_baseline && is_new {
            let previous_cost = fleet.load(span, span.from_ms, restarted_ms).per_instance();
            *self = RestartCheck { restarted_ms, passed: 0, previous_cost };
        }
        Ok(())
    }
}
