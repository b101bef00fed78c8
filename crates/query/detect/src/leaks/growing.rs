//! Tests the places of one time range of a process for leaks.
//!
//! A place leaks if a [`Ramp`] fits its level, that ramp is large, and the level never falls gradually. The other
//! stacks of the process stand for its load. For an alert, the place must also grow faster than they do, and for long
//! enough.

use flamestore_compare::heap_period;

use super::{Leak, LeakReading, MIN_OUTGROWTH};
use crate::history::ValueMeaning;
use crate::levels::GaugeReadings;
use crate::lives::{Criteria, MIN_FAST_LIFE_MS, MIN_LIFE_MS, fast_growth, shortest_ramp_ms};
use crate::ramp::Ramp;
use crate::statistics::median;
use crate::trend::Level;

/// A leak has grown by this many samples: 10 MiB in samples of 512 KiB, or 20 of a gauge that counts, such as
/// goroutines. A few long-lived objects can arrive evenly by chance, and would look like a steady growth.
const MIN_SAMPLES: f64 = 20.0;

pub(super) fn leaks_in(levels: &GaugeReadings, measure: ValueMeaning, criteria: Criteria) -> Vec<Leak> {
    let Some(last) = levels.cells.last() else { return Vec::new() };
    let min_held = min_amount(measure).max(criteria.min_growth / 2.0 * last.total);
    let large = Vec::from_iter(last.places.functions().filter(|function| last.places.amount(function) >= min_held));
    let likely = likely_leaks(levels, &large, min_held, criteria);
    let tested = large.iter().filter_map(|function| leak_of(levels, function, &likely, measure, criteria));
    let mut leaks = Vec::from_iter(tested.filter(|leak| !leak.is_given_back(levels)));
    if criteria.is_for_alerts {
        // Several functions can allocate the parts of one leaked object, so their sum tells whether it is fast.
        let growth: f64 = leaks.iter().map(|leak| leak.ramp.growth()).sum();
        leaks.retain(|leak| has_lasted(leak, growth >= fast_growth(leak.before.total, measure)));
    }
    leaks
}

/// Returns the places that do not stand for the load. Of two leaks, each would otherwise be the rising load of the
/// other.
///
/// A rising load also makes several places grow steadily. So they must have doubled if it is for an alert, or if hardly
/// any other stacks remain.
fn likely_leaks<'a>(levels: &GaugeReadings, large: &[&'a str], min_held: f64, criteria: Criteria) -> Vec<&'a str> {
    let mut likely = large.to_vec();
    if criteria.is_for_alerts {
        likely.retain(|function| doubles(levels, function));
    }
    likely.retain(|function| grows_steadily(levels, function));
    if levels.without(&likely).last().is_none_or(|rest| *rest < min_held) {
        likely.retain(|function| doubles(levels, function));
    }
    likely
}

fn leak_of(
    levels: &GaugeReadings,
    function: &str,
    likely_leaks: &[&str],
    measure: ValueMeaning,
    criteria: Criteria,
) -> Option<Leak> {
    let mut growing = likely_leaks.to_vec();
    if !growing.contains(&function) {
        growing.push(function);
    }
    let load = levels.without(&growing);
    let points = levels.of(function);
    let ramp = Ramp::fit(&points, &load)?;
    if measure.unit_bytes.is_none() && has_few_samples(&points[ramp.first_cell..]) {
        return None;
    }
    let first = &levels.cells[ramp.first_cell.saturating_sub(1)];
    let last = levels.cells.last()?;
    let is_large = ramp.growth() >= min_amount(measure).max(criteria.min_growth * first.total);
    (is_large && (!criteria.is_for_alerts || outgrows(&ramp, &load, criteria))).then(|| Leak {
        function: function.to_owned(),
        neighbour: last.places.neighbour(function, &first.places),
        ramp,
        before: LeakReading::of(first, function),
        after: LeakReading::of(last, function),
    })
}

/// Returns the growth of the smallest leak.
pub(crate) fn min_amount(measure: ValueMeaning) -> f64 {
    MIN_SAMPLES * measure.unit_bytes.map_or(1.0, |bytes| heap_period(bytes, measure.period))
}

fn has_lasted(leak: &Leak, is_fast: bool) -> bool {
    let min_life_ms = if is_fast { MIN_FAST_LIFE_MS } else { MIN_LIFE_MS };
    leak.ramp.duration_ms() >= shortest_ramp_ms(min_life_ms) as f64
}

/// One sample can stand for thousands of objects, so the unevenness of a rise must tell the number of samples.
/// A count that also falls is left to the test for noise.
fn has_few_samples(points: &[Level]) -> bool {
    let steps: Vec<f64> = points.windows(2).map(|pair| pair[1].value - pair[0].value).collect();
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

fn doubles(levels: &GaugeReadings, function: &str) -> bool {
    matches!(levels.of(function)[..], [first, .., last] if last.value >= 2.0 * first.value)
}

/// Returns whether a place grows faster than the rest of its process, or doubles while it is nearly all of that.
fn outgrows(ramp: &Ramp, rest: &[f64], criteria: Criteria) -> bool {
    let level_from = |at: usize| median(rest[at..at + 3].iter().copied()).unwrap_or(0.0);
    let early_rest = level_from(ramp.first_cell);
    let late_rest = level_from(rest.len() - 3);
    let late = ramp.base + ramp.growth();
    let doubles_alone = early_rest < criteria.min_growth * late && ramp.growth() >= ramp.base;
    doubles_alone || late * early_rest >= MIN_OUTGROWTH * ramp.base * late_rest.max(early_rest)
}

/// Returns whether neither the total of a life nor any place has changed by half of the smallest leak, from its first
/// cell to its last. A fall counts too, because less load can hide a leak. The list of growth skips such a life if it
/// ended before the last day.
pub(crate) fn is_unchanged(ends: &GaugeReadings, measure: ValueMeaning, criteria: Criteria) -> bool {
    let [first, last] = &ends.cells[..] else { return false };
    let max_change = min_amount(measure).max(criteria.min_growth * first.total) / 2.0;
    let mut functions = first.places.functions().chain(last.places.functions());
    (last.total - first.total).abs() < max_change
        && functions.all(|function| (last.places.amount(function) - first.places.amount(function)).abs() < max_change)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(value: impl Fn(u32) -> f64) -> Vec<Level> {
        (0..20).map(|at| Level { time_ms: f64::from(at), value: value(at) }).collect()
    }

    #[test]
    fn six_large_steps_are_few_samples_and_an_even_rise_is_not() {
        let stairs = |width: u32| points(|at| f64::from(at / width * 32_768));
        assert!(has_few_samples(&stairs(3)));
        assert!(!has_few_samples(&stairs(1)));
    }

    #[test]
    fn a_place_that_gains_as_much_as_the_rest_of_its_process_does_not_outgrow_it() {
        let place = points(|at| 100.0 + 1.6 * f64::from(at));
        let ramp = Ramp::fit(&place, &[1.0; 20]).unwrap();
        let rising = Vec::from_iter(place.iter().map(|point| 10.0 * point.value));
        assert!(!outgrows(&ramp, &rising, Criteria::FINDING));
        assert!(outgrows(&ramp, &[1_000.0; 20], Criteria::FINDING));
    }
}
