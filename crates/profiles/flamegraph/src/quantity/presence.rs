//! Finds the time in which each instance ran, and tells its idle time from missing data. That decides the divisors of means,
//! and never an amount.

use flamestore_model::senders::Timing;
use flamestore_model::time::SECOND_NANOS;

use super::QuantityKind;
use super::extent::{NanosRange, cover};
use super::readings::{Reading, continued_until};

/// An instance without profiles for longer than this has stopped: 15 minutes, with some delay.
pub const MAX_GAP: i64 = 930 * SECOND_NANOS;
/// An instance that has sent without a break for this long is a busy service. If it then falls silent, data is missing.
const STEADY: i64 = 300 * SECOND_NANOS;

/// The times of one instance.
#[derive(Debug, Default)]
pub(super) struct Presence {
    /// The time of its profiles and its idle time, each with a number of instances.
    pub(super) running: Vec<(NanosRange, f64)>,
    /// The union of these times, sorted. An overlap from jitter is no second process, but its amount needs covered time.
    pub(super) covered: Vec<NanosRange>,
    /// Its gaps that are no idle time. They count only while another instance of the service has data.
    pub(super) missing: Vec<NanosRange>,
}

impl Presence {
    pub(super) fn of(readings: &[Reading], kind: QuantityKind, timing: Timing) -> Presence {
        let mut presence = Presence::default();
        // The time without a gap that ends with the readings so far.
        let mut run = None::<NanosRange>;
        for (at, reading) in readings.iter().enumerate() {
            let from = reading.extent.from;
            let until = continued_until(readings, at);
            if let Some(ended) = run.take_if(|run| run.until < from) {
                cover(&mut presence.covered, ended);
                presence.add_gap(kind, timing, ended, reading);
            }
            presence.add_running(NanosRange { from, until }, f64::from(reading.instances));
            let end = until.max(reading.extent.until);
            run = Some(
                run.map_or(NanosRange { from, until: end }, |run| NanosRange { until: run.until.max(end), ..run }),
            );
        }
        if let Some(last) = run {
            cover(&mut presence.covered, last);
        }
        presence
    }

    pub(super) fn within(self, window: NanosRange) -> Presence {
        Presence {
            running: self
                .running
                .into_iter()
                .filter_map(|(extent, count)| Some((extent.cut(window)?, count)))
                .collect(),
            covered: self.covered.into_iter().filter_map(|extent| extent.cut(window)).collect(),
            missing: self.missing.into_iter().filter_map(|extent| extent.cut(window)).collect(),
        }
    }

    fn add_running(&mut self, extent: NanosRange, instances: f64) {
        match self.running.last_mut() {
            Some((last, count)) if last.until == extent.from && *count == instances => last.until = extent.until,
            _ => self.running.push((extent, instances)),
        }
    }

    fn add_gap(&mut self, kind: QuantityKind, timing: Timing, before: NanosRange, next: &Reading) {
        if next.time.saturating_sub(before.until) > MAX_GAP {
            return;
        }
        let gap = NanosRange { from: before.until, until: next.extent.from };
        let may_be_idle = timing.is_silent_when_idle || next.is_sampled || before.nanos() < STEADY;
        // A process holds memory also while it is idle.
        if kind == QuantityKind::Rate && may_be_idle {
            self.add_running(gap, 1.0);
            cover(&mut self.covered, gap);
        } else {
            self.missing.push(gap);
        }
    }
}
