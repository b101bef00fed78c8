//! Finds the functions whose level keeps growing, such as leaked memory.
//!
//! A restart frees the memory, so the mean of a fleet can be flat. The search therefore follows single processes.

use flamestore_compare::heap_period;

use crate::history::{History, HistoryScope, ValueMeaning};
use crate::levels::{GaugeReading, GaugeReadings};
use crate::lives::{Demands, MIN_FAST_LIFE_MS, MIN_LIFE_MS, ProcessLifetime, Ranker, ends, fast_growth};
use crate::places::Neighbour;
use crate::ramp::{Ramp, peak_before_fall};
use crate::spread::{MOST, common_caller};
use crate::statistics::median;

/// A leak has grown by this many samples: 10 MiB in samples of 512 KiB, or 20 of a gauge that counts, such as
/// goroutines. A few long-lived objects can arrive evenly by chance, and would look like a steady growth.
const MIN_SAMPLES: f64 = 20.0;
/// For a finding, a function grows faster than the rest of its process by at least this factor. If the morning's
/// traffic adds 30 % to all memory, a function that has also gained 30 % is no leak.
const MIN_OUTGROWTH: f64 = 1.25;
/// A leak that is found only in the last part of a life begins after this many cells of that part.
const MIN_FLAT_CELLS: usize = 3;
/// A place with this part of a spread growth belongs to it, also if it grows unevenly, as when a compiler inlines it at times.
const MIN_PART: f64 = 0.1;

/// A life whose stacks were read.
pub(crate) struct Process {
    pub(crate) life: ProcessLifetime,
    /// This function holds all stacks that pass through it.
    pub(crate) common_caller: Option<String>,
    pub(crate) leaks: Vec<Leak>,
    /// The functions whose growth counts as that of their common caller.
    pub(crate) parts: Vec<String>,
}

/// A place that keeps growing in a life.
pub(crate) struct Leak {
    pub(crate) function: String,
    pub(crate) neighbour: Neighbour,
    pub(crate) ramp: Ramp,
    pub(crate) before: LeakReading,
    pub(crate) after: LeakReading,
}

/// The levels of a place and of its process in one cell.
pub(crate) struct LeakReading {
    pub(crate) scope: HistoryScope,
    pub(crate) held: f64,
    pub(crate) total: f64,
}

impl LeakReading {
    fn of(level: &GaugeReading, function: &str) -> LeakReading {
        LeakReading { scope: level.scope.clone(), held: level.places.amount(function), total: level.value }
    }
}

impl Process {
    /// Also returns the levels of the whole life. Returns `None` if it has too few profiles.
    pub(crate) async fn read<H: History>(
        ranker: &Ranker<'_, H>,
        life: ProcessLifetime,
    ) -> Result<Option<(Process, GaugeReadings)>, H::Error> {
        let whole = GaugeReadings::read(ranker.history, None, &life.timeline, &life.scope).await?;
        Process::of(ranker, life, whole).await
    }

    /// The same if the [cells](crate::levels::cells) of the whole life are read already.
    pub(crate) async fn of<H: History>(
        ranker: &Ranker<'_, H>,
        life: ProcessLifetime,
        mut whole: GaugeReadings,
    ) -> Result<Option<(Process, GaugeReadings)>, H::Error> {
        if !Ramp::has_enough(whole.0.len()) {
            return Ok(None);
        }
        let mut leaks = leaks_of_life(ranker, None, &life, &whole).await?;
        let min_spread = leaks.iter().map(|leak| leak.ramp.growth()).fold(0.0, f64::max) / MOST;
        let lowest = whole.0.iter().map(|level| level.value).fold(f64::INFINITY, f64::min);
        let last = &whole.0[whole.0.len() - 1];
        let mut candidate = None;
        if last.value - lowest > min_spread.max(ranker.demands.min_growth * lowest) {
            let scopes = [whole.0[0].scope.clone(), last.scope.clone()];
            let caller = common_caller(ranker.history, scopes, ranker.demands.min_growth / 2.0).await?;
            // Leaks in several own functions say more than the framework above them.
            let has_own_place = leaks.iter().any(|leak| last.places.is_own_code(&leak.function));
            candidate = caller.filter(|it| it.is_own || !has_own_place).map(|it| it.function);
        }
        let mut parts = Vec::new();
        let mut common_caller = None;
        if let Some(caller) = candidate {
            let joined = GaugeReadings::read(ranker.history, Some(&caller), &life.timeline, &life.scope).await?;
            let found = leaks_of_life(ranker, Some(&caller), &life, &joined).await?;
            if let Some(spread) = found.iter().find(|leak| leak.function == caller && leak.ramp.growth() > min_spread) {
                parts.extend(leaks.into_iter().map(|leak| leak.function));
                parts.extend(joined_places(&whole, &joined, MIN_PART * spread.ramp.growth()));
                parts.retain(|part| found.iter().all(|leak| leak.function != *part));
                leaks = found;
                whole = joined;
                common_caller = Some(caller);
            }
        }
        Ok(Some((Process { life, common_caller, leaks, parts }, whole)))
    }
}

