//! Checks the borders between summaries and samples in the history of a function.
//!
//! A summary usually has the functions of a whole profile, while samples divide it by time. So the part of a profile that
//! reaches across such a border would count twice, or not at all.

use std::collections::HashMap;
use std::future::ready;

use flamestore_contract::{QuantityQuery, QuantitySteps, Query};
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantitySeries, QuantitySum};
use flamestore_model::time::HOUR_NANOS;
use flamestore_model::{Fault, StackFilter, TimeRange};
use flamestore_tasks::blocking;
use futures::{FutureExt, StreamExt, TryStreamExt};

use super::narrowed;
use super::plan::Plan;
use crate::limits::TenantLimits;
use crate::session::{MAX_MERGES, Session, finished};

/// The work that may cross a border, as a part of an average point. Steady work has at most half of that.
const MAX_CROSSING_SHARE: f64 = 0.02;

impl Session {
    /// `stored` is the part of the answer that the summaries have.
    pub(super) async fn has_much_work_at_borders(
        &self,
        tenant: &TenantLimits,
        borders: &[Query],
        stored: &QuantitySum,
    ) -> Result<bool, Fault> {
        if borders.is_empty() {
            return Ok(false);
        }
        let stored = stored.clone();
        let stored = blocking(move || stored.finish()).await?;
        let has_much = async |query: &Query| {
            let crossing = self.read_rest(tenant, query).await?;
            self.note(tenant, &crossing)?;
            Ok::<_, Fault>(is_much_in_any_series(&finished(crossing).await?, &stored))
        };
        // The work of all functions needs no samples, and for a large function even that is little.
        let check = async |border: &Query| Ok(has_much(&of_all_stacks(border)).await? && has_much(border).await?);
        let checks = Vec::from_iter(borders.iter().map(|border| check(border).boxed()));
        futures::stream::iter(checks).buffered(MAX_MERGES).try_any(ready).await
    }
}

fn of_all_stacks(border: &Query) -> Query {
    let mut query = border.clone();
    if let Query::Quantities(query) = &mut query {
        query.points.stacks = StackFilter::default();
    }
    query
}

fn is_much_in_any_series(crossing: &Quantities, stored: &Quantities) -> bool {
    let listed: HashMap<_, _> = stored.groups.iter().map(|group| (&group.labels, group)).collect();
    is_much(&crossing.total, Some(&stored.total))
        || crossing
            .groups
            .iter()
            .any(|group| is_much(group, listed.get(&group.labels).copied().or(stored.rest.as_ref())))
}

fn is_much(crossing: &QuantitySeries, stored: Option<&QuantitySeries>) -> bool {
    let average = stored.map_or(0.0, |series| series.summary.amount.abs() / series.points.len().max(1) as f64);
    crossing.summary.amount.abs() > MAX_CROSSING_SHARE * average
}

/// Asks for each border how much work the profiles that start before it do after it.
pub(super) fn crossing_queries(query: &QuantityQuery, plan: &Plan) -> Vec<Query> {
    let asked = query.steps.window;
    let options = QuantityOptions { group_by: query.steps.options.group_by.clone(), ..QuantityOptions::default() };
    let mut queries = Vec::new();
    for (service, rest) in plan.rest() {
        for border_nanos in [rest.from_nanos, rest.to_nanos.saturating_add(1)] {
            if border_nanos == asked.from_nanos || !asked.contains(border_nanos) {
                continue;
            }
            let window = TimeRange { from_nanos: border_nanos, to_nanos: border_nanos.saturating_add(HOUR_NANOS - 1) };
            let steps = QuantitySteps { range: window, window, options: options.clone(), has_weights: false };
            let mut crossing = QuantityQuery::new(query.points.clone(), steps);
            crossing.points.select.range.to_nanos = border_nanos - 1;
            narrowed(&mut crossing.points.select, service);
            queries.push(Query::Quantities(crossing));
        }
    }
    queries
}
