//! Validates decoded profiles.

use flamestore_model::{Fault, FaultId};

use crate::profile::{Profile, Spy};

/// Limits of one profile. 0: no limit. Limits that only truncate a profile are in `NormalizeOptions`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ProfileLimits {
    /// Maximum number of samples, before any are dropped or merged.
    pub max_samples: usize,
    /// Maximum number of labels of one sample, including numeric ones. A profile is rejected only if all samples exceed it.
    pub max_sample_labels: usize,
    /// The client type. Its known mistakes are accepted, because normalising repairs them.
    pub spy: Spy,
}

/// Rejects profiles that exceed `caps` (`samples_limit`, `sample_labels_limit`) or have a function without an id
/// (`malformed_profile`). All errors are of kind `Invalid`.
pub fn check(profile: &Profile, caps: &ProfileLimits) -> Result<(), Fault> {
    let (samples, max) = (profile.samples.len(), caps.max_samples);
    if max != 0 && samples > max {
        return Err(Fault::over(FaultId::TooManySamples, format_args!("the profile has {samples} samples"), max));
    }
    let fewest_labels = profile.samples.iter().map(|s| profile.labels_of(s).len()).min().unwrap_or(0);
    if caps.max_sample_labels != 0 && fewest_labels > caps.max_sample_labels {
        return Err(Fault::over(
            FaultId::TooManySampleLabels,
            format_args!("a sample has {fewest_labels} labels"),
            caps.max_sample_labels,
        ));
    }
    if profile.functions_lack_ids && caps.spy != Spy::Dotnet {
        return Err(Fault::of(FaultId::ProfileMalformed, "a function has id 0: number functions from 1"));
    }
    Ok(())
}
