//! Size limits of uploads.

use flamestore_formats::DecodeLimits;
use flamestore_formats::caps::MAX_READ_SAMPLES;
use flamestore_limits::Limits;
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::FitLimits;

/// Maximum size of an inflated pprof. Higher configured limits have no effect.
pub const MAX_INFLATED_BYTES: usize = 1 << 30;
/// Maximum memory for decoding an upload, as a multiple of its size. `flamestore-formats` guarantees this limit.
pub const DECODED: usize = 16;
/// Maximum inflated size of an upload, as a multiple of the maximum size of a stored profile. A recording can contain many
/// profiles, and an oversized one is made to fit.
const INFLATED_PER_PROFILE: usize = 16;

/// Returns the fault for a body over the tenant's limit.
pub fn too_large(max: usize) -> Fault {
    Fault::over(FaultId::BodyTooLarge, "the body is larger than allowed", format_args!("{max} bytes"))
}

/// Returns the limits of what is read for a tenant.
pub fn decode_limits(limits: &Limits) -> DecodeLimits {
    let clamp = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
    let max_profile_bytes = clamp(limits.max_profile_size_bytes).min(MAX_INFLATED_BYTES);
    DecodeLimits {
        max_inflated_bytes: match max_profile_bytes {
            0 => max_inflated(limits),
            bytes => bytes.saturating_mul(INFLATED_PER_PROFILE).min(MAX_INFLATED_BYTES),
        },
        max_profile_bytes,
        max_samples: fit_limits(limits).max_samples.max(MAX_READ_SAMPLES),
        max_depth: clamp(limits.max_profile_stacktrace_depth),
        max_symbol_bytes: clamp(limits.max_profile_symbol_value_length),
        max_thread_pools: clamp(limits.max_thread_pools),
        has_details: false,
    }
}

/// Returns the limits of what is stored for a tenant.
pub(crate) fn fit_limits(limits: &Limits) -> FitLimits {
    let max_samples = match limits.max_profile_stacktrace_samples {
        0 => usize::MAX,
        max => usize::try_from(max).unwrap_or(usize::MAX),
    };
    FitLimits { max_samples, max_bytes: max_inflated(limits) }
}

/// Returns the maximum inflated size of a stored pprof. If the tenant has no limit for profiles, the limit for bodies
/// applies.
fn max_inflated(limits: &Limits) -> usize {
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

/// Returns the inflated size that a pprof declares, or its compressed size if that is implausible, as in a truncated file,
/// or above the limit of a profile.
pub fn plausible_bytes(pprof: &[u8], limits: &Limits) -> usize {
    const MAX_RATIO: usize = 1000;
    let max = max_inflated(limits).min(pprof.len().saturating_mul(MAX_RATIO));
    Some(flamestore_pprof::declared_bytes(pprof)).filter(|declared| *declared <= max).unwrap_or(pprof.len().min(max))
}
