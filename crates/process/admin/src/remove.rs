//! Removes a tenant: its profiles, by a deletion request for all series, and its other objects.
//!
//! The index stays. It carries the request to disks that return later, and its numbers continue if the name is used again.

use flamestore_index::{Dead, Deletion, Snapshot, View, Why};
use flamestore_model::{Fault, Kind, TenantId, TimeRange};
use futures::TryStreamExt;

use crate::admin::Admin;
use crate::receipt::DeletionReceipt;

/// The folders of a tenant with ad hoc profiles, and with settings, rules and findings.
const FOLDERS: [&str; 2] = ["adhoc", "settings"];
/// Has a folder for each tenant with debug information.
const DEBUG_INFO_FOLDER: &str = "debug-info@flamestore";

/// The API accepts an empty selector only for a removal.
pub(crate) fn is_removal(deletion: &Deletion) -> bool {
    deletion.hidden().is_some_and(|hidden| hidden.selector.matchers.is_empty())
}

impl Admin {
    /// After this returns, the tenant is like a new one. A call can be repeated, because the index stays. For a name that
    /// was never used, it fails and writes nothing.
    pub async fn remove_tenant(&self, tenant: &TenantId) -> Result<DeletionReceipt, Fault> {
        if !self.may_exist(tenant).await? {
            return Err(Fault::new(
                Kind::NotFound,
                format!("there is no tenant {tenant}, neither in the bucket nor in an ingester: check the name"),
            ));
        }
        // The receipt does not track these objects, so it must not exist before they are gone.
        self.parts.peers.remove_debug_info(tenant).await?;
        self.delete_folders(tenant).await?;
        let receipt = Box::pin(self.hide(tenant, None)).await?;
        // An evaluation may have stored findings in the meantime.
        self.delete_folders(tenant).await?;
        tracing::info!(target: "compactor", %tenant, deletion = receipt.id, "compactor: tenant removed on request");
        Ok(receipt)
    }

    async fn may_exist(&self, tenant: &TenantId) -> Result<bool, Fault> {
        if self.has_objects(tenant).await? {
            return Ok(true);
        }
        // An ingester of a cluster writes the index before its first profile, but a single process does not.
        self.parts.peers.flush(tenant).await?;
        // A listing may not show new objects yet.
        let is_known = !self.local_blocks(tenant).is_empty() || self.index(tenant).latest().await?.seq > 0;
        if is_known || self.has_objects(tenant).await? {
            return Ok(true);
        }
        // The flush of a cluster does not reach single processes, whose logs can have any tenant; the receipt names them.
        // A single process would find its own log, whose copy learns of a flush only later.
        Ok(self.parts.store.is_none() && !self.unflushed_logs().await?.is_empty())
    }

    async fn has_objects(&self, tenant: &TenantId) -> Result<bool, Fault> {
        for folder in [tenant.to_string(), format!("{DEBUG_INFO_FOLDER}/{tenant}")] {
            if self.parts.bucket.list(&folder).try_next().await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Deletes the oldest object first, so that no reader finds an outdated version of a document.
    async fn delete_folders(&self, tenant: &TenantId) -> Result<(), Fault> {
        let bucket = &self.parts.bucket;
        for folder in FOLDERS.map(|folder| format!("{tenant}/{folder}")) {
            let mut objects: Vec<_> = bucket.list(&folder).try_collect().await?;
            objects.sort_by(|a, b| (a.modified_ms, &a.key).cmp(&(b.modified_ms, &b.key)));
            for object in objects {
                bucket.delete(&object.key).await?;
            }
            bucket.remove_folder(&folder).await;
        }
        Ok(())
    }
}

/// The time range of a removal ends with the request or the newest profile. A process that takes no part in the request
/// adds new profiles to an earlier epoch, and their time must protect them.
pub(crate) fn range(view: &View, asked_ms: i64) -> TimeRange {
    let to_nanos = view.listed().map(|meta| meta.max_time_nanos).fold(asked_ms.saturating_mul(1_000_000), i64::max);
    TimeRange { from_nanos: i64::MIN, to_nanos }
}

/// Marks all blocks as dead, and drops the earlier requests, whose selectors belong to the removed tenant.
pub(crate) fn clear(snapshot: &mut Snapshot, now_ms: i64) {
    let marks = Vec::from_iter(snapshot.blocks.iter().map(|meta| (meta.ulid, Why::Deletion)));
    snapshot.kill_all(marks, now_ms);
    for lost in std::mem::take(&mut snapshot.lost) {
        let ulid = lost.ulid;
        let bytes = lost.bytes;
        let origins = lost.origins;
        snapshot.dead.push(Dead {
            ulid,
            marked_ms: now_ms,
            why: Why::Deletion,
            bytes,
            origins,
            evicted_before_nanos: None,
            max_time_nanos: None,
        });
    }
    snapshot.dead.sort_by_key(|dead| dead.ulid);
    snapshot.deletions.retain(is_removal);
    snapshot.holes.clear();
    snapshot.losses.clear();
}
