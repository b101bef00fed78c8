//! Compares work instead of names: a function that replaces others below its caller changes only by the difference.

use super::{Attribution, Search};
use crate::noise::{LARGE_CHANGE, Sums, deviance};
use crate::sides::Sides;
use crate::stacks::{ROOT, excess};

/// A function with this part of a change is recorded for it, and follows it even if its own change is within noise.
pub(crate) const MIN_PART: f64 = 0.1;
/// The other stacks of a caller were replaced if their smaller side has at most this part of the larger one. A change of the
/// request mix rarely does that.
const MAX_REMAINING: f64 = 0.75;
/// The squared z-score of their change.
const MIN_EVIDENCE: f64 = 4.0;

/// An attribution, with its own function if both sides have that.
struct Owned<'a> {
    attribution: &'a Attribution,
    lasting_owner: Option<u32>,
}

/// The stacks of a place, as one of its attributions sees them.
#[derive(Clone, Copy)]
struct Changes {
    place: u32,
    /// The change of all attributions of the same direction there.
    alike: f64,
    /// The stacks that may make up for it.
    others: Sums,
}

impl Owned<'_> {
    /// Returns whether two attributions are in separate own functions. Neither is new or gone, so none has replaced the other.
    fn is_beside(&self, other: &Owned<'_>) -> bool {
        self.lasting_owner.zip(other.lasting_owner).is_some_and(|(owner, other_owner)| {
            self.attribution.part_within(other_owner).is_none() && other.attribution.part_within(owner).is_none()
        })
    }
}

impl Search<'_> {
    /// Reduces each attribution to its part of the change below its place. Returns those of which only noise remains, each with
    /// its place. `rest` has the stacks that show the load.
    pub(super) fn subtract_replaced(&mut self, attributions: &[usize], rest: Sums) -> Vec<(usize, u32)> {
        let scale = rest.values().ratio();
        let owned: Vec<Owned<'_>> = attributions.iter().map(|i| self.owned(*i, scale)).collect();
        let parts = Vec::from_iter(owned.iter().map(|one| self.largest_replaced_part(one, &owned, rest)));
        let mut moved = Vec::new();
        for (i, (place, part)) in attributions.iter().zip(parts).filter(|(_, (_, part))| *part >= MIN_PART) {
            let attribution = &mut self.attributions[*i];
            let Sides { before, after } = attribution.best.values();
            let replaced = part * attribution.change(scale);
            let net = Sums::of(Sides { before: before + replaced.max(0.0), after: after - replaced.min(0.0) * scale });
            // Both sides have this work now, so it has the noise of such stacks.
            let dispersion = attribution.best.dispersion.max(self.noise.dispersion(attribution.best.key, net, rest));
            let remaining = (attribution.change(scale) - replaced).abs();
            let is_mostly_new = remaining > replaced.abs().max(LARGE_CHANGE * self.totals[ROOT as usize].before);
            if !is_mostly_new && deviance(net, rest) < self.noise.threshold * dispersion {
                moved.push((*i, place));
            } else {
                attribution.best.set = net;
                attribution.replaced = replaced.max(0.0);
            }
        }
        moved
    }

    fn owned(&self, index: usize, scale: f64) -> Owned<'_> {
        let attribution = &self.attributions[index];
        let lasting_owner =
            self.owner_of(index, scale).filter(|owner| !self.totals[*owner as usize].values().has_empty_side());
        Owned { attribution, lasting_owner }
    }

    /// Returns the place that makes up for most of an attribution, and that part.
    fn largest_replaced_part(&self, one: &Owned<'_>, all: &[Owned<'_>], rest: Sums) -> (u32, f64) {
        let place = one.attribution.place;
        let nearest = (place, self.replaced_part(one.attribution, self.changes_below(one, place, all, rest), rest));
        let in_owner = |owner| (owner, self.replaced_part(one.attribution, self.changes_in(owner, one, rest), rest));
        one.lasting_owner.map(in_owner).filter(|(_, part)| *part >= nearest.1).unwrap_or(nearest)
    }

    /// Divides the stacks for which an own function is responsible, however large it is. Its own callees do not count.
    fn changes_in(&self, owner: u32, one: &Owned<'_>, rest: Sums) -> Changes {
        let scale = rest.values().ratio();
        let is_alike =
            |other: u16| self.attributions[usize::from(other)].change(scale) * one.attribution.change(scale) > 0.0;
        let mut changes = Changes { place: owner, alike: 0.0, others: Sums::ZERO };
        for node in (1..self.stacks.len()).filter(|node| self.locator.owner(*node) == Some(owner)) {
            let values = self.stacks.self_values[node];
            if self.explained_by[node].is_some_and(is_alike) {
                changes.alike += excess(values, scale);
            } else {
                changes.others += Sums::of(values);
            }
        }
        changes
    }

    /// Divides all stacks of a caller of an attribution.
    fn changes_below(&self, one: &Owned<'_>, place: u32, all: &[Owned<'_>], rest: Sums) -> Changes {
        let scale = rest.values().ratio();
        let attribution = one.attribution;
        let sign = attribution.change(scale).signum();
        let mut others = self.totals[place as usize];
        let mut together = 0.0;
        for alike in all.iter().map(|other| other.attribution).filter(|other| other.change(scale) * sign > 0.0) {
            let part = alike.part_within(place).map_or(0.0, |part| part.min(1.0));
            others = others.without(alike.best.set.times(part));
            together += part * alike.change(scale);
        }
        let is_small = self.is_small(attribution, scale);
        // Work that has also changed far outside the place was not replaced there.
        let max_part = MAX_REMAINING * attribution.part_within(place).unwrap_or(0.0);
        for opposite in all.iter().filter(|other| other.attribution.change(scale) * sign < 0.0) {
            if let Some(part) = opposite.attribution.part_within(place)
                && ((!is_small && part <= max_part) || one.is_beside(opposite))
            {
                others = others.without(opposite.attribution.best.set.times(part));
            }
        }
        Changes { place, alike: together, others }
    }

    /// A small change is more likely another choice of a compiler, so its share alone decides.
    fn is_small(&self, attribution: &Attribution, scale: f64) -> bool {
        attribution.change(scale).abs() < LARGE_CHANGE * self.totals[ROOT as usize].before
    }

    /// Returns the part of the change of an attribution that the other stacks of a place make up for.
    fn replaced_part(&self, attribution: &Attribution, Changes { place, alike, others }: Changes, rest: Sums) -> f64 {
        let scale = rest.values().ratio();
        let sign = attribution.change(scale).signum();
        let scaled = Sides { before: others.before * scale, after: others.after };
        // Work that has kept its cost is still done, whatever the rest does.
        let has_other_cost = excess(others.values(), self.expected_scale) * sign < 0.0;
        let is_replaced = place != ROOT
            && (self.is_small(attribution, scale) || has_other_cost)
            && scaled.before.min(scaled.after) <= MAX_REMAINING * scaled.before.max(scaled.after)
            && deviance(others, rest) >= MIN_EVIDENCE * self.noise.weight
            && !self.locator.are_all_requests(place, &self.locator.within(Sides::both(place)));
        if is_replaced && alike != 0.0 { (-excess(others.values(), scale) / alike).min(1.0) } else { 0.0 }
    }
}
