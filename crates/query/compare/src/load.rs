//! Tests whether a change of the unexplained stacks is one of load.
//!
//! Load changes all work by one factor. A sum cannot show that: a few functions that grew too little to be causes raise it too.
//! So the stacks are divided into groups of neighbours, and each group votes with its size. If the sum has grown by 20 %, a
//! group that has gained 15 % votes for load, and one that has gained 5 % against it.

use crate::sides::Sides;

/// The number of groups, if there are enough samples. If a third of the stacks gain two thirds, each within its
/// noise, the sum grows by 22 %. But most groups have not moved, so that is no load.
const GROUPS: f64 = 32.0;
/// A group is so large that the change is this many standard deviations of its sampling. If 30 stacks with 60 samples each
/// gain 10 % together, chance decides which of them gain. They form one group, and that is load.
const MIN_SCORE: f64 = 4.0;
/// The part of the stacks without a cause that must have moved. If causes have 90 % of the baseline, the rest is too small to
/// speak for it, so the square of this part must also have moved of all stacks.
const MIN_MOVED: f64 = 0.5;

/// The stacks that no cause explains, and the facts that judge them.
pub(crate) struct Rest<'a> {
    /// The self values in the order of a depth-first walk, so that neighbours belong to the same code.
    pub(crate) stacks: &'a [Sides<f64>],
    /// The left value of the causes that grew or shrank, and of work in the background. They say nothing about load.
    pub(crate) excluded: f64,
    /// The left value of all stacks.
    pub(crate) baseline: f64,
    /// The ratio between the sides at equal cost.
    pub(crate) expected_scale: f64,
    /// The value of one sample.
    pub(crate) sample_weight: f64,
}

impl Rest<'_> {
    /// Returns whether most of the baseline is nearer to a change by `factor` than to no change.
    pub(crate) fn has_moved_by(&self, factor: f64) -> bool {
        let has_moved = |group: &&Sides<f64>| (group.ratio() / self.expected_scale).ln() / factor.ln() > 0.5;
        let moved: f64 = self.groups(factor).iter().filter(has_moved).map(|group| group.before).sum();
        moved > MIN_MOVED * (self.baseline - self.excluded) && moved >= MIN_MOVED * MIN_MOVED * self.baseline
    }

    /// Sums neighbouring stacks to groups that are large enough to show a change by `factor`.
    fn groups(&self, factor: f64) -> Vec<Sides<f64>> {
        let scale = self.expected_scale * factor;
        // The groups are cut by both sides, because a cut by one side would bias their ratios.
        let size_of = |values: Sides<f64>| (values.before + values.after / scale) / 2.0;
        let mut remaining: f64 = self.stacks.iter().map(|stack| size_of(*stack)).sum();
        let variance = self.sample_weight * (1.0 + 1.0 / scale);
        let min_size = (remaining / GROUPS).max(variance * (MIN_SCORE / factor.ln()).powi(2));
        let mut groups = Vec::new();
        let mut group = Sides::ZERO;
        for stack in self.stacks {
            group += *stack;
            remaining -= size_of(*stack);
            if size_of(group) >= min_size && remaining >= min_size / 2.0 {
                groups.push(std::mem::take(&mut group));
            }
        }
        groups.push(group);
        groups
    }
}
