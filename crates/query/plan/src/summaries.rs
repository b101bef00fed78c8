//! Answers queries for quantities, time series, labels and trees from summaries, and reads only the rest from samples.
//!
//! Summaries and samples divide the work by time and by service, so no profile counts twice. See ADR 26.

mod borders;
pub(crate) mod execute;
mod function;
pub(crate) mod interrupt;
mod labels;
mod loads;
pub(crate) mod plan;
mod projection;
mod sections;
mod size;
mod totals;
mod trees;
mod whole;

use std::slice;

use flamestore_contract::{Answer, QuantityQuery, QuantitySteps, Query, QueryResult, produce, whole};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, Matcher, Select, TimeRange};

use crate::limits::TenantLimits;
use crate::session::Session;
use function::FunctionHistory;
use loads::{QuantityLoads, SeriesLoads};
use projection::Projection;
use totals::GroupTotals;
use trees::DayTrees;

/// From this length of a range, it pays to ask summaries which series a query needs.
pub const LONG_RANGE_NANOS: i64 = 6 * 3_600_000_000_000;

/// Returns a query for a part of the rest of a plan.
fn rest_of(query: &Query, service: Option<&str>, range: TimeRange) -> Query {
    let mut rest = query.clone();
    match &mut rest {
        // Quantities read around their window.
        Query::Quantities(it) => {
            *it = QuantityQuery::new(it.points.clone(), QuantitySteps { window: range, ..it.steps.clone() });
        }
        other => other.select_mut().into_iter().for_each(|select| select.range = range),
    }
    // Without origins, blocks leave out the files of some programs, which the days have.
    if let Query::Tree(tree) = &mut rest {
        tree.origins |= tree.files;
    }
    rest.select_mut().into_iter().for_each(|select| narrowed(select, service));
    rest
}

pub fn narrowed(select: &mut Select, service: Option<&str>) {
    select.selector.matchers.extend(service.map(|service| Matcher::equal(SERVICE_NAME, service)));
}

/// Returns `None` if summaries cannot answer such a query.
fn projection_of(query: &Query) -> Option<Box<dyn Projection + '_>> {
    Some(match query {
        Query::Tree(query) => Box::new(DayTrees::of(query)?),
        Query::Quantities(query) if query.steps.has_weights => return None,
        Query::Quantities(query) if query.points.reads_samples() => Box::new(FunctionHistory::of(query)?),
        Query::Quantities(query) => Box::new(QuantityLoads::of(query)),
        Query::Series(query) => Box::new(SeriesLoads::of(query)?),
        Query::Points(query) if query.joins_points && !query.timed => Box::new(GroupTotals::of(query)?),
        _ => return None,
    })
}

impl Session {
    /// Returns `None` if no summary helps.
    pub(crate) async fn summarised(
        &self,
        tenant: &TenantLimits,
        query: &Query,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        if query.select().is_none_or(|select| select.filters_samples() || !select.profile_ids.is_empty()) {
            return Ok(None);
        }
        if let Query::Labels(query) = query {
            return Box::pin(self.stored_labels(tenant, query)).await;
        }
        let Some(projection) = projection_of(query) else { return Ok(None) };
        match Box::pin(self.project(tenant, query, &*projection)).await {
            // Only the merge of the trees of blocks can move to files.
            Err(fault) if fault.id == FaultId::MergeTooLarge && matches!(query, Query::Tree(_)) => Ok(None),
            answer => answer,
        }
    }

    /// Reads only samples, and adds nothing to the report.
    pub async fn read_rest(&self, tenant: &TenantLimits, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut parts = produce(|out| async move { self.read_samples(tenant, slice::from_ref(query), &out).await });
        whole(query, &mut parts, self.max_bytes).await
    }
}
