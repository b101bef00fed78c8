//! Starts, runs and stops the roles of a process, without knowing its sockets and signals.

use std::sync::Arc;
use std::time::Duration;

use crate::listeners::PortServices;
use crate::ready::{Condition, Readiness};
use flamestore_config::Config;
use flamestore_model::{Fault, Kind};
use flamestore_objstore::self_test;
use flamestore_remote::no_member;
use flamestore_ring::{MemberState, Role};
use flamestore_rpc::ProcessService;
use flamestore_tasks::Periodic;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::context::{Context, Host};
use crate::metrics::{ProcessMetrics, RingMetrics};
use crate::role::{Component, RoleSpec};
use crate::{absent_writers, bucket_health, same_bucket, services, withdrawal};

/// Interval between updates of `/ready` and of gauges.
pub(crate) const TICK: Duration = Duration::from_millis(500);
/// Interval between updates of the gauges of the ring.
const RING_TICK: Duration = Duration::from_secs(5);
/// Delay after this process has announced that it is leaving. Other processes then stop sending profiles to it.
const LEAVING_DELAY: Duration = Duration::from_secs(2);
/// Time in which the bucket must come up at the start. An object store may start at the same time.
const BUCKET_WAIT: Duration = Duration::from_secs(35);
const BUCKET_PAUSE: Duration = Duration::from_secs(2);

/// The roles of one process. Dropping it and its futures at any moment is like killing the process.
pub struct Node {
    pub context: Arc<Context>,
    components: Vec<Arc<dyn Component>>,
    needed_roles: Vec<Role>,
    readiness: Readiness,
    roles_ready: Condition,
    not_stopping: Condition,
}

impl Node {
    /// Builds the roles that `-target` selects, and tests the bucket if they use it.
    pub async fn new(config: Config, roles: &[RoleSpec], host: Host) -> Result<Self, Fault> {
        let roles: Vec<RoleSpec> = roles.iter().filter(|spec| config.target.runs(spec.role)).copied().collect();
        let context = Context::new(config, &roles, host)?;
        let mut components = Vec::new();
        for spec in &roles {
            let component = (spec.build)(context.clone()).await?;
            component.prepare().await;
            components.push(component);
        }
        test_bucket(&context).await?;
        warn_if_tenants_can_collide(&context).await;
        warn_if_log_copy_is_billed(&context).await;
        same_bucket::identify(&context).await?;
        for component in &components {
            component.may_join().await?;
        }
        let readiness = Readiness::default();
        let roles_ready = readiness.condition("roles");
        let not_stopping = readiness.condition("process");
        roles_ready.fails("replaying the write-ahead log");
        not_stopping.holds();
        let needed_roles = roles.iter().filter_map(|spec| spec.needs).collect();
        Ok(Node { context, components, needed_roles, readiness, roles_ready, not_stopping })
    }

    /// Creates the service of each port.
    pub fn services(&self) -> Result<PortServices<ProcessService>, Fault> {
        services::build(&self.context, &self.components, self.readiness.clone())
    }

    /// Runs until `stop` or a failure. Returns when all acknowledged profiles are in the bucket or in the log. `drain`
    /// closes the ports and waits for the requests in progress.
    pub async fn run(&self, stop: &CancellationToken, drain: impl Future<Output = ()>) -> Result<(), Fault> {
        let Context { config, membership, cluster, peers, metrics, is_standalone, .. } = &*self.context;
        membership.announce(MemberState::Joining).await;
        stop.run_until_cancelled(same_bucket::check_at_start(&self.context)).await.transpose()?;
        for component in &self.components {
            let Some(started) = stop.run_until_cancelled(component.start()).await else { return Ok(()) };
            started?;
        }
        membership.announce(MemberState::Active).await;
        let stop_roles = CancellationToken::new();
        let mut running = JoinSet::new();
        for component in self.components.clone() {
            let stop = stop_roles.clone();
            running.spawn(async move { component.run(stop).await });
        }
        tracing::info!("ready");
        let ring = metrics.get::<RingMetrics>();
        let me = self.context.me().id;
        tokio::select! {
            biased;
            () = stop.cancelled() => {}
            Err(fault) = join(&mut running) => return Err(fault),
            () = self.watch() => {}
            () = absent_writers::run(&self.context) => {}
            () = Periodic::pausing(TICK).run(|| async { peers.check(&cluster.members()).await }) => {}
            () = bucket_health::run(&self.context) => {}
            fault = same_bucket::watch(&self.context) => return Err(fault),
            () = withdrawal::run(&self.context) => {}
            () = Periodic::pausing(RING_TICK).run(|| async { ring.update(cluster, &me) }) => {}
        }
        tracing::info!("stopping");
        self.not_stopping.fails("stopping");
        for component in &self.components {
            component.before_stop().await;
        }
        if *is_standalone {
            // All requests finish before the last flush, so that it includes their profiles.
            tokio::time::sleep(config.shutdown_delay).await;
            drain.await;
            stop_roles.cancel();
            return join(&mut running).await;
        }
        // Other members query this process until the index lists its last blocks.
        membership.announce(MemberState::Leaving).await;
        tokio::time::sleep(LEAVING_DELAY + config.shutdown_delay).await;
        stop_roles.cancel();
        let stopped = join(&mut running).await;
        drain.await;
        if stopped.is_ok() && config.ring.unregister_on_shutdown {
            cluster.gossip().leave().await;
        }
        stopped
    }