impl Leak {
    /// Returns whether its function has had four fifths of its level in a process, and has then given it back there. A
    /// pod that starts in the morning sees only the rise of the load. If yesterday's pod reached the same level at noon
    /// and fell in the evening, the list marks the function as `mayBeLoad`. A real leak below that peak gets the same
    /// mark.
    pub(crate) fn may_be_load_in(&self, levels: &GaugeReadings) -> bool {
        self.peak_given_back(levels).is_some_and(|peak| self.after.held <= MIN_OUTGROWTH * peak)
    }

    pub(crate) fn is_given_back(&self, levels: &GaugeReadings) -> bool {
        self.peak_given_back(levels).is_some()
    }

    fn peak_given_back(&self, levels: &GaugeReadings) -> Option<f64> {
        peak_before_fall(&levels.of(&self.function), self.ramp.growth())
    }
}

/// Returns the places that have gained an amount, and that a common caller has taken over.
fn joined_places(apart: &GaugeReadings, joined: &GaugeReadings, min_gain: f64) -> Vec<String> {
    let ([first, .., last], [.., last_joined]) = (&apart.0[..], &joined.0[..]) else { return Vec::new() };
    let is_part = |function: &&str| {
        let held = last.places.amount(function);
        held - first.places.amount(function) >= min_gain && last_joined.places.amount(function) < held / 2.0
    };
    last.places.functions().filter(is_part).map(str::to_owned).collect()
}

/// Returns the processes in which a function leaks, each with that leak.
pub(crate) fn leaking<'p>(processes: &'p [Process], function: &str) -> Vec<(&'p Process, &'p Leak)> {
    let mut found = Vec::new();
    for process in processes {
        if let Some(leak) = process.leaks.iter().find(|leak| leak.function == function) {
            found.push((process, leak));
        }
    }
    found
}

/// Searches a whole life, and then its last parts.
async fn leaks_of_life<H: History>(
    ranker: &Ranker<'_, H>,
    common_caller: Option<&str>,
    life: &ProcessLifetime,
    whole: &GaugeReadings,
) -> Result<Vec<Leak>, H::Error> {
    let mut leaks = leaks_in(whole, ranker.measure, ranker.demands);
    let recent = ending_high(whole, ranker.demands);
    for scope in ends(&life.scope, life.is_fast).into_iter().skip(1) {
        if !leaks.is_empty() || recent.is_empty() {
            break;
        }
        let end = GaugeReadings::read(ranker.history, common_caller, &life.timeline, &scope).await?;
        leaks = leaks_in(&end, ranker.measure, ranker.demands);
        leaks.retain(|leak| {
            leak.ramp.first_cell >= MIN_FLAT_CELLS && recent.contains(&leak.function) && !leak.is_given_back(whole)
        });
    }
    Ok(leaks)
}

/// Returns the growth of the smallest leak.
fn min_amount(measure: ValueMeaning) -> f64 {
    MIN_SAMPLES * measure.unit_bytes.map_or(1.0, |bytes| heap_period(bytes, measure.period))
}

/// Returns whether neither the total of a life nor any place has changed by half of the smallest leak, from its first
/// cell to its last. A fall counts too, because less load can hide a leak. The list of growth skips such a life if it
/// ended before the last day.
pub(crate) fn is_unchanged(ends: &GaugeReadings, measure: ValueMeaning, demands: Demands) -> bool {
    let [first, last] = &ends.0[..] else { return false };
    let max_change = min_amount(measure).max(demands.min_growth * first.value) / 2.0;
    let mut functions = first.places.functions().chain(last.places.functions());
    (last.value - first.value).abs() < max_change
        && functions.all(|function| (last.places.amount(function) - first.places.amount(function)).abs() < max_change)
}

