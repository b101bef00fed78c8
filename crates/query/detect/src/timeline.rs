//! The share or the amount of some stacks over time: when it rose, whether it has fallen back, and whether it is
//! periodic.
//!
//! A rise has two *levels*, before and after it. The [`progress`] of a value is its place between them: with levels of
//! 10 and 20 %, a share of 13 % has a progress of 0.3. Levels are quartiles and medians, so a single spike decides
//! nothing.

use flamestore_compare::Sides;
use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};

use crate::statistics::{LIKELY_SCORE, Share, median};

/// A fall at the end of the data must have lasted this long. Two low minutes can be a pause, and end no finding.
const MIN_FALL_MS: i64 = 4 * MINUTE_MS;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Point {
    pub(crate) from_ms: i64,
    pub(crate) until_ms: i64,
    pub(crate) value: f64,
    /// The number of samples of which the value is a share. It is infinite where sampling does not matter.
    pub(crate) samples: f64,
}

impl Point {
    pub(crate) fn exact(from_ms: i64, until_ms: i64, value: f64) -> Point {
        Point { from_ms, until_ms, value, samples: f64::INFINITY }
    }

    pub(crate) fn share(&self) -> Share {
        Share { value: self.value, samples: self.samples }
    }
}

/// A time without data has no point.
#[derive(Debug)]
pub(crate) struct Timeline {
    pub(crate) step_ms: i64,
    pub(crate) points: Vec<Point>,
}

/// Returns the part of a rise that a value has: 0 at the old level, and 1 at the new one.
pub(crate) fn progress(levels: Sides<f64>, value: f64) -> f64 {
    (value - levels.before) / (levels.after - levels.before)
}

impl Timeline {
    /// Returns the points that lie mostly within a time range.
    pub(crate) fn within(&self, from_ms: i64, until_ms: i64) -> &[Point] {
        let position = |time: i64| self.points.partition_point(|point| (point.from_ms + point.until_ms) / 2 < time);
        &self.points[position(from_ms)..position(until_ms.max(from_ms))]
    }

    pub(crate) fn during(&self, from_ms: i64, until_ms: i64) -> Timeline {
        Timeline { step_ms: self.step_ms, points: self.within(from_ms, until_ms).to_vec() }
    }

    pub(crate) fn median(&self, from_ms: i64, until_ms: i64) -> Option<f64> {
        median(self.within(from_ms, until_ms).iter().map(|point| point.value))
    }

    /// Returns the levels of a rise if one starts at a point, which must have at least half of it. The first level is
    /// the upper quartile of the hour before, and the second one the [lasting level](Timeline::lasting_level). The
    /// previous point can have a bit of the rise, so it counts only if there is no other.
    pub(crate) fn rise_at(&self, at: usize, lasting_ms: i64) -> Option<Sides<f64>> {
        let last_ms = self.points.get(at.checked_sub(1)?)?.from_ms;
        let earlier = self.within(last_ms - HOUR_MS.max(2 * lasting_ms), last_ms);
        let before = quartiles(earlier).map_or(self.points[at - 1].value, |quartiles| quartiles.upper);
        let after = self.lasting_level(at, lasting_ms)?;
        (self.points[at].value >= (before + after) / 2.0 && after > before).then_some(Sides { before, after })
    }

    /// Returns the value that three quarters of the time from a point on have, or `None` if that time lacks data.
    fn lasting_level(&self, at: usize, lasting_ms: i64) -> Option<f64> {
        let lasting = self.starting_within(at, lasting_ms);
        let level = quartiles(lasting)?.lower;
        (covered_ms(lasting) >= lasting_ms).then_some(level)
    }

    /// Returns a point and those that start less than `length_ms` after it.
    fn starting_within(&self, at: usize, length_ms: i64) -> &[Point] {
        let later = &self.points[at..];
        &later[..later.partition_point(|point| point.from_ms < later[0].from_ms + length_ms)]
    }

    /// Returns the points from which less than a `part` of a rise remains for `lasting_ms`, or until the end of the
    /// data.
    pub(crate) fn falls(&self, levels: Sides<f64>, part: f64, lasting_ms: i64) -> impl Iterator<Item = usize> {
        (0..self.points.len()).filter(move |at| self.is_low_from(*at, levels, part, lasting_ms))
    }

    fn is_low_from(&self, at: usize, levels: Sides<f64>, part: f64, lasting_ms: i64) -> bool {
        let lasting = self.starting_within(at, lasting_ms);
        // The limit keeps one spike from outweighing many low points.
        let remaining = lasting.iter().map(|point| progress(levels, point.value).min(1.5));
        // One or two points at the end of the data can be low by chance.
        let is_certain = self.points.len() - at > 2 || is_clearly_below(&lasting[0], levels);
        progress(levels, lasting[0].value) < part
            && remaining.sum::<f64>() < part * lasting.len() as f64
            && covered_ms(lasting) >= MIN_FALL_MS
            && is_certain
    }

