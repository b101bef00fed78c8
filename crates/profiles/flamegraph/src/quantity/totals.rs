//! The integrals of one group over the steps of a range, and the means that follow from them.

use flamestore_model::ProfileId;
use flamestore_model::marks::Marks;
use flamestore_model::time::MILLISECOND_NANOS;
use serde::{Deserialize, Serialize};

use super::extent::{NanosRange, Steps, cover, unite};
use super::instance::{Instance, Part};
use super::placement::Placement;
use super::presence::Presence;
use super::{QuantityKind, QuantityOptions, QuantityPoint, QuantitySeries, StepExemplar, Summary, is_short_run};
use crate::summary::LoadRow;

/// The integrals of one step.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
#[serde(from = "[f64; 3]", into = "[f64; 3]")]
struct Cell {
    /// The rate or level, times seconds.
    amount: f64,
    /// `profiled`, and the seconds in which instances lack data while others of their service have some.
    alive: f64,
    /// The seconds in which instances ran, summed over the instances.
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

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Totals {
    steps: Steps,
    cells: Vec<Cell>,
    /// The exemplar of each step with its amount. Empty if none are requested.
    exemplars: Vec<Option<(f64, StepExemplar)>>,
    /// Only the process that adds the instances needs it.
    #[serde(skip)]
    wants_exemplar_labels: bool,
    /// The time in which any instance ran.
    covered: Vec<NanosRange>,
    /// The part of the amounts that was not measured.
    #[serde(default)]
    estimated: f64,
    sum: f64,
    profiles: u64,
    #[serde(flatten)]
    pub(super) marks: Marks,
}

impl Totals {
    pub(super) fn new(steps: Steps, options: &QuantityOptions) -> Self {
        let exemplars = if options.exemplars { vec![None; steps.count()] } else { Vec::new() };
        let cells = vec![Cell::default(); steps.count()];
        Totals {
            steps,
            cells,
            exemplars,
            wants_exemplar_labels: options.exemplar_labels,
            covered: Vec::new(),
            estimated: 0.0,
            sum: 0.0,
            profiles: 0,
            marks: Marks::default(),
        }
    }

    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>() + size_of_val(&*self.cells) + size_of_val(&*self.exemplars) + size_of_val(&*self.covered)
    }

    pub(super) fn has_data(&self) -> bool {
        !self.covered.is_empty()
    }

    pub(super) fn covered(&self) -> &[NanosRange] {
        &self.covered
    }

    pub(super) fn amount(&self) -> f64 {
        self.cells.iter().map(|cell| cell.amount).sum()
    }

    /// Adds an instance with some parts of its profiles. Its window must be within the range.
    pub(super) fn add_instance(&mut self, instance: &Instance<'_>, placements: &[Placement], parts: &[Part]) {
        self.add_presence(&instance.presence);
        let mut sum = 0.0;
        let mut profiles = 0;
        for &part in parts {
            let reading = &instance.readings[part.reading as usize];
            if instance.contains(reading.time) {
                sum += part.total as f64;
                profiles += 1;
            }
            let Placement { step, seconds, more_steps, last_seconds } = placements[part.reading as usize];
            if seconds > 0.0 {
                self.add_part(instance, part, step as usize, seconds);
            }
            for more in 0..more_steps {
                let seconds = if more + 1 < more_steps { self.steps.seconds() } else { last_seconds };
                self.add_part(instance, part, (step + more + 1) as usize, seconds);
            }
        }
        self.sum += sum;
        self.profiles += profiles;
    }

    /// Adds a rate or level that holds for some seconds of a step.
    #[inline(always)]
    fn add_part(&mut self, instance: &Instance<'_>, part: Part, step: usize, seconds: f64) {
        let reading = &instance.readings[part.reading as usize];
        let amount = part.total as f64 * reading.factor * seconds;
        self.cells[step].amount += amount;
        self.estimated += amount * (1.0 - reading.measured_share);
        self.marks |= reading.marks;
        if !self.exemplars.is_empty() && self.is_new_exemplar(step, amount, instance.profile_of(part).id) {
            self.exemplars[step] = Some((amount, self.exemplar_of(instance, part)));
        }
    }

    fn is_new_exemplar(&self, step: usize, amount: f64, id: ProfileId) -> bool {
        match self.exemplars.get(step) {
            Some(Some((most, known))) => (amount, known.profile_id) > (*most, id),
            Some(None) => true,
            None => false,
        }
    }

    fn exemplar_of(&self, instance: &Instance<'_>, part: Part) -> StepExemplar {
        let reading = &instance.readings[part.reading as usize];
        StepExemplar {
            profile_id: instance.profile_of(part).id,
            time_ms: reading.time.div_euclid(MILLISECOND_NANOS),
            total: part.total,
            value: Some(part.total as f64 * reading.factor),
            labels: if self.wants_exemplar_labels { instance.labels_of(part) } else { None },
        }
    }

    fn add_presence(&mut self, presence: &Presence) {
        for (extent, instances) in &presence.running {
            for (step, seconds) in self.steps.overlaps(*extent) {
                self.cells[step].profiled += instances * seconds;
                self.cells[step].alive += instances * seconds;
            }
        }
        presence.covered.iter().for_each(|extent| cover(&mut self.covered, *extent));
    }

