//! Fills the time in which an instance is alive but has no profile, while others of its service have one. Without this,
//! the missing instance would count as idle. Time in which no instance has a profile stays without a value.

use std::collections::BTreeSet;

use super::extent::{Extent, SECOND, unite};
use super::readings::Reading;

/// An instance without profiles for longer than this was not alive.
pub(super) const MAX_GAP: i64 = 600 * SECOND;

/// Consecutive readings of an instance without a gap.
#[derive(Debug, Clone, Copy)]
struct Run {
    extent: Extent,
    /// Index of the reading that starts first.
    first: usize,
    /// Index of the reading that ends last.
    last: usize,
}

/// Extends [`Reading::held`] over gaps. Returns the time in which the service has data; readings hold only within it.
pub(super) fn fill(instances: &mut [Vec<Reading<'_>>]) -> Vec<Extent> {
    let runs: Vec<Vec<Run>> = instances.iter().map(|readings| runs(readings)).collect();
    let mut covered: Vec<Extent> = runs.iter().flatten().map(|run| run.extent).collect();
    unite(&mut covered);
    if instances.len() > 1 {
        let replacements = replacements(instances, &runs);
        let edges = Edges::of(&covered, instances, &runs, &replacements);
        for ((readings, runs), replacement) in instances.iter_mut().zip(&runs).zip(replacements) {
            fill_instance(readings, runs, replacement, &edges);
        }
    }
    covered
}

fn runs(readings: &[Reading<'_>]) -> Vec<Run> {
    let mut runs: Vec<Run> = Vec::new();
    for (at, Reading { measured, .. }) in readings.iter().enumerate() {
        match runs.last_mut().filter(|run| measured.from <= run.extent.until) {
            Some(run) if measured.until > run.extent.until => (run.extent.until, run.last) = (measured.until, at),
            Some(_) => {}
            None => runs.push(Run { extent: *measured, first: at, last: at }),
        }
    }
    runs
}

fn fill_instance(readings: &mut [Reading<'_>], runs: &[Run], replacement: Replacement, edges: &Edges<'_>) {
    let is_steady = is_steady(readings, runs, edges.covered);
    let is_short = |before: &Run, after: &Run| after.extent.from.saturating_sub(before.extent.until) <= MAX_GAP;
    // The end of the previous run, with the time that it fills.
    let mut filled_until = i64::MIN;
    for (at, run) in runs.iter().enumerate() {
        let [start, end] = edges.around(run.extent.from);
        let first = &mut readings[run.first];
        if start.has(run.extent.from, first) && !(at == 0 && replacement.replaces) {
            first.held.from = start.time.max(filled_until);
        }
        let last = &mut readings[run.last];
        let is_at_end = end.has(run.extent.until, last);
        match runs.get(at + 1) {
            Some(next) if is_steady && is_short(run, next) => last.held.until = next.extent.from,
            Some(next) if is_at_end => last.held.until = end.time.min(next.extent.from),
            None if is_at_end && !replacement.is_replaced => last.held.until = end.time,
            _ => {}
        }
        filled_until = last.held.until;
    }
}

/// Whether an instance sends two of three profiles, apart from its longest gap. The gaps of other instances are probably
/// idle time, because a profile without samples is not stored.
fn is_steady(readings: &[Reading<'_>], runs: &[Run], covered: &[Extent]) -> bool {
    let gap = |pair: &[Run]| Extent { from: pair[0].extent.until, until: pair[1].extent.from };
    let missed = runs.windows(2).map(|pair| gap(pair).within(covered).map(Extent::seconds).sum::<f64>());
    let (all, longest) = missed.fold((0.0, 0.0), |(all, longest), seconds| (all + seconds, seconds.max(longest)));
    let measured: f64 = runs.iter().map(|run| run.extent.seconds()).sum();
    readings.len() > runs.len() && measured >= 2.0 * (all - longest)
}

/// A start or an end of the data of a service: at an outage, or at the present. Instances send at different moments, so
/// their profiles start and end up to one interval apart there.
#[derive(Debug, Clone, Copy)]
struct Edge {
    time: i64,
    /// The length of the reading that starts or ends exactly there.
    interval: i64,
    /// Instances start or end one after another for longer than an interval, as in a rolling deploy.
    is_gradual: bool,
}

impl Edge {
    /// The number of whole intervals between the edge and the start or end of a reading.
    fn intervals_to(&self, time: i64, reading: &Reading<'_>) -> u64 {
        time.abs_diff(self.time) / self.interval.max(reading.measured.nanos()).unsigned_abs()
    }

    /// Whether an instance whose readings start or end at `time` was alive at the edge.
    fn has(&self, time: i64, reading: &Reading<'_>) -> bool {
        !self.is_gradual && self.intervals_to(time, reading) == 0
    }
}

struct Edges<'a> {
    covered: &'a [Extent],
    /// The start and the end of each stretch of `covered`.
    edges: Vec<[Edge; 2]>,
}

impl<'a> Edges<'a> {
    fn of(
        covered: &'a [Extent],
        instances: &[Vec<Reading<'_>>],
        runs: &[Vec<Run>],
        replacements: &[Replacement],
    ) -> Self {
        let edge = |time| Edge { time, interval: 0, is_gradual: false };
        let mut all = Edges { covered, edges: covered.iter().map(|it| [edge(it.from), edge(it.until)]).collect() };
        for (readings, runs) in instances.iter().zip(runs) {
            for run in runs {
                let ends = [(run.extent.from, run.first), (run.extent.until, run.last)];
                for (edge, (time, reading)) in all.around_mut(run.extent.from).iter_mut().zip(ends) {
                    if edge.time == time {
                        edge.interval = edge.interval.max(readings[reading].measured.nanos());
                    }
                }
            }
        }
        for ((readings, runs), replacement) in instances.iter().zip(runs).zip(replacements) {
            let (first, last) = (runs[0], runs[runs.len() - 1]);
            let [start, _] = all.around_mut(first.extent.from);
            start.is_gradual |=
                !replacement.replaces && start.intervals_to(first.extent.from, &readings[first.first]) == 1;
            let [_, end] = all.around_mut(last.extent.from);
            end.is_gradual |=
                !replacement.is_replaced && end.intervals_to(last.extent.until, &readings[last.last]) == 1;
        }
        all
    }

    fn index_of(&self, covered_time: i64) -> usize {
        self.covered.partition_point(|stretch| stretch.until <= covered_time)
    }

    fn around(&self, covered_time: i64) -> [Edge; 2] {
        self.edges[self.index_of(covered_time)]
    }

    fn around_mut(&mut self, covered_time: i64) -> &mut [Edge; 2] {
        let at = self.index_of(covered_time);
        &mut self.edges[at]
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct Replacement {
    /// The instance starts when another one ends, so it was not alive before.
    replaces: bool,
    /// The instance ends when another one starts, so it is not alive afterwards.
    is_replaced: bool,
}

/// Pairs the end of an instance with the start of another one that is at most half an interval away. Close pairs have
/// precedence.
fn replacements(instances: &[Vec<Reading<'_>>], runs: &[Vec<Run>]) -> Vec<Replacement> {
    let mut found = vec![Replacement::default(); instances.len()];
    let mut starts: BTreeSet<(i64, usize)> = runs.iter().map(|runs| runs[0].extent.from).zip(0..).collect();
    for fraction in [i64::MAX, 100, 2] {
        for (old, (readings, runs)) in instances.iter().zip(runs).enumerate() {
            let Some(run) = runs.last().filter(|_| !found[old].is_replaced) else { continue };
            let (end, tolerance) = (run.extent.until, readings[run.last].measured.nanos() / fraction);
            let near = (end.saturating_sub(tolerance), 0)..=(end.saturating_add(tolerance), usize::MAX);
            if let Some((start, new)) = starts.range(near).next().copied() {
                starts.remove(&(start, new));
                (found[old].is_replaced, found[new].replaces) = (true, true);
            }
        }
    }
    found
}
