//! Remembers how the quantities of a request were divided among profilers.
//!
//! The stacks that belong to these quantities are read afterwards, in pieces. They must have the same profiles, and need no probe.

use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};

use flamestore_contract::Query;
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::{Select, TenantId};

use super::{Division, selection, summed_range};

/// The oldest decision gives way.
const MAX_DECISIONS: usize = 64;

#[derive(Default)]
pub(crate) struct Decisions(Mutex<VecDeque<Decision>>);

struct Decision {
    tenant: TenantId,
    /// Its range includes the profiles that reach into the window of the quantities.
    select: Select,
    division: Division,
}

impl Decisions {
    /// Ignores other queries than those for quantities.
    pub(super) fn insert(&self, tenant: &TenantId, query: &Query, division: Division) {
        if !matches!(query, Query::Quantities(_)) {
            return;
        }
        let Some(mut select) = selection(query) else { return };
        select.range = select.range.widened(USUAL_DURATION_MS);
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() == MAX_DECISIONS {
            all.pop_front();
        }
        all.push_back(Decision { tenant: tenant.clone(), select, division });
    }

    /// Quantities always decide for themselves: their selector may name the profiler that a wider one has left out.
    pub(super) fn for_query(&self, tenant: &TenantId, query: &Query) -> Option<Division> {
        if matches!(query, Query::Quantities(_)) {
            return None;
        }
        summed_range(query)?;
        self.for_select(tenant, query.select()?)
    }

    /// Returns the decision for the narrowest selection that includes this one, and of several the newest.
    pub(super) fn for_select(&self, tenant: &TenantId, select: &Select) -> Option<Division> {
        let all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let including = all.iter().filter(|known| known.tenant == *tenant && includes(&known.select, select));
        including.max_by_key(|known| known.select.selector.matchers.len()).map(|known| known.division.clone())
    }
}

pub(super) fn includes(wider: &Select, select: &Select) -> bool {
    wider.range.covers(select.range)
        && wider.profile_type == select.profile_type
        && wider.span_ids == select.span_ids
        && wider.trace_ids == select.trace_ids
        && wider.selector.matchers.iter().all(|matcher| select.selector.matchers.contains(matcher))
}
