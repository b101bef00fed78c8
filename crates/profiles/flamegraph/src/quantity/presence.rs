//! Finds the time in which each instance ran, and tells its idle time from missing data. That decides the divisors of means,
//! and never an amount.

use super::QuantityKind;
use super::extent::{Extent, SECOND, unite};
use super::readings::{Instance, Reading, continued_until};

/// An instance without profiles for longer than this has stopped: 15 minutes, with some delay.
pub(super) const MAX_GAP: i64 = 930 * SECOND;
/// An instance that has sent without a break for this long is a busy service. If it then falls silent, data is missing.
const STEADY: i64 = 300 * SECOND;

/// The times of one instance.
#[derive(Debug, Default)]
pub(super) struct Presence {
    /// The time of its profiles and its idle time, each with a number of instances.
    pub(super) running: Vec<(Extent, f64)>,
    /// Its gaps that are no idle time.
    pub(super) missing: Vec<Extent>,
}

/// Returns the presence of each instance of a service in a window. Data is missing only while another instance has some.
pub(super) fn within(window: Extent, instances: &[Instance<'_>]) -> Vec<Presence> {
    let mut all: Vec<Presence> = instances.iter().map(Presence::of).collect();
    for Presence { running, .. } in &mut all {
        running.retain_mut(|(extent, _)| extent.cut(window).map(|inside| *extent = inside).is_some());
    }
    let covered = covered(&all);
    for Presence { missing, .. } in &mut all {
        *missing = missing.iter().flat_map(|gap| gap.within(&covered)).collect();
    }
    all
}

/// The time in which any instance ran.
pub(super) fn covered(all: &[Presence]) -> Vec<Extent> {
    let mut covered = all.iter().flat_map(|presence| &presence.running).map(|(extent, _)| *extent).collect();
    unite(&mut covered);
    covered
}

impl Presence {
    fn of(instance: &Instance<'_>) -> Presence {
        let mut presence = Presence::default();
        let mut overlaps = Vec::new();
        // The time without a gap that ends with the readings so far.
        let mut run = None::<Extent>;
        for (at, reading) in instance.readings.iter().enumerate() {
            let from = reading.extent.from;
            let until = continued_until(&instance.readings, at);
            if let Some(ended) = run.take_if(|run| run.until < from) {
                presence.add_gap(instance, ended, reading);
            }
            presence.add_running(Extent { from, until }, f64::from(reading.instances));
            // An overlap from jitter is no second process, but its amount needs covered time.
            if until < reading.extent.until {
                overlaps.push((Extent { from: until, ..reading.extent }, 0.0));
            }
            let end = until.max(reading.extent.until);
            run = Some(run.map_or(Extent { from, until: end }, |run| Extent { until: run.until.max(end), ..run }));
        }
        presence.running.extend(overlaps);
        presence
    }

    fn add_running(&mut self, extent: Extent, instances: f64) {
        match self.running.last_mut() {
            Some((last, count)) if last.until == extent.from && *count == instances => last.until = extent.until,
            _ => self.running.push((extent, instances)),
        }
    }

    fn add_gap(&mut self, instance: &Instance<'_>, before: Extent, next: &Reading<'_>) {
        if next.time().saturating_sub(before.until) > MAX_GAP {
            return;
        }
        let gap = Extent { from: before.until, until: next.extent.from };
        let may_be_idle = instance.timing.is_silent_when_idle || next.is_sampled || before.nanos() < STEADY;
        // A process holds memory also while it is idle.
        if instance.kind == QuantityKind::Rate && may_be_idle {
            self.add_running(gap, 1.0);
        } else {
            self.missing.push(gap);
        }
    }
}
