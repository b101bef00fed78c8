//! The side of a request that waits for its response.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_contract::Answer;
use flamestore_model::{Fault, QueryReport, TenantId};
use flamestore_plan::{QueryLimits, ValueRules};
use flamestore_tasks::Priority;

use crate::request::{AnyRequest, AnyResponse, QuerierRequest};

/// The processes that run requests.
#[async_trait]
pub trait Queriers: Send + Sync {
    /// Returns the current limits of these tenants.
    fn limits(&self, tenants: &[TenantId]) -> QueryLimits;

    /// Waits until a querier has room, and runs the request there.
    async fn run(&self, limits: &Arc<QueryLimits>, request: AnyRequest) -> Result<Answer<AnyResponse>, Fault>;

    /// The number of queriers, at least 1.
    fn processes(&self) -> usize;

    /// The number of requests that they can run at the same time.
    fn slots(&self) -> usize;

    /// The number of slots that the requests of this process use now.
    fn running(&self) -> usize;
}

/// A client, or a step of background work.
#[derive(Clone)]
pub struct Caller {
    pub queriers: Arc<dyn Queriers>,
    pub limits: Arc<QueryLimits>,
    /// Whether the client accepts label names with characters other than ASCII letters, digits and underscores.
    pub utf8_names: bool,
    /// Whether the client learns from `report` that an answer is partial. Otherwise the body must say so.
    pub reads_report: bool,
    /// Receives what the requests of the caller have read and missed.
    pub report: QueryReport,
}

impl Caller {
    /// `tenants` must not be empty.
    pub fn new(queriers: Arc<dyn Queriers>, tenants: &[TenantId]) -> Self {
        let limits = Arc::new(queriers.limits(tenants));
        Caller { queriers, limits, utf8_names: true, reads_report: true, report: QueryReport::default() }
    }

    /// Returns a caller whose requests give way to those of people.
    pub fn in_background(queriers: Arc<dyn Queriers>, tenant: &TenantId) -> Self {
        let mut caller = Caller::new(queriers, std::slice::from_ref(tenant));
        Arc::make_mut(&mut caller.limits).priority = Priority::Background;
        caller
    }

    /// Returns a caller whose report has the losses also in the background.
    #[must_use]
    pub fn reporting_losses(mut self) -> Self {
        Arc::make_mut(&mut self.limits).reports_losses = true;
        self
    }

    /// Returns a caller that gets plain sums, as from Pyroscope.
    #[must_use]
    pub fn summing(self) -> Self {
        self.with_values(ValueRules::default())
    }

    #[must_use]
    pub fn with_values(mut self, values: ValueRules) -> Self {
        Arc::make_mut(&mut self.limits).values = values;
        self
    }

    pub async fn run<R: QuerierRequest>(&self, request: R) -> Result<R::Response, Fault> {
        let Answer { value, completeness, reads } = self.queriers.run(&self.limits, request.into()).await?;
        self.report.add(reads, &completeness);
        R::response(value).ok_or_else(|| Fault::internal("the response does not match the kind of the request"))
    }
}
