//! Runs a job at an interval, once for each tenant in a cluster.
//!
//! The ring of query-frontends assigns the tenants. While it changes, two processes may run the job for the same tenant,
//! so a run must be idempotent.

use std::collections::BTreeSet;
use std::time::Duration;

use flamestore_model::{Fault, TenantId};
use flamestore_ring::{Ring, Role};
use flamestore_server::Context;
use flamestore_tasks::{Periodic, catching_panic};
use parking_lot::Mutex;

use crate::metrics::JobMetrics;

pub(crate) trait TenantJob: Sync {
    /// Names the job in logs and metrics, and is a part of its keys on the ring.
    const NAME: &'static str;

    fn interval(&self) -> Duration;

    fn run(&self, tenant: &TenantId) -> impl Future<Output = Result<(), Fault>> + Send;

    /// Drops the state of all other tenants. Called before each round.
    fn keep_only(&self, _owned: &BTreeSet<TenantId>) {}
}

/// Runs rounds until the future is dropped. The first one starts after one interval. Tenants take turns.
pub(crate) async fn run<J: TenantJob>(context: &Context, job: &J) {
    let metrics = &context.metrics.get::<JobMetrics>();
    let [succeeded, failed] = ["success", "failure"].map(|result| metrics.job_runs_total.with([J::NAME, result]));
    let known = Mutex::new(BTreeSet::new());
    let round = || async {
        let started = context.clock.monotonic_nanos();
        match tenants(context).await {
            Ok(found) => *known.lock() = found,
            Err(fault) => {
                failed.inc();
                tracing::warn!(task = J::NAME, %fault, "cannot list the tenants; the last list stays in use");
            }
        }
        let owned = owned_by(&context.me().id, &context.cluster.ring(Role::QueryFrontend), J::NAME, &known.lock());
        job.keep_only(&owned);
        for tenant in &owned {
            match catching_panic(job.run(tenant)).await {
                Ok(()) => succeeded.inc(),
                Err(fault) => {
                    tracing::warn!(task = J::NAME, %tenant, %fault, "an evaluation failed; the next one will retry");
                    failed.inc()
                }
            };
        }
        metrics.job_round_seconds.with([J::NAME]).set(context.clock.since(started).as_secs_f64());
        metrics.job_last_round.with([J::NAME]).set(context.clock.now_millis() / 1000);
    };
    Periodic::every(job.interval()).after(job.interval()).run(round).await;
}

/// In a cluster, an ingester writes the index of a tenant before it acknowledges the first profile. A standalone process
/// writes nothing before the first flush.
async fn tenants(context: &Context) -> Result<BTreeSet<TenantId>, Fault> {
    if !context.config.multitenancy_enabled {
        return Ok(BTreeSet::from([TenantId::anonymous()]));
    }
    // The heads come first, because a flush moves a tenant from them to the bucket.
    let in_heads = context.local_store.get().map(|store| store.tenants_in_heads()).unwrap_or_default();
    let folders = context.bucket()?.list_dirs("").await?;
    Ok(folders.iter().filter_map(|name| TenantId::parse(name).ok()).chain(in_heads).collect())
}

fn owned_by(member: &str, ring: &Ring, job: &str, tenants: &BTreeSet<TenantId>) -> BTreeSet<TenantId> {
    let is_owned = |tenant: &&TenantId| {
        ring.owners(flamestore_ring::key(&[job, tenant.as_str()])).next().is_some_and(|owner| owner.id == member)
    };
    tenants.iter().filter(is_owned).cloned().collect()
}