    /// Adds a time in which an instance lacks data while another one of its service has some.
    pub(super) fn add_missing(&mut self, gap: NanosRange) {
        for (step, seconds) in self.steps.overlaps(gap) {
            self.cells[step].alive += seconds;
        }
    }

    pub(super) fn add_loads(&mut self, window: NanosRange, loads: &[LoadRow], marks: Marks) {
        for load in loads {
            let whole = NanosRange { from: load.from_nanos, until: load.until_nanos };
            if window.contains(whole.from) {
                self.sum += load.total as f64;
                self.profiles += load.profiles;
            }
            let Some(extent) = whole.cut(window) else { continue };
            for (step, seconds) in self.steps.overlaps(extent) {
                let cell = &mut self.cells[step];
                let share = seconds / whole.seconds();
                cell.amount += load.amount * share;
                cell.alive += load.instance_seconds * share;
                cell.profiled += load.profiled_seconds * share;
                self.estimated += (load.amount - load.measured_amount) * share;
            }
            if !load.is_gap() {
                self.marks |= marks;
                cover(&mut self.covered, extent);
            }
        }
    }

    /// Adds the totals of other profiles.
    pub(super) fn merge(&mut self, other: &Totals) {
        for (cell, other) in self.cells.iter_mut().zip(&other.cells) {
            cell.amount += other.amount;
            cell.alive += other.alive;
            cell.profiled += other.profiled;
        }
        for (step, exemplar) in other.exemplars.iter().enumerate() {
            if let Some((amount, profile)) = exemplar
                && self.is_new_exemplar(step, *amount, profile.profile_id)
            {
                self.exemplars[step].clone_from(exemplar);
            }
        }
        other.covered.iter().for_each(|extent| cover(&mut self.covered, *extent));
        self.estimated += other.estimated;
        self.marks |= other.marks;
        self.sum += other.sum;
        self.profiles += other.profiles;
    }

    /// Keeps the amounts and the covered time, because other totals count the same instances.
    pub(super) fn forget_instances(&mut self) {
        self.cells.iter_mut().for_each(|cell| *cell = Cell { amount: cell.amount, ..Cell::default() });
        self.profiles = 0;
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
    pub(super) fn finish(mut self, kind: QuantityKind, whole_amount: f64, has_steps: bool) -> QuantitySeries {
        unite(&mut self.covered);
        let (Some(first), Some(last)) = (self.covered.first(), self.covered.last()) else {
            return QuantitySeries::default();
        };
        let points = if has_steps { self.points() } else { Vec::new() };
        let amount = self.amount();
        let covered_seconds = self.covered.iter().map(|extent| extent.seconds()).sum();
        let alive: f64 = self.cells.iter().map(|cell| cell.alive).sum();
        let profiled_seconds = self.cells.iter().map(|cell| cell.profiled).sum();
        let range_seconds = self.steps.range.seconds();
        let with_data = if alive > 0.0 { profiled_seconds / alive } else { 1.0 };
        let first_ms = first.from.div_euclid(MILLISECOND_NANOS);
        let last_ms = last.until.div_euclid(MILLISECOND_NANOS);
        let mut summary = Summary {
            amount,
            measured_amount: (amount - self.estimated).max(0.0),
            range_seconds,
            is_short_run: kind == QuantityKind::Rate && is_short_run(first_ms, last_ms, range_seconds),
            mean: ratio(amount, covered_seconds),
            per_instance: ratio(amount, profiled_seconds),
            instances: ratio(profiled_seconds, covered_seconds),
            coverage: ratio(covered_seconds, range_seconds).min(with_data).min(1.0),
            covered_seconds,
            profiled_seconds,
            share: ratio(amount, whole_amount),
            sum: self.sum,
            profiles: self.profiles,
            first_ms,
            last_ms,
            marks: self.marks,
            ..Summary::default()
        };
        summary.describe_steps(&points);
        QuantitySeries { labels: Vec::new(), summary, points }
    }

    fn points(&self) -> Vec<QuantityPoint> {
        let mut covered = vec![0.0; self.cells.len()];
        for (step, seconds) in self.covered.iter().flat_map(|extent| self.steps.overlaps(*extent)) {
            covered[step] += seconds;
        }
        let point = |(step, cell): (usize, &Cell)| QuantityPoint {
            time_ms: self.steps.start_of(step).div_euclid(MILLISECOND_NANOS),
            value: ratio(cell.amount, covered[step]),
            instances: ratio(cell.profiled, covered[step]),
            seconds: covered[step],
            annotations: Vec::new(),
            exemplar: self.exemplars.get(step).cloned().flatten().map(|(_, exemplar)| exemplar),
        };
        self.cells.iter().enumerate().filter(|(step, _)| covered[*step] > 0.0).map(point).collect()
    }
}

/// Divides, with 0 for a division by 0.
pub(super) fn ratio(a: f64, b: f64) -> f64 {
    if b > 0.0 { a / b } else { 0.0 }
}
