//! The time in which a version ran, as a set of intervals.

use std::ops::Range;

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries, Summary};

/// Intervals in milliseconds. They are sorted, and do not overlap.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct RunTime(Vec<Range<i64>>);

/// The steps of a version, and their length.
#[derive(Clone, Copy)]
pub(super) struct Steps<'a> {
    pub(super) series: &'a QuantitySeries,
    pub(super) step_ms: i64,
}

impl<'a> Steps<'a> {
    /// Returns the step that has a time.
    pub(super) fn at(self, time_ms: i64) -> Option<&'a QuantityPoint> {
        let begun = self.series.points.partition_point(|step| step.time_ms <= time_ms);
        self.series.points[..begun].last().filter(|step| time_ms < step.time_ms + self.step_ms)
    }

    pub(super) fn overlapping(self, time: &Range<i64>) -> &'a [QuantityPoint] {
        let steps = &self.series.points;
        let begun = &steps[..steps.partition_point(|step| step.time_ms < time.end)];
        &begun[begun.partition_point(|step| step.time_ms + self.step_ms <= time.start)..]
    }

    /// Returns the time of the steps that `counts` accepts.
    pub(super) fn time_of(self, counts: impl Fn(&QuantityPoint) -> bool) -> RunTime {
        let Steps { series, step_ms } = self;
        let steps = Vec::from_iter(series.points.iter().filter(|step| step.instances > 0.0 && counts(step)));
        let mut intervals = Vec::new();
        for run in steps.chunk_by(|step, next| next.time_ms <= step.time_ms + step_ms) {
            intervals.push(match run {
                // A version stops and comes back within a step.
                [first, .., last] => first.time_ms + step_ms - length_ms(first)..last.time_ms + length_ms(last),
                _ => run[0].time_ms..run[0].time_ms + step_ms,
            });
        }
        // The summary has the exact outer ends.
        if let (Some(first), Some(step)) = (intervals.first_mut(), steps.first()) {
            first.start = step.time_ms;
        }
        if let (Some(last), Some(step)) = (intervals.last_mut(), steps.last()) {
            last.end = step.time_ms + step_ms;
        }
        RunTime(intervals).within(&(series.summary.first_ms..series.summary.last_ms))
    }

    /// Returns whether the version may have paused for a time that is too short to leave a gap in its steps. In a range of a week,
    /// ten minutes of another version and its rollback are such a time.
    pub(super) fn may_pause_during(self, time: &Range<i64>) -> bool {
        let Summary { first_ms, last_ms, .. } = self.series.summary;
        let is_inner = |step: &&QuantityPoint| first_ms <= step.time_ms && step.time_ms + self.step_ms <= last_ms;
        let inner = self.overlapping(time).iter().filter(is_inner);
        let lacking_ms: i64 = inner.map(|step| self.step_ms - length_ms(step)).sum();
        let time_ms = time.end - time.start;
        time_ms < 2 * self.step_ms && 2 * lacking_ms >= time_ms
    }
}

impl RunTime {
    /// Returns the time from its start to its end.
    pub(super) fn span(&self) -> Range<i64> {
        self.0.first().zip(self.0.last()).map_or(0..0, |(first, last)| first.start..last.end)
    }

    pub(super) fn intervals(&self) -> &[Range<i64>] {
        &self.0
    }

    pub(super) fn total_ms(&self) -> i64 {
        self.0.iter().map(|interval| interval.end - interval.start).sum()
    }

    pub(super) fn within(&self, time: &Range<i64>) -> RunTime {
        let cut = self.0.iter().map(|interval| interval.start.max(time.start)..interval.end.min(time.end));
        RunTime(cut.filter(|interval| !interval.is_empty()).collect())
    }

    pub(super) fn without(&self, other: &RunTime) -> RunTime {
        let mut rest = Vec::new();
        for interval in &self.0 {
            let mut start = interval.start;
            for removed in other.within(interval).0 {
                rest.push(start..removed.start);
                start = removed.end;
            }
            rest.push(start..interval.end);
        }
        rest.retain(|interval| !interval.is_empty());
        RunTime(rest)
    }

    /// Joins the intervals that are less than `min_gap_ms` apart.
    pub(super) fn with_gaps_filled(self, min_gap_ms: i64) -> RunTime {
        let mut joined: Vec<Range<i64>> = Vec::new();
        for interval in self.0 {
            match joined.last_mut() {
                Some(last) if interval.start - last.end < min_gap_ms => last.end = interval.end,
                _ => joined.push(interval),
            }
        }
        RunTime(joined)
    }

    /// Returns the part of it that lies in one interval of `candidates`, and is the longest of these parts.
    pub(super) fn longest_within(&self, candidates: &RunTime) -> RunTime {
        let parts = candidates.0.iter().map(|interval| self.within(interval));
        parts.max_by_key(RunTime::total_ms).unwrap_or_default()
    }
}

/// Returns the time of a step in which its version ran.
fn length_ms(step: &QuantityPoint) -> i64 {
    (step.seconds * 1e3).round() as i64
}

impl From<Range<i64>> for RunTime {
    fn from(interval: Range<i64>) -> RunTime {
        RunTime(vec![interval])
    }
}
