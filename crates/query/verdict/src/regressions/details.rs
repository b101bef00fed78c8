//! Decides what a finding tells beside its function: its size, its place, and a remedy.

use flamestore_compare::Sides;
use flamestore_detect::{Allocator, Evidence, Finding};
use flamestore_flamegraph::quantity::QuantitySeries;

/// A rule of advice gives the remedy if its code has more than this part of the growth. Code that has only a third is not named.
const MIN_PART_OF_REMEDY: f64 = 0.5;

/// Returns false for a finding about all functions or all requests.
pub fn has_function(found: &Finding) -> bool {
    !matches!(found.evidence, Evidence::AllFunctions | Evidence::AllRequests)
}

/// Returns whether a finding is about the code of the service or of a library, and not about work of the runtime.
pub fn has_owner(found: &Finding) -> bool {
    has_function(found) && found.work().is_none()
}

/// Returns whether to search for an endpoint or instances that have all the growth of a finding. A leak already names its instances.
pub fn may_be_confined(found: &Finding) -> bool {
    has_owner(found) && found.leak().is_none()
}

/// Returns whether a finding may affect only some instances. That is always possible for waiting, because its search does not
/// count the affected instances.
pub fn may_spare_instances(found: &Finding) -> bool {
    found.instances.affected < found.instances.total || found.waiting().is_some()
}

/// A finding about garbage collection names the function that allocates more, unless another of `all` findings already does.
pub fn names_allocator(found: &Finding, allocator: &Allocator, all: &[Finding]) -> bool {
    !all.iter().any(|other| other.function == allocator.function && other.version == found.version)
}

/// Returns the mean amount of some instances, if each is a short run. A slower job needs no more in a second, but takes longer. So
/// the size of its finding is the change of this amount.
pub fn amount_of_short_runs(instances: &[QuantitySeries]) -> Option<f64> {
    let amount: f64 = instances.iter().map(|run| run.summary.amount).sum();
    let are_short_runs = amount > 0.0 && instances.iter().all(|run| run.summary.is_short_run);
    are_short_runs.then(|| amount / instances.len() as f64)
}

/// Returns whether some code has most of the growth of a function. `parts` are its parts of the function on each side, and
/// `old_part` is [`Finding::old_part`]. If the function goes from 40 to 100, that is 0.4, and the code must add more than 30.
pub fn has_most_of_growth(parts: Sides<f64>, old_part: f64) -> bool {
    parts.after - old_part * parts.before > MIN_PART_OF_REMEDY * (1.0 - old_part)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remedy_needs_most_of_the_growth() {
        // The function goes from 40 to 100. The code of the rule had 20 of that.
        let has_most = |later: f64| has_most_of_growth(Sides { before: 0.5, after: later / 100.0 }, 0.4);
        assert!(has_most(60.0));
        assert!(!has_most(40.0));
    }
}
