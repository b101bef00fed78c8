//! The profiles in a log that were deleted on request while its disk was away.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_block::{Hidden, Origin};
use flamestore_index::Root;
use flamestore_model::TenantId;

use crate::record::Logged;

/// The requests of each tenant, each with the first epoch of the log to which it does not apply.
#[derive(Clone, Default)]
pub(crate) struct Deleted(HashMap<TenantId, Arc<[(u64, Hidden)]>>);

impl Deleted {
    pub(crate) fn of(tenant: &TenantId, root: &Root, ingester: &str) -> Self {
        let origin = Origin { ingester: ingester.to_owned(), epoch: 0 };
        let requests = root.deletions().iter().filter_map(|request| {
            let (below, mut hidden) = (root.deleted_below(request, &origin), request.hidden()?);
            // The range of a removed tenant ends only to protect later profiles, and a retired disk has none.
            if below == u64::MAX && hidden.selector.matchers.is_empty() {
                hidden.range.to_nanos = i64::MAX;
            }
            Some((below, hidden))
        });
        Deleted(HashMap::from([(tenant.clone(), requests.collect())]))
    }

    pub(crate) fn extend(&mut self, other: Deleted) {
        self.0.extend(other.0.into_iter().filter(|(_, requests)| !requests.is_empty()));
    }

    /// Removes the deleted series from a record. Returns whether any series is left.
    pub(crate) fn remove_from(&self, logged: &mut Logged) -> bool {
        let Some(requests) = self.0.get(&logged.tenant) else { return true };
        let applies =
            |(below, hidden): &&(u64, Hidden)| logged.epoch < *below && hidden.range.contains(logged.time_nanos);
        let applying: Vec<_> = requests.iter().filter(applies).collect();
        applying.is_empty()
            || logged
                .retain_series(|series| !applying.iter().any(|(_, hidden)| hidden.selector.matches(&series.labels)))
    }
}
