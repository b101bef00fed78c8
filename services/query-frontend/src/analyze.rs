//! Estimates the cost of a query without running it.

use flamestore_analysis::Caller;
use flamestore_analysis::metadata::CostRequest;
use flamestore_model::{Fault, Kind, ProfileType, QueryCost, QueryText, Select, Selector, TimeRange};

use crate::frontend::Frontend;
use crate::render::type_of;

/// A query and its time range, not validated yet.
#[derive(Debug, Clone)]
pub struct AnalyzeRequest {
    /// `type{selector}`, `{selector}` for all types, or a query of the render pages.
    pub query: String,
    pub start_ms: i64,
    pub end_ms: i64,
}

/// The estimated cost of a query.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Analysis {
    pub cost: QueryCost,
    /// Number of processes that a query reads from.
    pub readers: u64,
    /// Number of distinct series. 0 if `query_analysis_series_enabled` is off.
    pub series: u64,
}

impl Frontend {
    /// Handles `AnalyzeQuery`. Returns `None` if `query_analysis_enabled` is off for a tenant, or if the query is
    /// invalid. User interfaces run the query too, which reports the error.
    pub async fn analyze(&self, caller: &Caller, request: &AnalyzeRequest) -> Result<Option<Analysis>, Fault> {
        let limits: Vec<_> = caller.limits.tenants().iter().map(|tenant| self.context.overrides.of(tenant)).collect();
        if !limits.iter().all(|limits| limits.query_analysis_enabled) {
            return Ok(None);
        }
        let read = async {
            let range = caller.limits.checked(request.start_ms, request.end_ms)?;
            Ok((range, parse_query(caller, &request.query, range).await?))
        };
        let (range, (profile_type, selector)) = match read.await {
            Err(Fault { kind: Kind::Invalid, .. }) => return Ok(None),
            read => read?,
        };
        let readers = self.context.cluster.ring(flamestore_ring::Role::Ingester).len() as u64;
        let Some(range) = range else { return Ok(Some(Analysis { cost: QueryCost::default(), readers, series: 0 })) };
        let select = Select { profile_type, selector, ..Select::everything(range) };
        let exact = limits.iter().all(|limits| limits.query_analysis_series_enabled);
        let (cost, series) = caller.run(CostRequest { select, exact }).await?;
        Ok(Some(Analysis { cost, readers, series }))
    }
}

/// Parses a query text. Returns its profile type and selector. `None` means all types.
async fn parse_query(
    caller: &Caller,
    query: &str,
    range: Option<TimeRange>,
) -> Result<(Option<ProfileType>, Selector), Fault> {
    if query.trim_start().starts_with('{') {
        return Ok((None, Selector::parse(query)?));
    }
    let text = QueryText::parse(query)?;
    let profile_type = type_of(caller, &text, range).await?;
    Ok((Some(profile_type), text.selector))
}
