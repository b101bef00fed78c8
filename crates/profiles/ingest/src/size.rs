//! Size limits of uploads.

use flamestore_limits::Limits;
use flamestore_model::{Fault, FaultId};

/// Maximum size of an inflated pprof. Higher configured limits have no effect.
pub const MAX_INFLATED_BYTES: usize = 1 << 30;
/// Maximum memory for decoding an upload, as a multiple of its size. `flamestore-formats` guarantees this limit.
pub const DECODED: usize = 16;

/// Returns the fault for a body over the tenant's limit.
pub fn too_large(max: usize) -> Fault {
    Fault::over(FaultId::BodyTooLarge, "the body is larger than allowed", format_args!("{max} bytes"))
}

/// Returns the maximum size of an inflated pprof. If the tenant has no limit for profiles, the limit for bodies
/// applies.
pub(crate) fn max_inflated(limits: &Limits) -> usize {
    match limits.max_profile_size_bytes {
        0 => limits.body_limit_bytes().unwrap_or(MAX_INFLATED_BYTES).min(MAX_INFLATED_BYTES),
        n => usize::try_from(n).unwrap_or(MAX_INFLATED_BYTES).min(MAX_INFLATED_BYTES),
    }
}

/// Refuses a push whose profiles have `bytes` together when they are inflated, if that exceeds the limit for bodies.
pub fn check_total(bytes: usize, limits: &Limits) -> Result<(), Fault> {
    let max = limits.body_limit_bytes().unwrap_or(MAX_INFLATED_BYTES);
    if bytes > max { Err(too_large(max).at("the uncompressed profiles of the push")) } else { Ok(()) }
}

/// Returns the inflated size that a pprof declares, or its compressed size if that is implausible, as in a truncated file.
pub fn plausible_bytes(pprof: &[u8], limits: &Limits) -> usize {
    const MAX_RATIO: usize = 1000;
    let max = max_inflated(limits).min(pprof.len().saturating_mul(MAX_RATIO));
    Some(flamestore_pprof::declared_bytes(pprof)).filter(|declared| *declared <= max).unwrap_or(pprof.len().min(max))
}
