//! Tests whether a change of the unexplained stacks is one of load.
//!
//! Load changes all work by one factor. A sum cannot show that: a few functions that grew too little to be causes raise it too.

use crate::sides::Sides;

/// The number of groups of neighbouring stacks, if there are enough samples.
const GROUPS: f64 = 32.0;
/// A group is so large that the change is this many standard deviations of its sampling.
const MIN_SCORE: f64 = 4.0;
/// The part of the baseline that must have moved.
const MIN_MOVED: f64 = 0.5;

/// The stacks that no cause explains, and the facts that judge them.
pub(crate) struct Rest<'a> {
    /// The self values in the order of a depth-first walk, so that neighbours belong to the same code.
    pub(crate) stacks: &'a [Sides<f64>],
    /// The left value of the causes that grew or shrank, and of work in the background. They say nothing about load.
    pub(crate) changed: f64,
    /// The left value of all stacks.
    pub(crate) whole: f64,
    /// The ratio between the sides at equal cost.
    pub(crate) expected: f64,
    /// The value of one sample.
    pub(crate) weight: f64,
}

impl Rest<'_> {
    /// Returns whether most of the baseline is nearer to a change by `factor` than to no change.
    pub(crate) fn has_moved_by(&self, factor: f64) -> bool {
        let change = factor.ln();
        // The groups are cut by both sides, because a cut by one side would bias their ratios.
        let size_of = |values: Sides<f64>| (values.before + values.after / (self.expected * factor)) / 2.0;
        let size: f64 = self.stacks.iter().map(|stack| size_of(*stack)).sum();
        let variance = self.weight * (1.0 + 1.0 / (self.expected * factor));
        let min_size = (size / GROUPS).max(variance * (MIN_SCORE / change).powi(2));
        let mut groups: Vec<Sides<f64>> = vec![Sides::ZERO];
        let mut remaining = size;
        for stack in self.stacks {
            let last = groups.len() - 1;
            groups[last] += *stack;
            remaining -= size_of(*stack);
            if size_of(groups[last]) >= min_size && remaining >= min_size / 2.0 {
                groups.push(Sides::ZERO);
            }
        }
        let has_moved = |group: &&Sides<f64>| (group.ratio() / self.expected).ln() / change > 0.5;
        let moved: f64 = groups.iter().filter(has_moved).map(|group| group.before).sum();
        // If most of the baseline has causes, the rest is too small to speak for it.
        moved > MIN_MOVED * (self.whole - self.changed) && moved >= MIN_MOVED * MIN_MOVED * self.whole
    }
}
