//! Lists the deploys whose requests may all cost more.
//!
//! If the instances of a new version cost 30 % more in all functions, they are slower or have more requests. Profiles
//! cannot tell which. So these deploys are only candidates, which the caller confirms and sizes with counts of
//! requests.

use flamestore_compare::Sides;
use flamestore_report::INTERVAL_SCORE;
use flamestore_report::regressions::{ALL_FUNCTIONS, InstanceCount, MeasuredChange};

use crate::amounts::LASTING_MS;
use crate::deploys::Deploy;
use crate::finding::{Evidence, Finding};
use crate::fleet::Fleet;
use crate::statistics::CLEAR_SCORE;
use crate::{MIN_CHANGE_OF_ALL, ShareEstimate};

/// Maximum number of deploys that are listed. The latest ones are.
const MAX_LISTED: usize = 8;
/// The least growth of the cost of an instance. Requests that cost 20 % more add this much if there are 12 % fewer of
/// them.
const MIN_GROWTH: f64 = 0.05;

/// A candidate has no size yet. Its `cost` is the whole cost of its version, and its `measured` change has only the work
/// that it took over from the old instances. The caller keeps that as the part of other functions, and adds the growth
/// of the requests' cost. `at_equal_load` is the [spread growth](Deploy::spread_change), if the deploy has one.
pub(crate) fn deploys(fleet: &Fleet, deploys: &[Deploy]) -> Vec<Finding> {
    let candidates = deploys.iter().rev().enumerate().filter_map(|(age, deploy)| candidate(fleet, deploy, age == 0));
    candidates.take(MAX_LISTED).collect()
}

/// The latest deploy needs no visible growth, because the warm-up of a young baseline can hide it.
fn candidate(fleet: &Fleet, deploy: &Deploy, is_latest: bool) -> Option<Finding> {
    let Sides { before: old, after: new } = deploy.spans(fleet);
    let contrast = &deploy.contrast;
    let load = contrast.windows.after.load;
    let taken_over = deploy.taken_over;
    let change = contrast.cost_ratio() / (1.0 + taken_over) - 1.0;
    let sampling_error = (1.0 / contrast.shares.before.samples + 1.0 / contrast.shares.after.samples).sqrt();
    let possible_change = if is_latest { change.max(MIN_CHANGE_OF_ALL) } else { change };
    let has_grown = possible_change.is_finite()
        && possible_change >= MIN_GROWTH
        && possible_change.ln_1p() >= CLEAR_SCORE * sampling_error;
    let is_new = deploy.is_restart() || (new.name().is_some() && !fleet.is_rollback(new, old));
    if !has_grown || !is_new || contrast.is_warming_up || load.covered_ms < LASTING_MS as f64 {
        return None;
    }
    let all = fleet.load_of_all(&contrast.windows.after.scope);
    let count = |instances: f64| (instances.round() as u32).max(1);
    let found = Finding {
        function: ALL_FUNCTIONS.to_owned(),
        since_ms: new.from_ms,
        ended_ms: fleet.as_end(new.until_ms),
        shares: Sides {
            before: ShareEstimate { share: 1.0, error: INTERVAL_SCORE * sampling_error },
            after: ShareEstimate { share: 1.0, error: 0.0 },
        },
        measured: Some(MeasuredChange {
            at_equal_load: deploy.spread_change,
            ..MeasuredChange::new(taken_over, 0.0, 0.0, taken_over)
        }),
        cost: load.mean(),
        instances: InstanceCount { affected: count(load.instances()), total: count(all.instances()) },
        scopes: contrast.scopes(),
        evidence: Evidence::AllRequests,
        ..Finding::default()
    };
    Some(deploy.attribute(fleet, found))
}
