//! Removes a member from the cluster on request.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_config::Role;
use flamestore_index::{registrations, retire};
use flamestore_model::Fault;
use flamestore_objstore::Bucket;
use flamestore_recovery::{LogFolder, WriterRecord};
use flamestore_ring::Cluster;

use crate::context::Context;
use crate::metrics::LossMetrics;

/// Time within which a running member sends another heartbeat.
const HEARTBEAT_WAIT: Duration = Duration::from_secs(30);

#[derive(Clone)]
pub(crate) struct Forgetting {
    pub(crate) cluster: Arc<Cluster>,
    /// A distributor opens the bucket only for this.
    pub(crate) bucket: Arc<dyn Fn() -> Result<Bucket, Fault> + Send + Sync>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: Arc<LossMetrics>,
}

impl Forgetting {
    pub(crate) fn of(context: &Arc<Context>) -> Self {
        let cluster = context.cluster.clone();
        let clock = context.clock.clone();
        let context = context.clone();
        Forgetting { cluster, clock, metrics: context.metrics.get(), bucket: Arc::new(move || context.bucket()) }
    }

    /// Removes a member from the tables of all members. An ingester is also removed from the index of each tenant, so
    /// that answers without its profiles are no longer partial. If it seems to be running, this happens later, and only
    /// if it does not rejoin.
    ///
    /// Returns false if the member is unknown.
    pub(crate) async fn forget(&self, id: &str) -> Result<bool, Fault> {
        let member = self.cluster.member(id);
        self.cluster.gossip().forget(id).await;
        match &member {
            Some(member) if !member.has(Role::Ingester) => return Ok(true),
            Some(member) if self.cluster.is_healthy(member) => {
                let this = self.clone();
                let id = id.to_owned();
                tokio::spawn(async move { this.remove_unless_rejoined(&id).await });
                return Ok(true);
            }
            _ => {}
        }
        Ok(self.remove_writer(id).await? || member.is_some())
    }

    async fn remove_unless_rejoined(&self, id: &str) {
        tokio::time::sleep(HEARTBEAT_WAIT).await;
        if self.cluster.member(id).is_none()
            && let Err(fault) = self.remove_writer(id).await
        {
            tracing::warn!(member = id, %fault, "indexes may still list a removed ingester as a writer: forget it again");
        }
    }

    /// Fences the log of an ingester. Without a WAL archive, removes the ingester from the index of each tenant;
    /// with one, another ingester does that after its takeover. Returns whether the bucket knows the ingester.
    async fn remove_writer(&self, id: &str) -> Result<bool, Fault> {
        let bucket = (self.bucket)()?;
        // Ids come from requests, and must not name other objects.
        let is_listed = WriterRecord::names(&bucket).await?.iter().any(|name| name == id);
        let record = if is_listed { WriterRecord::read(&bucket, id).await? } else { None };
        if let Some(record) = &record
            && !LogFolder::new(bucket.clone(), id, record.generation).fence().await?.1.is_flushed()
        {
            return Ok(true);
        }
        let registrations = registrations(&bucket, &self.clock, id).await?;
        let tenants = registrations.len();
        match &record {
            Some(record) if !record.is_current(&bucket).await? => return Ok(true),
            _ => retire(registrations, record.as_ref().is_some_and(|record| record.is_sync)).await?,
        }
        // A successor deletes the objects of a copy.
        if let Some(record) = record.as_ref().filter(|record| !record.has_copy) {
            record.delete(&bucket).await?;
        }
        if tenants > 0 && !record.as_ref().is_some_and(|record| record.has_copy) {
            self.metrics.lost_total.inc();
            tracing::error!(
                ingester = id,
                "retired an ingester on request: its unflushed profiles are lost unless its disk returns"
            );
        }
        tracing::info!(member = id, tenants, "ingester removed from the indexes");
        Ok(tenants > 0 || record.is_some())
    }
}
