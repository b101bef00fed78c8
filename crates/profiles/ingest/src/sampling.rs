//! Decides which profiles of sampled usage groups are stored.

use flamestore_clock::Rng;
use flamestore_limits::{Limits, UsageGroup};

/// The sampling decision for a profile.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Verdict<'a> {
    /// The profile is stored, because its usage groups are not sampled.
    Kept,
    /// The profile is stored as a sample of this usage group.
    Sampled {
        usage_group: &'a str,
        /// Fraction of the profiles that are stored, less than 1.
        probability: f64,
    },
    /// The profile is dropped.
    Dropped,
}

/// Decides randomly for one profile with these usage groups.
pub(crate) fn verdict<'a>(limits: &Limits, groups: &'a [UsageGroup<'_>], rng: &dyn Rng) -> Verdict<'a> {
    match limits.distributor_sampling.as_ref().and_then(|sampling| sampling.share_of(groups)) {
        Some((_, share)) if fraction(rng.next_u64()) >= share => Verdict::Dropped,
        Some((usage_group, probability)) if probability < 1.0 => Verdict::Sampled { usage_group, probability },
        _ => Verdict::Kept,
    }
}

/// Converts random bits to a uniform number in [0, 1).
fn fraction(bits: u64) -> f64 {
    (bits >> 11) as f64 / (1_u64 << 53) as f64
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_clock::SeededRng;
    use serde_json::json;

    #[test]
    fn profiles_are_kept_with_the_configured_probability() {
        let rng = SeededRng::new(7);
        let count = |group: &'static str, expected: Verdict<'static>| {
            let mut limits = Limits::default();
            let shares = json!({"usage_groups": {"none": {"probability": 0}, "third": {"probability": 0.3},
                "all": {"probability": 1}}});
            limits.set("distributor_sampling", &shares).unwrap();
            (0..10_000).filter(|_| verdict(&limits, &[group.into()], &rng) == expected).count()
        };
        assert_eq!(count("none", Verdict::Dropped), 10_000);
        assert_eq!((count("all", Verdict::Kept), count("unnamed", Verdict::Kept)), (10_000, 10_000));
        let third = count("third", Verdict::Sampled { usage_group: "third", probability: 0.3 });
        assert!((2_800..3_200).contains(&third), "{third}");
    }
}
