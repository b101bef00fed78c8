//! Compares work instead of names: a function that replaces others below its caller changes only by the difference.

use super::{Finding, Search};
use crate::noise::{LARGE_CHANGE, deviance, sums_of, without};
use crate::stacks::{ROOT, excess};

/// A function with a smaller part of a change is not recorded for it.
pub(super) const MIN_PART: f64 = 0.1;
/// The other stacks of a caller were replaced if their smaller side has at most this part of the larger one. A change of the
/// request mix rarely does that.
const MAX_REMAINING: f64 = 0.75;
/// The squared z-score of their change.
const MIN_EVIDENCE: f64 = 4.0;

impl Search<'_> {
    /// Reduces each finding to its part of the change below its place. Returns those of which only noise remains, each with
    /// its place.
    pub(super) fn subtract_replaced(&mut self, findings: &[usize], scale: f64) -> Vec<(usize, u32)> {
        let rest = self.whole();
        let change = |finding: &Finding| excess(finding.best.values(), scale);
        let replaced_part = |i: &usize| {
            let place = self.findings[*i].place;
            let sign = change(&self.findings[*i]).signum();
            let alike = findings.iter().map(|other| &self.findings[*other]).filter(|other| change(other) * sign > 0.0);
            let mut others = self.totals[place as usize];
            let mut together = 0.0;
            for other in alike {
                let part = other.within.iter().find(|(it, _)| *it == place).map_or(0.0, |(_, part)| part.min(1.0));
                others = without(others, other.best.set.map(|sum| sum * part));
                together += part * change(other);
            }
            let [left, right] = [others[0] * scale, others[1]];
            // Work that has changed together with much more outside its place was not replaced there.
            let has_changed_alike = |other: &Finding| {
                let [old, new] = other.best.values();
                let factors = (right / left) / (new / (old * scale));
                change(other) * sign < 0.0
                    && other.within.iter().any(|(it, part)| *it == place && *part <= MAX_REMAINING)
                    && others[0] <= MAX_REMAINING * old
                    && factors.min(1.0 / factors) >= MAX_REMAINING
            };
            // Work that has kept its cost is still done, whatever the rest does.
            let has_other_cost = excess([others[0], others[1]], self.expected_scale) * sign < 0.0;
            // A small change is more likely another choice of a compiler, so its share alone decides.
            let is_small = change(&self.findings[*i]).abs() < LARGE_CHANGE * self.totals[ROOT as usize][0];
            let has_given_way =
                || has_other_cost && !findings.iter().any(|other| has_changed_alike(&self.findings[*other]));
            let is_replaced = self.is_specific(place)
                && (is_small || has_given_way())
                && left.min(right) <= MAX_REMAINING * left.max(right)
                && deviance(others, rest) >= MIN_EVIDENCE * self.noise.weight;
            if is_replaced && together != 0.0 {
                (-excess([others[0], others[1]], scale) / together).min(1.0)
            } else {
                0.0
            }
        };
        let parts: Vec<f64> = findings.iter().map(replaced_part).collect();
        let mut moved = Vec::new();
        for (i, part) in findings.iter().zip(parts).filter(|(_, part)| *part >= MIN_PART) {
            let finding = &mut self.findings[*i];
            let [left, right] = finding.best.values();
            let replaced = part * change(finding);
            let net = sums_of([left + replaced.max(0.0), right - replaced.min(0.0) * scale]);
            // Both sides have this work now, so it has the noise of such stacks.
            let dispersion = finding.best.dispersion.max(self.noise.dispersion(finding.best.key, net, rest));
            if deviance(net, rest) < self.noise.threshold * dispersion {
                moved.push((*i, finding.place));
            } else {
                finding.best.set = net;
                finding.replaced = replaced.max(0.0);
            }
        }
        moved
    }
}