    /// Returns whether a rise repeats on the day before or after. The other rise must have half of its size, and last
    /// for `lasting_ms` or for one point. Between them, the value must lose half of the rise. Otherwise they are two
    /// steps.
    pub(crate) fn is_daily(&self, time_ms: i64, levels: Sides<f64>, lasting_ms: i64) -> bool {
        let size = levels.after - levels.before;
        let repeats = |rise: f64, kept: f64| rise >= 0.5 * size && kept < 0.5 * rise.min(size);
        let low_today = self.lowest_before(time_ms).unwrap_or(levels.before);
        // The data can begin with yesterday's job.
        let low_yesterday = self.lowest_before(time_ms - DAY_MS).unwrap_or(low_today);
        if let Some(high) = self.highest_near(time_ms - DAY_MS, lasting_ms)
            && repeats(high - low_yesterday.min(low_today), low_today - low_yesterday)
        {
            return true;
        }
        let Some(low_tomorrow) = self.lowest_before(time_ms + DAY_MS) else { return false };
        let high_tomorrow = self.highest_near(time_ms + DAY_MS, lasting_ms);
        high_tomorrow.is_some_and(|high| repeats(high - low_tomorrow, low_tomorrow - low_today))
    }

    /// Returns the time by which a daily job can seem to start earlier or later.
    fn daily_tolerance_ms(&self) -> i64 {
        self.step_ms.max(HOUR_MS) * 3 / 2
    }

    fn lowest_before(&self, time_ms: i64) -> Option<f64> {
        let earlier = self.within(time_ms - self.daily_tolerance_ms() - self.step_ms, time_ms);
        earlier.iter().map(|point| point.value).reduce(f64::min)
    }

    fn highest_near(&self, time_ms: i64, lasting_ms: i64) -> Option<f64> {
        let is_near = |at: &usize| (self.points[*at].from_ms - time_ms).abs() <= self.daily_tolerance_ms();
        let near = (0..self.points.len()).filter(is_near);
        near.filter_map(|at| self.lasting_level(at, lasting_ms.max(1))).reduce(f64::max)
    }

    /// Returns whether the value has had such a rise twice in the day before a time, as an hourly job has.
    pub(crate) fn has_risen_twice_before(&self, time_ms: i64, levels: Sides<f64>) -> bool {
        let is_high = |point: &Point| progress(levels, point.value) >= 0.5;
        let starts = self.points.chunk_by(|a, b| is_high(a) == is_high(b)).map(|points| &points[0]);
        starts.filter(|first| is_high(first) && (1..DAY_MS).contains(&(time_ms - first.from_ms))).count() >= 2
    }
}

fn covered_ms(points: &[Point]) -> i64 {
    points.iter().map(|point| point.until_ms - point.from_ms).sum()
}

/// The values below and above which at most a quarter of some points lie.
struct Quartiles {
    lower: f64,
    upper: f64,
}

fn quartiles(points: &[Point]) -> Option<Quartiles> {
    let mut values = Vec::from_iter(points.iter().map(|point| point.value));
    values.sort_unstable_by(f64::total_cmp);
    let last = values.len().checked_sub(1)?;
    Some(Quartiles { lower: values[last / 4], upper: values[last - last / 4] })
}

/// Returns whether sampling does not explain that a point is below the new level.
fn is_clearly_below(point: &Point, levels: Sides<f64>) -> bool {
    let error = (point.share().sensitivity().max(levels.after - levels.before) / point.samples).sqrt();
    point.value + LIKELY_SCORE * error < levels.after
}

#[cfg(test)]
mod tests {
    use super::*;

    const LEVELS: Sides<f64> = Sides { before: 1.0, after: 9.0 };

    fn timeline(step_ms: i64, values: impl IntoIterator<Item = f64>) -> Timeline {
        let point = |(at, value): (i64, f64)| Point::exact(at * step_ms, (at + 1) * step_ms, value);
        Timeline { step_ms, points: (0..).zip(values).map(point).collect() }
    }

    fn hours(count: i64, is_high: impl Fn(i64) -> bool) -> Timeline {
        timeline(HOUR_MS, (0..count).map(|hour| if is_high(hour) { LEVELS.after } else { LEVELS.before }))
    }

    #[test]
    fn a_rise_and_its_end_must_last() {
        let value = |minute: i32| if minute == 10 || (30..60).contains(&minute) && minute != 45 { 9.0 } else { 1.0 };
        let minutes = timeline(MINUTE_MS, (0..70).map(value));
        let rise = (0..70).find_map(|at| Some((at, minutes.rise_at(at, 8 * MINUTE_MS)?)));
        assert_eq!(rise, Some((30, LEVELS)));
        let end =
            |until: i64| minutes.during(30 * MINUTE_MS, until * MINUTE_MS).falls(LEVELS, 0.25, 8 * MINUTE_MS).next();
        assert_eq!([62, 70].map(end), [None, Some(30)]);
    }

    #[test]
    fn a_job_is_daily_and_two_steps_are_not() {
        let job = hours(48, |hour| hour % 24 == 5);
        assert!(job.is_daily(5 * HOUR_MS, LEVELS, 0) && job.is_daily(29 * HOUR_MS, LEVELS, 0));
        assert!(hours(26, |hour| hour % 24 == 0).is_daily(24 * HOUR_MS, LEVELS, 0));
        assert!(!hours(48, |hour| hour >= 5).is_daily(5 * HOUR_MS, LEVELS, 0));
        let stairs = timeline(HOUR_MS, (0..48).map(|hour| 1.0 + 8.0 * f64::from((hour + 19) / 24)));
        assert!(!stairs.is_daily(29 * HOUR_MS, Sides { before: 9.0, after: 17.0 }, 0));
    }

    #[test]
    fn the_third_job_of_a_day_is_periodic() {
        let jobs = hours(24, |hour| hour % 6 == 2);
        assert_eq!([8, 14].map(|hour| jobs.has_risen_twice_before(hour * HOUR_MS, LEVELS)), [false, true]);
    }
}