fn leaks_in(levels: &GaugeReadings, measure: ValueMeaning, demands: Demands) -> Vec<Leak> {
    let Some(last) = levels.0.last() else { return Vec::new() };
    let min_amount = min_amount(measure);
    let min_held = min_amount.max(demands.min_growth / 2.0 * last.value);
    let large: Vec<&str> = last.places.functions().filter(|it| last.places.amount(it) >= min_held).collect();
    // The other stacks stand for the load. A second leak among them would hide the first.
    let mut other_leaks = large.clone();
    // Rising load looks like several slow leaks. That is too little for an alert, or if hardly anything has stayed.
    if demands.is_for_alerts {
        other_leaks.retain(|function| doubles(levels, function));
    }
    other_leaks.retain(|function| grows_steadily(levels, function));
    if levels.without(&other_leaks).last().is_none_or(|rest| *rest < min_held) {
        other_leaks.retain(|function| doubles(levels, function));
    }
    let mut leaks: Vec<Leak> = Vec::new();
    for function in large {
        let mut growing = other_leaks.clone();
        if !growing.contains(&function) {
            growing.push(function);
        }
        let rest = levels.without(&growing);
        let Some(ramp) = Ramp::fit(&levels.of(function), &rest) else { continue };
        if measure.unit_bytes.is_none() && has_few_samples(&levels.of(function)[ramp.first_cell..]) {
            continue;
        }
        let first = &levels.0[ramp.first_cell.saturating_sub(1)];
        let is_large = ramp.growth() >= min_amount.max(demands.min_growth * first.value);
        if is_large && (!demands.is_for_alerts || outgrows(&ramp, &rest, demands)) {
            leaks.push(Leak {
                function: function.to_owned(),
                neighbour: last.places.neighbour(function, &first.places),
                ramp,
                before: LeakReading::of(first, function),
                after: LeakReading::of(last, function),
            });
        }
    }
    leaks.retain(|leak| !leak.is_given_back(levels));
    if demands.is_for_alerts {
        // Several functions can allocate the parts of one leaked object.
        let growth: f64 = leaks.iter().map(|leak| leak.ramp.growth()).sum();
        leaks.retain(|leak| {
            let min_life =
                if growth >= fast_growth(leak.before.total, measure) { MIN_FAST_LIFE_MS } else { MIN_LIFE_MS };
            leak.ramp.duration() >= 0.8 * min_life as f64
        });
    }
    leaks
}

/// One sample can stand for thousands of objects, so the unevenness of a rise must tell the number of samples.
/// A count that also falls is left to the test for noise.
fn has_few_samples(points: &[(f64, f64)]) -> bool {
    let steps: Vec<f64> = points.windows(2).map(|pair| pair[1].1 - pair[0].1).collect();
    let growth: f64 = steps.iter().sum();
    let mean = growth / steps.len() as f64;
    let squares: f64 = steps.iter().map(|step| (step - mean).powi(2)).sum();
    growth.powi(2) < MIN_SAMPLES * squares && steps.iter().all(|step| *step > -mean / 2.0)
}

fn grows_steadily(levels: &GaugeReadings, function: &str) -> bool {
    let points = levels.of(function);
    let constant_load = vec![1.0; points.len()];
    Ramp::fit(&points, &constant_load).is_some()
}

/// Several functions that grow at the same relative pace look like a rising load. So they give a finding only once they
/// have doubled.
fn doubles(levels: &GaugeReadings, function: &str) -> bool {
    matches!(levels.of(function)[..], [(_, first), .., (_, last)] if last >= 2.0 * first)
}

/// Returns whether a place grows faster than the rest of its process, or doubles while it is nearly all of that.
fn outgrows(ramp: &Ramp, rest: &[f64], demands: Demands) -> bool {
    let level_from = |at: usize| median(rest[at..at + 3].iter().copied()).unwrap_or(0.0);
    let early = level_from(ramp.first_cell);
    let late = level_from(rest.len() - 3);
    let is_alone = early < demands.min_growth * (ramp.base + ramp.growth()) && ramp.growth() >= ramp.base;
    is_alone || (ramp.base + ramp.growth()) * early >= MIN_OUTGROWTH * ramp.base * late.max(early)
}

/// Returns the places that end clearly above all their levels in the first two thirds.
fn ending_high(levels: &GaugeReadings, demands: Demands) -> Vec<String> {
    let Some(last) = levels.0.last() else { return Vec::new() };
    let earlier = &levels.0[..levels.0.len() * 2 / 3];
    let mut found = Vec::new();
    for function in last.places.functions() {
        let highest = earlier.iter().map(|level| level.places.amount(function)).fold(0.0, f64::max);
        if last.places.amount(function) - highest >= demands.min_growth / 2.0 * last.value {
            found.push(function.to_owned());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn six_large_steps_are_few_samples_and_an_even_rise_is_not() {
        let stairs = |width: u32| Vec::from_iter((0..20_u32).map(|at| (f64::from(at), f64::from(at / width * 32_768))));
        assert!(has_few_samples(&stairs(3)));
        assert!(!has_few_samples(&stairs(1)));
    }
}
