//! Decodes uploads in other formats than pprof within the request's memory budget.

use flamestore_formats::DecodeLimits;
use flamestore_ingest::DECODED;
use flamestore_memory::{DecodeReservation, ReadAttempt, RequestBudget, UploadSize};
use flamestore_model::{Fault, FaultId};

/// Decodes an upload. `declared_bytes` is its declared size, which may be wrong. `read` returns the result and its memory.
/// If the upload is larger than declared, `read` is called again with higher limits.
pub(crate) async fn within<T: Send + 'static>(
    request_budget: &RequestBudget,
    caps: DecodeLimits,
    declared_bytes: usize,
    read: impl Fn(DecodeLimits) -> Result<(T, usize), Fault> + Send + Sync + 'static,
) -> Result<(T, DecodeReservation), Fault> {
    let size = UploadSize { bytes: declared_bytes, max_bytes: caps.max_inflated_bytes, memory_per_byte: DECODED };
    let attempt = move |cap| {
        let lowered = DecodeLimits {
            max_inflated_bytes: cap,
            max_profile_bytes: match caps.max_profile_bytes {
                0 if cap == caps.max_inflated_bytes => 0,
                0 => cap,
                max => max.min(cap),
            },
            ..caps
        };
        let is_of_size = |fault: &Fault| [FaultId::UnfoldsTooLarge, FaultId::ProfileTooLarge].contains(&fault.id);
        ReadAttempt::of(read(lowered), |fault| lowered != caps && is_of_size(fault))
    };
    request_budget.read(size, attempt).await
}
