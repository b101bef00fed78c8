//! The integrals of one group over the steps of a range, and the means that follow from them.

use serde::{Deserialize, Serialize};

use super::extent::{Extent, MILLISECOND, Steps, unite};
use super::{QuantityPoint, QuantitySeries, StepExemplar, Summary};
use crate::summary::LoadRow;

/// The integrals of one step.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(from = "[f64; 3]", into = "[f64; 3]")]
struct Cell {
    /// The rate or level, times seconds.
    amount: f64,
    /// The seconds in which instances were alive, summed over the instances.
    alive: f64,
    /// The part of `alive` for which they have profiles.
    profiled: f64,
}

/// Cells are most of a message, so they have no field names.
impl From<Cell> for [f64; 3] {
    fn from(Cell { amount, alive, profiled }: Cell) -> Self {
        [amount, alive, profiled]
    }
}

impl From<[f64; 3]> for Cell {
    fn from([amount, alive, profiled]: [f64; 3]) -> Self {
        Cell { amount, alive, profiled }
    }
}

/// The times of one instance within a range. Each extent has a number of instances.
#[derive(Debug, Default)]
pub(super) struct Presence {
    pub(super) alive: Vec<(Extent, f64)>,
    pub(super) profiled: Vec<(Extent, f64)>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Totals {
    steps: Steps,
    cells: Vec<Cell>,
    /// The exemplar of each step with its amount. Empty if none are requested.
    exemplars: Vec<Option<(f64, StepExemplar)>>,
    /// The time in which any instance is alive.
    covered: Vec<Extent>,
    sum: f64,
    profiles: u64,
}

impl Totals {
    pub(super) fn new(steps: Steps, exemplars: bool) -> Self {
        let exemplars = if exemplars { vec![None; steps.count()] } else { Vec::new() };
        let cells = vec![Cell::default(); steps.count()];
        Totals { steps, cells, exemplars, covered: Vec::new(), sum: 0.0, profiles: 0 }
    }

    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.cells) + size_of_val(&*self.exemplars) + size_of_val(&*self.covered)
    }

    pub(super) fn has_data(&self) -> bool {
        self.cells.iter().any(|cell| cell.profiled > 0.0)
    }

    pub(super) fn covered(&self) -> &[Extent] {
        &self.covered
    }

    pub(super) fn amount(&self) -> f64 {
        self.cells.iter().map(|cell| cell.amount).sum()
    }

    /// Counts a profile that starts in the range.
    pub(super) fn count(&mut self, total: i64) {
        self.sum += total as f64;
        self.profiles += 1;
    }

    /// Adds a rate or level that holds for some seconds of some steps.
    pub(super) fn add(&mut self, overlaps: &[(usize, f64)], value: f64, profile: StepExemplar) {
        for &(step, seconds) in overlaps {
            let amount = value * seconds;
            self.cells[step].amount += amount;
            self.offer_exemplar(step, amount, profile);
        }
    }

    fn offer_exemplar(&mut self, step: usize, amount: f64, profile: StepExemplar) {
        if let Some(best) = self.exemplars.get_mut(step)
            && best.is_none_or(|(most, known)| (amount, known.profile_id) > (most, profile.profile_id))
        {
            *best = Some((amount, profile));
        }
    }

    pub(super) fn add_instance(&mut self, presence: &Presence) {
        for (extent, instances) in &presence.alive {
            self.steps.overlaps(*extent).for_each(|(step, seconds)| self.cells[step].alive += instances * seconds);
            self.cover(*extent);
        }
        for (extent, instances) in &presence.profiled {
            self.steps.overlaps(*extent).for_each(|(step, seconds)| self.cells[step].profiled += instances * seconds);
        }
    }

    pub(super) fn add_loads(&mut self, window: Extent, loads: &[LoadRow]) {
        for load in loads {
            let whole = Extent { from: load.from_nanos, until: load.until_nanos };
            let Some(extent) = whole.cut(window) else { continue };
            for (step, seconds) in self.steps.overlaps(extent) {
                let (cell, share) = (&mut self.cells[step], seconds / whole.seconds());
                cell.amount += load.amount * share;
                cell.alive += load.instance_seconds * share;
                cell.profiled += load.profiled_seconds * share;
            }
            if window.contains(whole.from) {
                self.sum += load.total as f64;
                self.profiles += load.profiles;
            }
            self.cover(extent);
        }
    }

    fn cover(&mut self, extent: Extent) {
        if let Some(last) = self.covered.last_mut().filter(|last| last.until == extent.from) {
            last.until = extent.until;
            return;
        }
        if self.covered.len() == self.covered.capacity() {
            unite(&mut self.covered);
            self.covered.reserve(self.covered.len());
        }
        self.covered.push(extent);
    }

    /// Adds the totals of other profiles.
    pub(super) fn merge(&mut self, other: &Totals) {
        for (cell, other) in self.cells.iter_mut().zip(&other.cells) {
            cell.amount += other.amount;
            cell.alive += other.alive;
            cell.profiled += other.profiled;
        }
        for (step, (amount, profile)) in other.exemplars.iter().enumerate().filter_map(|(at, it)| Some((at, (*it)?))) {
            self.offer_exemplar(step, amount, profile);
        }
        other.covered.iter().for_each(|extent| self.cover(*extent));
        self.sum += other.sum;
        self.profiles += other.profiles;
    }

    /// Limits the counts of merged groups to those of `all`, because an instance can be in several groups.
    pub(super) fn limit_to(&mut self, all: &Totals) {
        for (cell, all) in self.cells.iter_mut().zip(&all.cells) {
            cell.alive = cell.alive.min(all.alive);
            cell.profiled = cell.profiled.min(all.profiled);
        }
        self.profiles = self.profiles.min(all.profiles);
    }

    /// Returns the series without labels. `whole_amount` is the amount of the whole selection.
    pub(super) fn finish(mut self, whole_amount: f64, has_steps: bool) -> QuantitySeries {
        unite(&mut self.covered);
        let (Some(first), Some(last)) = (self.covered.first(), self.covered.last()) else {
            return QuantitySeries::default();
        };
        let points = if has_steps { self.points() } else { Vec::new() };
        let (amount, covered_seconds) = (self.amount(), self.covered.iter().map(|extent| extent.seconds()).sum());
        let alive = self.cells.iter().map(|cell| cell.alive).sum();
        let profiled_seconds = self.cells.iter().map(|cell| cell.profiled).sum();
        let summary = Summary {
            mean: ratio(amount, covered_seconds),
            per_instance: ratio(amount, alive),
            instances: ratio(alive, covered_seconds),
            coverage: (ratio(covered_seconds, self.steps.range.seconds()) * ratio(profiled_seconds, alive)).min(1.0),
            covered_seconds,
            profiled_seconds,
            share: ratio(amount, whole_amount),
            sum: self.sum,
            profiles: self.profiles,
            first_ms: first.from.div_euclid(MILLISECOND),
            last_ms: last.until.div_euclid(MILLISECOND),
            highest: points.iter().map(|point| point.value).fold(0.0, f64::max),
            deviation: deviation(&points),
        };
        QuantitySeries { labels: Vec::new(), summary, points }
    }

    fn points(&self) -> Vec<QuantityPoint> {
        let mut covered = vec![0.0; self.cells.len()];
        for (step, seconds) in self.covered.iter().flat_map(|extent| self.steps.overlaps(*extent)) {
            covered[step] += seconds;
        }
        let point = |(step, cell): (usize, &Cell)| QuantityPoint {
            time_ms: self.steps.start_of(step).div_euclid(MILLISECOND),
            value: ratio(cell.amount, covered[step]),
            instances: ratio(cell.alive, covered[step]),
            annotations: Vec::new(),
            exemplar: self.exemplars.get(step).copied().flatten().map(|(_, exemplar)| exemplar),
        };
        self.cells.iter().enumerate().filter(|(_, cell)| cell.profiled > 0.0).map(point).collect()
    }
}

/// Divides, with 0 for a division by 0.
pub(super) fn ratio(a: f64, b: f64) -> f64 {
    if b > 0.0 { a / b } else { 0.0 }
}

fn deviation(points: &[QuantityPoint]) -> f64 {
    let count = points.len() as f64;
    let mean = ratio(points.iter().map(|point| point.value).sum(), count);
    ratio(points.iter().map(|point| (point.value - mean).powi(2)).sum(), count).sqrt()
}
