//! The state and limits that all query endpoints share.

use std::sync::Arc;

use flamestore_limits::{HumanDuration, Limits};
use flamestore_model::{Fault, TenantId};
use flamestore_rpc::{Capabilities, QueryReport, Tenants};
use flamestore_server::Context;

use crate::export::ExportSlots;
use crate::pool::QuerierPool;

/// Handles queries. It keeps no state between requests.
pub struct Analyzer {
    pub context: Arc<Context>,
    pub(crate) queriers: QuerierPool,
    pub(crate) exports: ExportSlots,
}

/// The client of a request.
#[derive(Debug, Clone)]
pub struct Caller {
    /// The tenants to query. Never empty.
    pub tenants: Vec<TenantId>,
    /// Whether the client accepts label names with characters other than ASCII letters, digits and underscores.
    pub utf8_names: bool,
    /// Receives what the queries of the caller have read and missed.
    pub report: QueryReport,
}

impl Caller {
    pub fn of(request: &http::Extensions) -> Result<Self, Fault> {
        let utf8_names = request.get::<Capabilities>().is_some_and(|c| c.allow_utf8_label_names);
        Ok(Caller { tenants: Tenants::of(request)?.all().to_vec(), utf8_names, report: QueryReport::of(request) })
    }
}

impl Analyzer {
    pub fn new(context: Arc<Context>) -> Self {
        let exports = ExportSlots::new(context.config.querier.max_concurrent);
        Analyzer { queriers: QuerierPool::new(context.clone()), context, exports }
    }

    pub fn now_ms(&self) -> i64 {
        self.context.clock.now_millis()
    }

    /// Returns the limits of a caller: for several tenants, the smallest value of each limit. The retention is the
    /// longest one, because each tenant is read with its own.
    pub fn limits(&self, caller: &Caller) -> Arc<Limits> {
        let overrides = &self.context.overrides;
        let all = caller.tenants.iter().map(|t| overrides.of(t));
        all.reduce(|strict, other| Arc::new(strictest(&strict, &other))).unwrap_or_else(|| overrides.defaults().clone())
    }
}

fn strictest(a: &Limits, b: &Limits) -> Limits {
    /// Returns the smaller limit. Zero means unlimited.
    fn smaller<T: Copy + Ord + Default>(a: T, b: T) -> T {
        let none = T::default();
        if a == none || (b != none && b < a) { b } else { a }
    }
    let mut out = a.clone();
    out.max_flamegraph_nodes_default = smaller(a.max_flamegraph_nodes_default, b.max_flamegraph_nodes_default);
    out.max_flamegraph_nodes_max = smaller(a.max_flamegraph_nodes_max, b.max_flamegraph_nodes_max);
    out.max_query_length = HumanDuration(smaller(a.max_query_length.0, b.max_query_length.0));
    out.max_query_lookback = HumanDuration(smaller(a.max_query_lookback.0, b.max_query_lookback.0));
    if a.retention().is_some_and(|kept| b.retention().is_none_or(|longer| kept < longer)) {
        out.compactor_blocks_retention_period = b.compactor_blocks_retention_period;
        out.retention_period = b.retention_period;
    }
    out.query_analysis_enabled = a.query_analysis_enabled && b.query_analysis_enabled;
    out.query_analysis_series_enabled = a.query_analysis_series_enabled && b.query_analysis_series_enabled;
    out
}