    /// Updates `/ready` and the gauges periodically.
    async fn watch(&self) {
        let Context { metrics, memory, clock, .. } = &*self.context;
        loop {
            self.components.iter().for_each(|component| component.update_metrics());
            metrics.get::<ProcessMetrics>().update(memory);
            metrics.forget_idle_tenants((clock.now_millis() / 1000).unsigned_abs());
            match self.ready() {
                Ok(()) => self.roles_ready.holds(),
                Err(fault) => self.roles_ready.fails(fault.to_string()),
            }
            tokio::time::sleep(TICK).await;
        }
    }

    fn ready(&self) -> Result<(), Fault> {
        self.components.iter().try_for_each(|component| component.ready())?;
        self.context.standing.ready()?;
        let missing = self.needed_roles.iter().find(|role| self.context.cluster.ring(**role).is_empty());
        missing.map_or(Ok(()), |role| Err(no_member(*role)))
    }
}

/// Waits until all roles have ended or one has failed.
async fn join(running: &mut JoinSet<Result<(), Fault>>) -> Result<(), Fault> {
    while let Some(ended) = running.join_next().await {
        ended.map_err(|e| Fault::internal("a role panicked").caused_by(e))??;
    }
    Ok(())
}

async fn test_bucket(context: &Context) -> Result<(), Fault> {
    let Some(bucket) = context.opened_bucket.get() else { return Ok(()) };
    let started = context.clock.monotonic_nanos();
    loop {
        match self_test::run(bucket, context.rng.next_u128()).await {
            Err(fault) if flamestore_objstore::is_disk_full(&fault) => {
                tracing::error!(%fault, "the bucket is full: queries work, and new profiles stay in the write-ahead log");
                return Ok(());
            }
            Err(fault) if !bucket.is_remote() && flamestore_objstore::is_read_only(&fault) => {
                let dir = context.config.storage.filesystem_dir.join(&context.config.storage.prefix);
                let dir = dir.display();
                let advice = "check its owner, or choose another with -storage.filesystem.dir";
                return Err(
                    Fault::invalid(format!("cannot write to the storage directory {dir}: {advice}")).caused_by(fault)
                );
            }
            Err(fault) if fault.kind == Kind::Unavailable && context.clock.since(started) < BUCKET_WAIT => {
                tracing::warn!(%fault, "the bucket does not answer: trying again");
                tokio::time::sleep(BUCKET_PAUSE).await;
            }
            tested => return tested,
        }
    }
}

/// The start continues, because such a directory is safe for tenants whose names differ in more than case.
async fn warn_if_tenants_can_collide(context: &Context) {
    let Some(bucket) = context.opened_bucket.get() else { return };
    if context.config.multitenancy_enabled && bucket.ignores_case().await {
        context.metrics.get::<ProcessMetrics>().bucket_ignores_case.set(1);
        tracing::warn!(
            "the file system of storage.filesystem.dir ignores case, so tenants whose names differ only in case share \
             their data: use a case-sensitive volume, or only names in lower case"
        );
    }
}

/// Call this after the self-test, whose deletions show whether the bucket keeps deleted objects.
async fn warn_if_log_copy_is_billed(Context { config, opened_bucket, .. }: &Context) {
    if config.target.runs(Role::Ingester)
        && config.ingester.log_copy != "none"
        && let Some(bucket) = opened_bucket.get()
        && let Some(reason) = bucket.bills_deleted().await
    {
        tracing::warn!(
            reason,
            "the WAL archive, which has every profile as it was sent, is billed after its deletion: limit that in \
             the store, or set ingester.log_copy to none"
        );
    }
}
