//! Attributes changes of the same direction in several callees of one function to that function.
//!
//! ```text
//!                             before  after
//!   main;checkout;old          2,000  2,000     Two rounds have found `encode` and `log`. One change of `checkout` is the
//!   main;checkout;encode           0    500     simpler explanation. The callees become its alternatives.
//!   main;checkout;log              0    500
//! ```
//!
//! All library code below an own function counts as its callees.

use std::collections::BTreeMap;

use super::Review;
use crate::comparison::MIN_CAUSE;
use crate::ids::{AttributionId, FunctionId};
use crate::locator::MOST_OF_CHANGE;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    caller: FunctionId,
    has_grown: bool,
}

impl Review<'_> {
    pub(super) fn attribute_to_common_callers(&mut self, ids: &[AttributionId]) {
        let mut groups = BTreeMap::<Group, Vec<AttributionId>>::new();
        for &id in ids {
            let group = Group { caller: self.caller_for_grouping(id, ids), has_grown: self.change_of(id) > 0.0 };
            groups.entry(group).or_default().push(id);
        }
        for (Group { caller, .. }, members) in groups {
            if self.is_spread(&members) && self.input.is_specific(caller) && !self.would_hide_a_cause(caller, &members)
            {
                for id in members {
                    let attribution = &mut self.search.attributions[id];
                    attribution.alternatives.insert(0, attribution.function);
                    attribution.function = caller;
                }
            }
        }
    }

    /// Returns the own caller of an attribution if that is specific, or else its direct caller. The root stands for none.
    fn caller_for_grouping(&self, id: AttributionId, all: &[AttributionId]) -> FunctionId {
        let locator = &self.input.locator;
        let own_caller = self.own_caller_of(id).filter(|caller| self.input.is_specific(*caller));
        let caller = own_caller.unwrap_or_else(|| self.direct_caller_of(id, all));
        // The own functions that wait are the answer, also if one function of a framework calls them all.
        let waits_below_framework =
            self.input.noise.is_waiting() && locator.is_own(self.attribution(id).function) && !locator.is_own(caller);
        if waits_below_framework { FunctionId::ROOT } else { caller }
    }

    /// A call and a self value are work within their function, so they are grouped with its callees.
    fn direct_caller_of(&self, id: AttributionId, all: &[AttributionId]) -> FunctionId {
        let attribution = self.attribution(id);
        if self.input.key(attribution.best.key).is_total() && !self.is_remaining_self_value(id, all) {
            attribution.caller.unwrap_or(FunctionId::ROOT)
        } else {
            attribution.function
        }
    }

    /// Returns whether the total of a function was only its self value, because an earlier round had removed a callee.
    fn is_remaining_self_value(&self, id: AttributionId, all: &[AttributionId]) -> bool {
        let function = self.attribution(id).function;
        let Some(largest) = self.attribution(id).self_changes.first() else { return false };
        largest.function == function
            && largest.change / self.change_of(id) > MOST_OF_CHANGE
            && all.iter().any(|other| *other < id && self.attribution(*other).caller == Some(function))
    }

    /// Returns whether no member of a group has most of its change.
    fn is_spread(&self, members: &[AttributionId]) -> bool {
        let mut sizes = members.iter().map(|id| self.change_of(*id).abs());
        let sum: f64 = sizes.clone().sum();
        sizes.all(|size| size <= MOST_OF_CHANGE * sum)
    }

    /// Returns whether a caller only passes work on, and so says less than its callees. That needs:
    ///
    /// - a member that is large enough to be a cause alone;
    /// - a member that does work, and is no old handler of the application, whose growth may be load.
    fn would_hide_a_cause(&self, caller: FunctionId, members: &[AttributionId]) -> bool {
        let pass_through = &self.input.pass_through;
        let is_old_handler = |callee| pass_through.is_application(callee) && self.input.totals[callee].before > 0.0;
        let mut callees = members.iter().map(|id| self.attribution(*id).function);
        pass_through.always_passes_on(caller)
            && members.iter().any(|id| self.change_of(*id).abs() >= MIN_CAUSE * self.input.baseline())
            && callees.any(|callee| pass_through.may_do_work(callee) && !is_old_handler(callee))
    }
}
