//! Finds the services that one read of samples must answer for the whole range.
//!
//! An instance with a label of samples, such as `route`, counts as 0 in the hours without that label. Neither the summary of
//! such an hour nor a read of only that hour can know this.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_contract::{Answer, QueryResult};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Matcher, TimeRange};

use super::plan::{Plan, joined};

/// Maximum size of the names of the services. A selector must hold them.
const MAX_NAMES_BYTES: usize = 12 << 10;

#[derive(Default)]
pub(super) struct WholeServices(BTreeSet<String>);

impl WholeServices {
    /// Leaves the services to samples, as far as those remain. So it does with those that mostly need samples anyway, which
    /// saves reading them twice. Returns false if they are too many, so that all services must be left to samples.
    pub(super) fn take_from(&mut self, plan: &mut Plan) -> bool {
        let nanos = |ranges: &[TimeRange]| ranges.iter().map(|range| range.nanos()).sum::<i64>();
        let half_nanos = nanos(&plan.with_samples) / 2;
        let mostly_missed = plan.rest.iter().filter(|(_, ranges)| nanos(ranges) > half_nanos);
        self.0.extend(mostly_missed.filter_map(|(service, _)| service.clone()));
        if self.0.is_empty() || plan.with_samples.is_empty() {
            return true;
        }
        let fits = self.0.iter().map(String::len).sum::<usize>() <= MAX_NAMES_BYTES;
        let (true, Ok(named)) = (fits, Matcher::any_of(SERVICE_NAME, self.0.iter().map(String::as_str))) else {
            return false;
        };
        let pieces = plan.pieces.iter_mut().filter(|piece| plan.with_samples.contains(&piece.range));
        for piece in pieces.filter_map(Arc::get_mut) {
            piece.sections.retain(|chosen| !self.0.contains(&*chosen.section.service));
        }
        plan.pieces.retain(|piece| !piece.sections.is_empty());
        let of_all = Vec::from_iter(plan.rest.get(&None).into_iter().flatten().chain(&plan.with_samples).copied());
        for service in &self.0 {
            let own = plan.rest.entry(Some(service.clone())).or_default();
            *own = joined([&own[..], &of_all].concat());
        }
        plan.other_services = Some(named.negated());
        true
    }

    /// Adds the services in which the query has met a label of samples. Returns whether it then needs a new plan.
    pub(super) fn add_divided(&mut self, plan: &Plan, answer: &Answer<QueryResult>) -> bool {
        let known = self.0.len();
        if let (QueryResult::Quantities(sum), false) = (&answer.value, plan.with_samples.is_empty()) {
            self.0.extend(sum.divided_services().iter().cloned());
        }
        self.0.len() > known
    }
}
