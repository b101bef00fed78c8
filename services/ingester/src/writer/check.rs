//! Notices that an index has lost the entry of this ingester, because the bucket was restored or emptied. Queries would
//! not ask for the profiles that it acknowledges from then on.

use std::sync::atomic::Ordering;

use flamestore_index::Root;
use flamestore_index::store::Stamp;
use flamestore_index::writers::{CHECK_INTERVAL, MAX_CHECK_INTERVAL};
use flamestore_model::{Fault, TenantId};
use flamestore_server::LossMetrics;
use parking_lot::Mutex;

use super::{IndexWriter, LIST_INTERVAL, for_each};

/// The last entry that this ingester has written into an index.
#[derive(Default)]
pub(super) struct Published {
    /// The number of its snapshot, or 0 if there was none.
    seq: u64,
    from_epoch: u64,
    /// A snapshot that has the entry, with the monotonic time at which it was read.
    seen: Option<(Stamp, u64)>,
    /// The index has gone back, and this ingester has not recovered yet.
    has_gone_back: bool,
}

impl Published {
    /// Notes whether the latest snapshot is earlier than the entry.
    pub(super) fn compare(&mut self, latest: &Root, name: &str) {
        self.has_gone_back |=
            latest.seq() < self.seq || latest.writer(name).is_some_and(|entry| entry.from_epoch < self.from_epoch);
    }

    pub(super) fn update(&mut self, listed: &Root, from_epoch: u64) {
        (self.seq, self.from_epoch, self.seen) = (listed.seq(), from_epoch, None);
    }
}

impl IndexWriter {
    /// Called if a query has an earlier snapshot than this ingester.
    pub(crate) fn check_soon(&self, tenant: &TenantId) {
        self.registration(tenant).checked_nanos.store(0, Ordering::Relaxed);
    }

    /// Checks the registrations that are due, about one each second. If one is lost, checks all, and writes the lost ones again.
    pub(super) async fn check_due(&self) -> Result<(), Fault> {
        let mut tenants: Vec<(u64, TenantId)> = {
            let registrations = self.registrations.lock();
            registrations
                .iter()
                .map(|(tenant, it)| (it.checked_nanos.load(Ordering::Relaxed), tenant.clone()))
                .collect()
        };
        tenants.sort_unstable();
        // Half the interval leaves time for the requests themselves.
        let count = tenants.len().div_ceil((MAX_CHECK_INTERVAL.as_secs() / LIST_INTERVAL.as_secs() / 2) as usize);
        let is_due =
            |checked_nanos: u64| checked_nanos == 0 || self.context.clock.since(checked_nanos) >= CHECK_INTERVAL;
        let due = tenants.iter().take(count).filter(|(checked_nanos, _)| is_due(*checked_nanos));
        if self.lost_among(due.map(|(_, tenant)| tenant.clone()).collect()).await?.is_empty() {
            return Ok(());
        }
        self.recover(self.lost_among(tenants.into_iter().map(|(_, tenant)| tenant).collect()).await?).await
    }

    async fn lost_among(&self, tenants: Vec<TenantId>) -> Result<Vec<TenantId>, Fault> {
        let lost = Mutex::new(Vec::new());
        let check = async |tenant: TenantId| {
            self.is_lost(&tenant).await.map(|is_lost| lost.lock().extend(is_lost.then_some(tenant)))
        };
        for_each(tenants, check).await?;
        Ok(lost.into_inner())
    }

    /// Costs one request while the snapshot that was read last still exists.
    async fn is_lost(&self, tenant: &TenantId) -> Result<bool, Fault> {
        let (registration, index, clock) = (self.registration(tenant), self.index(tenant), &self.context.clock);
        let mut published = registration.edit.lock().await;
        registration.checked_nanos.store(clock.monotonic_nanos(), Ordering::Relaxed);
        // The stamp does not show a later snapshot that lacks the entry, so the latest one is still read now and then.
        if let Some((stamp, _)) = published.seen.filter(|(_, read_nanos)| clock.since(*read_nanos) < MAX_CHECK_INTERVAL)
            && index.stamp(stamp.seq).await? == Some(stamp)
        {
            return Ok(false);
        }
        let latest = index.latest_root().await?;
        published.seen = None;
        let Ok(latest) = latest else { return Ok(published.seq > 0) };
        self.engine.note_latest(tenant, &latest);
        published.compare(&latest, &self.name);
        // A retired ingester finds its fence, and starts again.
        let is_known = latest.writer(&self.name).is_some() || latest.is_retired(&self.name);
        let is_lost = published.has_gone_back || (published.seq > 0 && !is_known);
        if !is_lost {
            published.seen = index.stamp(latest.seq()).await?.map(|stamp| (stamp, clock.monotonic_nanos()));
        }
        Ok(is_lost)
    }

    /// The flush also saves the profiles whose copy in the bucket is gone.
    async fn recover(&self, tenants: Vec<TenantId>) -> Result<(), Fault> {
        self.rejoin(tenants.clone()).await?;
        let list = async |tenant: TenantId| {
            self.list(&tenant).await?;
            if std::mem::take(&mut self.registration(&tenant).edit.lock().await.has_gone_back) {
                self.context.metrics.get::<LossMetrics>().lost_total.inc();
                tracing::error!(
                    %tenant,
                    "the index has gone back under this ingester, because the bucket was restored or emptied: the profiles of the \
                     blocks that it no longer has are lost"
                );
            }
            Ok(())
        };
        for_each(tenants, list).await
    }
}
