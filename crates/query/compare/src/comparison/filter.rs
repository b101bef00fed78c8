//! Decides which causes of the search are reported.
//!
//! The search finds every significant change of a share. A cause is not reported if:
//!
//! - it is too small to matter;
//! - it is time that the profiler has missed, or work that the other side has in its start-up;
//! - its cost has stayed, and only the other stacks have changed;
//! - it is more compilation in a process that is still warming up.

use flamestore_model::frame::RuntimeWork;
use flamestore_model::frame::synthetic::{NOT_SAMPLED, START_UP};

use super::Comparison;
use super::ranking::ALIKE;
use crate::causes::{Cause, Causes};
use crate::ids::FunctionId;
use crate::noise::{LARGE_CHANGE, Noise};
use crate::setting::Setting;

/// A cause changes the cost of an instance by at least this part. Enough samples make even a function that adds 0.1 %
/// significant, and such rows would bury the real cause. The floor is dropped if the smaller changes add up to
/// `LARGE_CHANGE`, as when 20 handlers each add 0.6 %. Waiting and levels have no such floor, because idle threads or
/// constant memory can be nearly all of them.
pub const MIN_CAUSE: f64 = 0.007;
/// At least this part of the change of a cause must show in its measured cost. If the load doubles and a timer goes from 1,000
/// to 990 samples, its share has halved, but it is no saving. At 300 samples, it is.
const MIN_MEASURED: f64 = 0.25;
/// The frames `[not sampled]` and `[start-up]` of a recording grow on a busy machine, which is no regression. In a service,
/// they are causes only if they add this part of the baseline. 15 % are missed time, but 200 % are work, such as that of many short
/// processes.
const MAX_MISSED: f64 = 0.5;

/// Returns whether the growth of a frame by a part of the baseline is only time that a profiler has missed, as on a busy machine.
pub fn may_be_missed(function: &str, change: f64) -> bool {
    [NOT_SAMPLED, START_UP].contains(&function) && change < MAX_MISSED
}

/// These two tests do not depend on the load, and help to find it.
impl Comparison {
    /// Returns whether the cost of a cause has changed like its share.
    pub(super) fn shows_in_cost(&self, cause: &Cause, causes: &Causes) -> bool {
        cause.values.change(self.expected_scale()) / cause.values.change(causes.scale) >= MIN_MEASURED
    }

    /// A profiler can attach at any moment of a short run, and the total of a run shows its growth anyway. So no size of
    /// these frames makes them a cause there.
    pub(super) fn is_missed_time(&self, cause: &Cause, causes: &Causes) -> bool {
        let change = if self.is_of_runs { 0.0 } else { cause.values.change(causes.scale) / self.baseline() };
        may_be_missed(&self.names[cause.function], change)
    }
}

pub(super) struct CauseFilter<'a> {
    comparison: &'a Comparison,
    causes: &'a Causes,
    /// The smallest change of a reported cause.
    pub(super) floor: f64,
    /// The functions whose change may have moved from or to the start-up.
    moved_with_start_up: Vec<FunctionId>,
    pub(super) is_warming_up: bool,
}

impl<'a> CauseFilter<'a> {
    /// The comparison must have its load.
    pub(super) fn new(comparison: &'a Comparison, causes: &'a Causes, noise: &Noise, setting: &Setting) -> Self {
        let has_no_floor = noise.compares_amounts || do_small_causes_add_up(comparison, causes);
        let mut filter = CauseFilter {
            comparison,
            causes,
            floor: if has_no_floor { 0.0 } else { MIN_CAUSE },
            moved_with_start_up: moved_with_start_up(comparison, causes),
            is_warming_up: false,
        };
        filter.is_warming_up = setting.may_warm_up
            && causes.found.values().any(|cause| filter.is_real(cause) && filter.compiles_more(cause));
        filter
    }

    pub(super) fn is_reported(&self, cause: &Cause) -> bool {
        let is_warm_up = self.is_warming_up && self.compiles_more(cause);
        !is_warm_up && self.is_real(cause)
    }

    pub(super) fn is_too_small(&self, cause: &Cause) -> bool {
        cause.moved.is_none() && self.comparison.change_of(cause.values).abs() < self.floor
    }

    pub(super) fn has_unsampled_growth(&self) -> bool {
        self.causes.found.values().any(|cause| self.is_unsampled(cause) && self.has_grown(cause))
    }

    fn is_real(&self, cause: &Cause) -> bool {
        if self.is_too_small(cause) || self.is_unsampled(cause) {
            return false;
        }
        cause.moved.is_some() || self.comparison.shows_in_cost(cause, self.causes) || self.is_hidden_by_load(cause)
    }

    /// Returns whether a cause that has about kept its cost has grown nevertheless. Only less load can hide that, and runs have none.
    fn is_hidden_by_load(&self, cause: &Cause) -> bool {
        let rest_shows_load = self.comparison.scale == self.causes.scale;
        !self.comparison.is_of_runs && rest_shows_load && cause.values.change(self.causes.scale) > 0.0
    }

    fn is_unsampled(&self, cause: &Cause) -> bool {
        self.comparison.is_missed_time(cause, self.causes) || self.moved_with_start_up.contains(&cause.function)
    }

    fn compiles_more(&self, cause: &Cause) -> bool {
        cause.site.work == Some(RuntimeWork::Compilation) && self.has_grown(cause)
    }

    fn has_grown(&self, cause: &Cause) -> bool {
        self.comparison.change_of(cause.values) > 0.0
    }
}

fn do_small_causes_add_up(comparison: &Comparison, causes: &Causes) -> bool {
    let changes =
        causes.found.values().filter(|cause| cause.moved.is_none()).map(|cause| comparison.change_of(cause.values));
    changes.filter(|change| change.abs() < MIN_CAUSE).sum::<f64>().abs() >= LARGE_CHANGE
}

/// The time at which a profiler attaches decides whether it sees the first work, such as imports, or has it as the start-up.
/// Returns the smallest causes that together fit into the opposite change of the start-up.
fn moved_with_start_up(comparison: &Comparison, causes: &Causes) -> Vec<FunctionId> {
    let names = &comparison.names;
    let Some(start_up) = names.ids().find(|function| *names[*function] == *START_UP) else { return Vec::new() };
    let available = -comparison.total(start_up).change(causes.scale);
    let part = |cause: &Cause| cause.values.change(causes.scale) / available;
    let mut opposite: Vec<&Cause> = causes.found.values().filter(|cause| part(cause) > 0.0).collect();
    opposite.sort_by(|a, b| part(a).total_cmp(&part(b)));
    let mut used = 0.0;
    let fitting = opposite.into_iter().take_while(|cause| {
        used += part(cause);
        used <= 1.0 + ALIKE
    });
    fitting.map(|cause| cause.function).collect()
}
