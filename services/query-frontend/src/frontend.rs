//! Queues requests, and runs each at a querier or in this process.

use std::sync::Arc;

use async_trait::async_trait;
use flamestore_analysis::{AnyRequest, AnyResponse, Caller, Queriers, QueryLimits, Session};
use flamestore_contract::Answer;
use flamestore_memory::TenantSlots;
use flamestore_model::{Fault, FaultId, Missing, TenantId};
use flamestore_ring::Role;
use flamestore_rpc::{Capabilities, Tenants};
use flamestore_server::Context;
use flamestore_source::Sources;
use flamestore_tasks::{Priority, QueryPermit, QueryQueue};
use flamestore_telemetry::metrics::metrics;

use crate::pool::QuerierPool;

metrics! {
    pub(crate) struct FrontendMetrics("querier") {
        /// Requests whose result lacked data because of a failure, or that were refused as incomplete.
        partial_responses_total: Counter = "flamestore_partial_responses_total";
    }
}

/// Number of exports that can run for each query that can.
const EXPORTS_PER_QUERY: usize = 2;

pub struct Frontend {
    pub(crate) context: Arc<Context>,
    pool: Arc<QuerierPool>,
    queue: Arc<QueryQueue>,
    /// Requests that this process computes wait here first, so that they do not take the slots of the others meanwhile.
    own_queue: Arc<QueryQueue>,
    /// Limits the number of exports, because each one holds memory for as long as its client reads.
    pub(crate) exports: TenantSlots,
    pub(crate) sources: Arc<Sources>,
}

impl Frontend {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        let exports = TenantSlots::new(max_exports(&context), context.config.multitenancy_enabled);
        let pool = Arc::new(QuerierPool::new(context.clone()));
        let queue = context.frontend_queue();
        let querier = &context.config.querier;
        let own_queue =
            QueryQueue::new(querier.max_concurrent, querier.max_queued, context.clock.clone(), Arc::new(()));
        let sources = Arc::new(crate::source::sources(&context));
        Frontend { context, pool, queue, own_queue, exports, sources }
    }

    /// Returns the client of a request that has passed the RPC layer.
    pub(crate) fn caller(self: &Arc<Self>, request: &http::Extensions) -> Result<Caller, Fault> {
        let capabilities = request.get::<Capabilities>().copied().unwrap_or_default();
        let caller = Caller {
            utf8_names: capabilities.allow_utf8_label_names,
            reads_report: capabilities.reads_partial_headers,
            report: request.get().cloned().unwrap_or_default(),
            ..Caller::new(self.clone(), Tenants::of(request)?.all())
        };
        let mut values = caller.limits.values;
        // Our header asks for means, also where other clients get sums.
        values.averages_gauges |= capabilities.grafana.is_some_and(|grafana| grafana.is_declared);
        values.averages_gauges &= !capabilities.expects_sums;
        values.weights_rates = capabilities.grafana.is_some();
        Ok(caller.with_values(values))
    }

    /// Waits until a querier has room.
    pub(crate) async fn admit(&self, tenants: &[TenantId], priority: Priority) -> Result<QueryPermit, Fault> {
        self.queue.resize(self.slots());
        self.queue.acquire(tenants, priority).await
    }

    /// Waits until this process has room too.
    async fn admit_here(&self, limits: &QueryLimits) -> Result<[QueryPermit; 3], Fault> {
        let tenants = &limits.tenants();
        Ok([
            self.own_queue.acquire(tenants, limits.priority).await?,
            self.admit(tenants, limits.priority).await?,
            self.context.queue.acquire(tenants, limits.priority).await?,
        ])
    }

    /// Returns a session in this process, which reads through the queriers.
    pub(crate) fn session(&self, limits: &Arc<QueryLimits>) -> Session {
        self.session_of_samples(limits).asking(self.pool.clone())
    }

    /// The same for answers that are about the stored profiles alone, and do not lack expired ones.
    pub(crate) fn session_of_samples(&self, limits: &Arc<QueryLimits>) -> Session {
        Session::new(self.pool.clone(), limits.clone(), self.context.config.querier.max_query_bytes)
    }

    /// Computes a result in this process, because it is as large as the data that it is made of.
    pub(crate) async fn compute<T>(
        &self,
        caller: &Caller,
        work: impl AsyncFnOnce(&Session) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        self.compute_in(self.session(&caller.limits), caller, work).await
    }

    pub(crate) async fn compute_in<T>(
        &self,
        session: Session,
        caller: &Caller,
        work: impl AsyncFnOnce(&Session) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        let _permits = self.admit_here(&caller.limits).await?;
        let answer = self.count_partial(work(&session).await.map(|value| session.finish(value)))?;
        caller.report.add(answer.reads, &answer.completeness);
        Ok(answer.value)
    }

    fn count_partial<T>(&self, answer: Result<Answer<T>, Fault>) -> Result<Answer<T>, Fault> {
        let has_failure = |answer: &Answer<T>| answer.completeness.iter().any(Missing::is_failure);
        if answer.as_ref().map_or_else(|fault| fault.id == FaultId::PartialResult, has_failure) {
            self.context.metrics.get::<FrontendMetrics>().partial_responses_total.inc();
        }
        answer
    }
}

pub(crate) fn max_exports(context: &Context) -> usize {
    context.config.querier.max_concurrent.saturating_mul(EXPORTS_PER_QUERY)
}

#[async_trait]
impl Queriers for Frontend {
    fn limits(&self, tenants: &[TenantId]) -> QueryLimits {
        let all: Vec<_> = tenants.iter().map(|tenant| self.context.overrides.of(tenant)).collect();
        let of_tenants = tenants.iter().zip(all.iter().map(|limits| &**limits));
        let mut limits = QueryLimits::new(of_tenants, self.context.clock.now_nanos());
        limits.values.averages_gauges = !self.context.config.querier.sum_gauges;
        limits.set_refused_times(|tenant| self.context.peers.local.refused_times.of_tenant(tenant));
        limits
    }

    async fn run(&self, limits: &Arc<QueryLimits>, request: AnyRequest) -> Result<Answer<AnyResponse>, Fault> {
        let lacks_querier = request.needs_current_querier(limits) && self.pool.has_only_previous_release();
        if request.expands() || lacks_querier {
            let _permits = self.admit_here(limits).await?;
            return self.count_partial(flamestore_analysis::answer(self.session(limits), request).await);
        }
        let _permit = self.admit(&limits.tenants(), limits.priority).await?;
        self.count_partial(self.pool.dispatch(limits, &request).await)
    }

    fn processes(&self) -> usize {
        self.context.cluster.ring(Role::Querier).len().max(1)
    }

    fn slots(&self) -> usize {
        let own = self.context.config.querier.max_concurrent;
        let ring = self.context.cluster.ring(Role::Querier);
        let slots = ring.members().map(|querier| self.pool.slots_of(querier));
        slots.reduce(usize::saturating_add).unwrap_or(own)
    }

    fn running(&self) -> usize {
        self.queue.running()
    }
}
