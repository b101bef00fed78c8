//! Decides which files expire, and which ones make room for an upload.

use std::time::Duration;

use flamestore_limits::Limits;
use flamestore_model::time::DAY_MS;
use flamestore_model::{BuildId, Fault, FaultId};

use crate::catalog::{Catalog, Pending, Stored};
use crate::millis;

/// An upload that has not succeeded is forgotten after this time.
const KEEP_PENDING_MS: i64 = DAY_MS;

/// The distance to a stored time. A time far in the future comes from a wrong clock, and must not count as recent.
pub(crate) fn apart_ms(now_ms: i64, stored_ms: i64) -> i64 {
    now_ms.saturating_sub(stored_ms).saturating_abs()
}

/// A use is recorded only if the recorded one is at least this old.
pub(crate) fn use_precision_ms(limits: &Limits) -> i64 {
    limits.debug_info_retention_period.enabled().map_or(DAY_MS, |period| DAY_MS.min(millis(period) / 4))
}

/// Whether a file has certainly not been used for `period`.
fn is_unused(stored: &Stored, period: Option<Duration>, limits: &Limits, now_ms: i64) -> bool {
    let unused_ms = now_ms.saturating_sub(stored.used_ms).saturating_sub(use_precision_ms(limits));
    period.is_some_and(|period| unused_ms >= millis(period))
}

pub(crate) fn is_forgotten(pending: &Pending, now_ms: i64) -> bool {
    apart_ms(now_ms, pending.started_ms) >= KEEP_PENDING_MS
}

/// Removes expired files and old uploads. Returns the number of files.
pub(crate) fn expire(catalog: &mut Catalog, limits: &Limits, now_ms: i64) -> usize {
    let (before, period) = (catalog.files.len(), limits.debug_info_retention_period.enabled());
    catalog.files.retain(|_, stored| !is_unused(stored, period, limits, now_ms));
    catalog.uploads.retain(|_, pending| !is_forgotten(pending, now_ms));
    before - catalog.files.len()
}

/// Returns the build ids that must be removed so that a table fits into the limits, the least recently used first. Only
/// files that were not used within the retention period of blocks may be removed.
pub(crate) fn displaced(
    catalog: &Catalog,
    build_id: &BuildId,
    table_bytes: u64,
    limits: &Limits,
    now_ms: i64,
) -> Result<Vec<String>, Fault> {
    let others = || catalog.files.iter().filter(|(id, _)| id.as_str() != build_id.as_str());
    let mut files = others().count() as u64 + 1;
    let mut bytes = others().map(|(_, stored)| stored.table_bytes).sum::<u64>() + table_bytes;
    let mut unused: Vec<_> = others().filter(|(_, old)| is_unused(old, limits.retention(), limits, now_ms)).collect();
    unused.sort_by_key(|(_, stored)| std::cmp::Reverse(stored.used_ms));
    let mut displaced = Vec::new();
    while let Err(fault) = check(files, bytes, limits) {
        let (id, stored) = unused.pop().ok_or(fault)?;
        (files, bytes) = (files - 1, bytes - stored.table_bytes);
        displaced.push(id.clone());
    }
    Ok(displaced)
}

fn check(files: u64, bytes: u64, limits: &Limits) -> Result<(), Fault> {
    let (max_files, max_bytes) = (limits.max_debug_info_files, limits.max_debug_info_storage_bytes);
    if max_files > 0 && files > max_files {
        let found = format_args!("the tenant would have debug information of {files} build ids");
        return Err(Fault::over(FaultId::TooManyDebugFiles, found, max_files));
    }
    if max_bytes > 0 && bytes > max_bytes {
        let found = format_args!("the lookup tables of the tenant would have at least {bytes} bytes");
        return Err(Fault::over(FaultId::DebugStorageFull, found, max_bytes));
    }
    Ok(())
}
