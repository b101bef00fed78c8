//! Checks the borders between summaries and samples in the history of a function.
//!
//! A summary usually has the functions of a whole profile, while samples divide it by time. So the part of a profile that
//! reaches across such a border would count twice, or not at all.

use flamestore_contract::{QuantityQuery, QuantitySteps, Query, produce, whole};
use flamestore_flamegraph::quantity::{QuantityOptions, QuantitySum};
use flamestore_model::{Fault, TimeRange};
use flamestore_tasks::blocking;

use super::narrowed;
use super::plan::{HOUR_NANOS, Plan};
use crate::limits::TenantLimits;
use crate::quantities::finished;
use crate::session::Session;

/// The work that may cross a border, as a part of an average point. Steady work has at most half of that.
const MAX_CROSSING_SHARE: f64 = 0.02;

impl Session {
    /// `stored` is the part of the answer that the summaries of the plan have.
    pub(super) async fn has_much_work_at_borders(
        &self,
        tenant: &TenantLimits,
        query: &QuantityQuery,
        plan: &Plan,
        stored: QuantitySum,
    ) -> Result<bool, Fault> {
        let stored = blocking(move || stored.finish()).await?.total;
        let max_amount = MAX_CROSSING_SHARE * stored.summary.amount.abs() / stored.points.len().max(1) as f64;
        let queries = &crossing_queries(query, plan);
        let mut parts = produce(|out| async move { self.read_samples(tenant, queries, &out).await });
        for query in queries {
            let crossing = finished(whole(query, &mut parts, self.max_bytes).await?).await?;
            if crossing.total.summary.amount.abs() > max_amount {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Asks for each border how much work the profiles that start before it do after it.
fn crossing_queries(query: &QuantityQuery, plan: &Plan) -> Vec<Query> {
    let asked = query.steps.window;
    let mut queries = Vec::new();
    for (service, rest) in plan.rest() {
        for border_nanos in [rest.from_nanos, rest.to_nanos.saturating_add(1)] {
            if border_nanos == asked.from_nanos || !asked.contains(border_nanos) {
                continue;
            }
            let window = TimeRange { from_nanos: border_nanos, to_nanos: border_nanos.saturating_add(HOUR_NANOS - 1) };
            let steps =
                QuantitySteps { range: window, window, options: QuantityOptions::default(), has_weights: false };
            let mut crossing = QuantityQuery::new(query.points.clone(), steps);
            crossing.points.select.range.to_nanos = border_nanos - 1;
            narrowed(&mut crossing.points.select, service);
            queries.push(Query::Quantities(crossing));
        }
    }
    queries
}
