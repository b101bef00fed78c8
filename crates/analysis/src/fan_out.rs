//! Runs a query for each tenant of a caller and merges the answers.

use std::sync::atomic::{AtomicBool, Ordering};

use flamestore_api::{Answer, Query, QueryResult};
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId, Matcher, TenantId};
use flamestore_query::{Merger, QueryPermit};
use futures::stream::{self, StreamExt, TryStreamExt};

use crate::frontend::{Analyzer, Caller};

/// Maximum number of tenants that one query reads concurrently.
const MAX_FAN_OUT: usize = 16;
/// The same limit for queries whose answers may each use the whole memory limit of a query.
const MAX_MERGES: usize = 4;
/// Value of the label `__sampled__` of stripped profiles, which have totals but no stack traces.
const STRIPPED: &str = "true";

/// A caller that has passed the queue. It should live until its results are converted, which can need much memory.
pub struct Admitted<'a> {
    frontend: &'a Analyzer,
    pub caller: &'a Caller,
    is_partial: AtomicBool,
    _permit: QueryPermit,
}

impl Analyzer {
    /// Waits in the queue once for several reads.
    pub async fn admit<'a>(&'a self, caller: &'a Caller) -> Result<Admitted<'a>, Fault> {
        let _permit = self.context.queue.acquire(&caller.tenants).await?;
        Ok(Admitted { frontend: self, caller, is_partial: AtomicBool::new(false), _permit })
    }

    pub async fn read(&self, caller: &Caller, query: Query) -> Result<Answer<QueryResult>, Fault> {
        self.admit(caller).await?.read(query).await
    }

    /// Hides expired profiles, which are deleted only with their whole block, and stripped profiles if the tenant's
    /// limits exclude them.
    async fn read_visible(&self, tenant: &TenantId, mut query: Query) -> Result<Answer<QueryResult>, Fault> {
        let limits = self.context.overrides.of(tenant);
        let oldest_nanos = limits.kept_from_nanos(self.context.clock.now_nanos());
        if let Some(select) = query.select_mut() {
            select.range.from_nanos = select.range.from_nanos.max(oldest_nanos);
            if !limits.include_stripped_profiles {
                select.selector.matchers.push(Matcher::not_equal(names::SAMPLED, STRIPPED));
            }
        }
        if let Query::Bounds { from_nanos } = &mut query {
            *from_nanos = oldest_nanos.max(*from_nanos);
        }
        let answer = self.queriers.read(tenant, &query).await?;
        if answer.partial {
            self.context.metrics.query.partial_responses_total.inc();
        }
        if answer.partial && limits.fail_partial_queries {
            let missing = if answer.missing.is_empty() { "a block".to_owned() } else { answer.missing.join(", ") };
            let message =
                format!("the result would be incomplete (limits.fail_partial_queries): cannot read {missing}");
            return Err(Fault::of(FaultId::PartialResult, message));
        }
        Ok(answer)
    }
}

impl Admitted<'_> {
    /// Whether any of its reads was partial.
    pub fn is_partial(&self) -> bool {
        self.is_partial.load(Ordering::Relaxed)
    }

    /// An error for one tenant fails the whole query, because an incomplete result would look exact.
    pub async fn read(&self, query: Query) -> Result<Answer<QueryResult>, Fault> {
        self.read_tenants(&self.caller.tenants, query).await
    }

    /// Like [`Admitted::read`], for some tenants of the caller.
    pub async fn read_tenants(&self, tenants: &[TenantId], query: Query) -> Result<Answer<QueryResult>, Fault> {
        let Admitted { frontend, caller, .. } = self;
        let max_calls = match query {
            Query::Labels(_) | Query::Cost { .. } | Query::Bounds { .. } => MAX_FAN_OUT,
            Query::Points(_) | Query::Spans(_) | Query::Tree(_) | Query::Profile(_) => MAX_MERGES,
        };
        let calls: Vec<_> = tenants.iter().map(|tenant| frontend.read_visible(tenant, query.clone())).collect();
        let mut answers = stream::iter(calls).buffered(max_calls);
        let mut merger = Merger::new(&query, frontend.context.config.querier.max_query_bytes);
        let mut merged = Answer::whole(());
        while let Some(answer) = answers.try_next().await? {
            merger.add(merged.add(answer))?;
        }
        self.is_partial.fetch_or(merged.partial, Ordering::Relaxed);
        caller.report.add(merged.reads, merged.partial, &merged.missing);
        Ok(merged.map(|()| merger.finish()))
    }
}
