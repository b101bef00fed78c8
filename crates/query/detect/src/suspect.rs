//! A cause that has passed the tests of a [contrast](crate::contrast). Its history decides whether it becomes a
//! finding.
//!
//! If a function adds 1 core to instances of 4, its `change` is 25 %, and its `part` of the new cost is 20 %.

use std::sync::Arc;

use flamestore_compare::Sides;

use crate::ShareEstimate;
use crate::cause_site::Site;
use crate::function_shares::{FunctionKey, Portion};
use crate::timeline::progress;

/// A function that is slower beyond noise.
#[derive(Debug, Clone)]
pub(crate) struct Suspect {
    pub(crate) function: Arc<str>,
    /// The stacks that grew. They can be only some of those of the function.
    pub(crate) keys: Vec<FunctionKey>,
    /// The functions of larger causes, if their growth hides its own. All its shares are then [beside](Portion) these.
    pub(crate) beside: Vec<FunctionKey>,
    /// The share of its stacks on each side.
    pub(crate) levels: Sides<f64>,
    /// The added cost at equal load, relative to the mean instance of the first side.
    pub(crate) change: f64,
    /// The added cost, relative to the second side.
    pub(crate) part: f64,
    pub(crate) site: Site,
    /// Its function and most of its stacks are the runtime's own, as those of a scheduler are.
    pub(crate) has_runtime_stacks: bool,
    /// The change that the caller of `site` has at least, by its own growth or by that of the causes below it.
    /// 0 if that caller is too large to tell.
    pub(crate) caller_change: f64,
    /// The shares of the whole function. The first includes the work that it has replaced.
    pub(crate) shares: Sides<ShareEstimate>,
    /// It exceeds the scatter of the other functions. Otherwise it is only the largest part of what a deploy has added.
    pub(crate) is_certain: bool,
    /// The part of the instances of the second side that have the change.
    pub(crate) affected: f64,
    /// The relative variance between instances that the count of the affected ones allows for.
    pub(crate) instance_variance: f64,
}

impl Suspect {
    /// Returns whether it is work that the runtime does by itself, such as garbage collection or scheduling.
    pub(crate) fn is_of_runtime(&self) -> bool {
        self.site.work.is_some() || self.has_runtime_stacks
    }

    pub(crate) fn portion(&self) -> Portion<'_> {
        Portion { keys: &self.keys, beside: &self.beside }
    }

    pub(crate) fn rise(&self) -> f64 {
        self.levels.after - self.levels.before
    }

    /// Returns the levels of a fall back to the old share.
    pub(crate) fn levels_of_fall(&self) -> Sides<f64> {
        Sides { before: self.levels.after, after: self.levels.before }
    }

    /// Returns the part of the rise that a share has: 0 at the old level, and 1 at the new one.
    pub(crate) fn progress(&self, share: f64) -> f64 {
        progress(self.levels, share)
    }

    /// Returns whether a share is clearly nearer to the new level than to the old one.
    pub(crate) fn has_risen(&self, share: f64) -> bool {
        self.progress(share) > 0.6
    }
}
