//! Limits for decoding an upload.

use flamestore_model::{Fault, FaultId};
use flamestore_pprof::{Profile, decode_within};

/// The most samples of a profile that is read and then made to fit, unless its tenant may store more.
pub const MAX_READ_SAMPLES: usize = 500_000;
/// The columns of an oversized pprof may take so many times `max_profile_bytes`, as those of any other can.
const COLUMN_BYTES_PER_BYTE: usize = 16;

/// Limits of the decoders. A decoder needs at most sixteen times the size of the body or of `max_inflated_bytes`,
/// whichever is larger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DecodeLimits {
    /// Maximum size of an inflated body, form part or converted pprof in bytes.
    pub max_inflated_bytes: usize,
    /// The size to which an ingester reduces a pprof: `max_profile_size_bytes`. Decoders accept larger ones, but their tables
    /// of stacks are limited in proportion to it. 0: no separate limit.
    pub max_profile_bytes: usize,
    /// Maximum number of samples of a converted pprof, before it is reduced. 0: no separate limit.
    pub max_samples: usize,
    /// Maximum stack depth of a converted pprof in frames: `max_profile_stacktrace_depth`. Deeper stacks keep their
    /// leaf and their root side. 0: no separate limit.
    pub max_depth: usize,
    /// Maximum length of a name in the binary tree format in bytes: `max_profile_symbol_value_length`. 0: no separate
    /// limit.
    pub max_symbol_bytes: usize,
    /// Maximum number of thread pools that a profile of a flight recording names: `max_thread_pools`. 0: none.
    pub max_thread_pools: usize,
    /// For a recorder: the samples of a flight recording have the label `thread_id`.
    pub has_details: bool,
}

impl Default for DecodeLimits {
    fn default() -> Self {
        DecodeLimits {
            max_inflated_bytes: 64 << 20,
            max_profile_bytes: 4 << 20,
            max_samples: MAX_READ_SAMPLES,
            max_depth: 1_000,
            max_symbol_bytes: 65_535,
            max_thread_pools: 0,
            has_details: false,
        }
    }
}

impl DecodeLimits {
    /// Decodes an uploaded pprof. The errors are those of [`decode_within`].
    pub fn decode_pprof(&self, file: &[u8]) -> Result<Profile, Fault> {
        decode_within(file, self.max_inflated_bytes, self.max_column_bytes())
    }

    pub(crate) fn max_column_bytes(&self) -> usize {
        or_unlimited(self.max_profile_bytes).saturating_mul(COLUMN_BYTES_PER_BYTE)
    }
}

/// Converts 0, which means no limit, to `usize::MAX`.
pub(crate) fn or_unlimited(limit: usize) -> usize {
    if limit == 0 { usize::MAX } else { limit }
}

/// The remaining frames of a stack that was truncated to the depth limit, the leaf first.
pub(crate) struct TruncatedStack<'a, T> {
    /// The leaf, if the stack was truncated.
    pub(crate) leaf: Option<&'a T>,
    /// Whether [`flamestore_pprof::CUT_FRAME`] follows the leaf.
    pub(crate) has_cut_frame: bool,
    /// The frames at the root side, or all frames if the stack was not truncated.
    pub(crate) rest: &'a [T],
}

impl<'a, T> TruncatedStack<'a, T> {
    /// Truncates a stack to `max_depth` frames. 0: no limit.
    pub(crate) fn of(stack: &'a [T], max_depth: usize) -> Self {
        let max_depth = or_unlimited(max_depth);
        if stack.len() <= max_depth {
            return TruncatedStack { leaf: None, has_cut_frame: false, rest: stack };
        }
        let rest = stack.get(stack.len() - max_depth.saturating_sub(2)..).unwrap_or_default();
        TruncatedStack { leaf: stack.first(), has_cut_frame: max_depth >= 2, rest }
    }
}

/// The error for a profile that is too large to be read and reduced.
pub(crate) fn profile_too_large(caps: &DecodeLimits) -> Fault {
    let limit = format_args!("{} bytes", caps.max_profile_bytes);
    Fault::over(FaultId::ProfileTooLarge, "the profile would be many times larger than allowed", limit)
}
