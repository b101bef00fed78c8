//! Fits a *ramp*: a level that is flat at first, and then grows steadily until its end.
//!
//! ```text
//!   level = base · load + slope · max(0, time − start)
//! ```
//!
//! Each possible start is fitted by least squares, once with a constant load and once with that of the process. The fit
//! with the least noise wins. It is a ramp if its growth far exceeds that noise, and if each third of it grows. So
//! neither a step nor a cache that fills up is one.

use crate::trend::{Level, Line};

/// Minimum number of points on a ramp. With the point before them, a process needs seven profiles to show a leak.
const MIN_POINTS: usize = 6;
/// The growth is at least this many times the deviation from the fit. A place that varies by 10 MiB must grow by 100.
const MIN_SCORE: f64 = 10.0;
/// Each third of a ramp grows at least with this part of its slope. A step and a cache that fills up do not.
const MIN_PACE: f64 = 0.5;
/// The number of starts that are tried between two points.
const STARTS: usize = 8;
/// A rising load takes a part of the growth only if it divides the noise by this. The other parts of the leaked objects
/// look like a rising load too, and would lower the slope at random.
const MIN_GAIN_OF_LOAD: f64 = 2.0;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Ramp {
    pub(crate) start_ms: f64,
    end_ms: f64,
    /// The index of the first point on the ramp.
    pub(crate) first_cell: usize,
    /// The level without the growth, at the first point.
    pub(crate) base: f64,
    follows_load: bool,
    /// The growth in a millisecond.
    pub(crate) slope: f64,
    /// The standard deviation of the points from the fit.
    pub(crate) noise: f64,
}

/// The levels of a place, with one assumption about the load.
struct Model {
    points: Vec<LoadedLevel>,
    follows_load: bool,
}

struct LoadedLevel {
    level: Level,
    /// Relative to the first point.
    load: f64,
    inverse_load: f64,
}

impl Ramp {
    pub(crate) fn has_enough(points: usize) -> bool {
        points > MIN_POINTS
    }

    /// Returns `None` unless the level keeps growing. `load` is the level of the other functions at each point.
    pub(crate) fn fit(points: &[Level], load: &[f64]) -> Option<Ramp> {
        let start_count = points.len().checked_sub(MIN_POINTS)? * STARTS;
        let constant = Model::of(points, std::iter::repeat(1.0), false);
        let with_load = Model::of(points, relative_loads(load), true);
        let fits = Vec::from_iter((0..start_count).flat_map(|start| [constant.fit(start), with_load.fit(start)]));
        let best = least_noisy(fits.iter())?;
        let model = if best.follows_load { &with_load } else { &constant };
        if best.growth() <= MIN_SCORE * best.noise || !(0..3).all(|third| model.keeps_pace(&best, third)) {
            return None;
        }
        let plain = least_noisy(fits.iter().filter(|fit| !fit.follows_load))?;
        let is_load_doubtful = plain.slope > best.slope && plain.noise < MIN_GAIN_OF_LOAD * best.noise;
        Some(if is_load_doubtful { plain } else { best })
    }

    pub(crate) fn duration_ms(&self) -> f64 {
        self.end_ms - self.start_ms
    }

    pub(crate) fn growth(&self) -> f64 {
        self.slope * self.duration_ms()
    }
}

fn least_noisy<'a>(fits: impl Iterator<Item = &'a Ramp>) -> Option<Ramp> {
    fits.min_by(|a, b| a.noise.total_cmp(&b.noise)).copied()
}

/// Returns each load relative to the first one. It is at least a tenth, because fits divide by it.
pub(crate) fn relative_loads(load: &[f64]) -> impl Iterator<Item = f64> {
    load.iter().map(|level| if load[0] > 0.0 { (level / load[0]).max(0.1) } else { 1.0 })
}

impl Model {
    fn of(levels: &[Level], loads: impl Iterator<Item = f64>, follows_load: bool) -> Model {
        let points = levels.iter().zip(loads).map(|(level, load)| LoadedLevel {
            level: *level,
            load,
            inverse_load: load.recip(),
        });
        Model { points: points.collect(), follows_load }
    }

    /// Fits a ramp whose start is the given multiple of 1 / [`STARTS`] points after the first point.
    fn fit(&self, start: usize) -> Ramp {
        let earlier_ms = self.points[start / STARTS].level.time_ms;
        let later_ms = self.points[start / STARTS + 1].level.time_ms;
        let start_ms = earlier_ms + (later_ms - earlier_ms) * (start % STARTS) as f64 / STARTS as f64;
        let line = Line::through(self.points.iter().map(|point| point.per_load(start_ms)));
        let squares: f64 = self.points.iter().map(|point| point.residual(start_ms, &line).powi(2)).sum();
        Ramp {
            start_ms,
            end_ms: self.points[self.points.len() - 1].level.time_ms,
            first_cell: start.div_ceil(STARTS),
            base: line.intercept.max(0.0),
            follows_load: self.follows_load,
            slope: line.slope,
            noise: (squares / (self.points.len() - 2) as f64).sqrt(),
        }
    }

    /// Returns whether one third of a ramp grows, apart from what follows the load.
    fn keeps_pace(&self, ramp: &Ramp, third: usize) -> bool {
        let limit = |n: usize| ramp.first_cell + n * (self.points.len() - 1 - ramp.first_cell) / 3;
        let grown = self.points[limit(third)..=limit(third + 1)].iter().map(|LoadedLevel { level, load, .. }| Level {
            time_ms: level.time_ms - ramp.end_ms,
            value: level.value - if self.follows_load { ramp.base * load } else { 0.0 },
        });
        Line::through(grown).slope >= MIN_PACE * ramp.slope
    }
}

impl LoadedLevel {
    /// Divides the formula of a ramp by the load, which makes it a line: level / load = base + slope · age / load.
    fn per_load(&self, start_ms: f64) -> Level {
        let age_ms = (self.level.time_ms - start_ms).max(0.0);
        Level { time_ms: age_ms * self.inverse_load, value: self.level.value * self.inverse_load }
    }

    fn residual(&self, start_ms: f64, line: &Line) -> f64 {
        let point = self.per_load(start_ms);
        (point.value - line.intercept - line.slope * point.time_ms) * self.load
    }
}

/// Returns the highest level before the last gradual fall by 30 % of a growth, if there is such a fall. Memory that
/// follows the load falls over several points in the evening, while a restart frees it at once. So each of three steps
/// must have 15 % of the fall.
pub(crate) fn peak_before_fall(points: &[Level], growth: f64) -> Option<f64> {
    let start = points.windows(4).rposition(|points| {
        let fall = points[0].value - points[3].value;
        fall >= 0.3 * growth && points.windows(2).all(|pair| pair[0].value - pair[1].value >= 0.15 * fall)
    })?;
    points[..=start].iter().map(|point| point.value).reduce(f64::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(level: impl Fn(f64) -> f64) -> Vec<Level> {
        (0..20).map(f64::from).map(|time_ms| Level { time_ms, value: level(time_ms) }).collect()
    }

    fn fit(points: &[Level]) -> Option<Ramp> {
        Ramp::fit(points, &[1.0; 20])
    }

    #[test]
    fn load_does_not_hide_the_start_of_a_ramp() {
        let load = points(|time| 1.0 + 0.5 * (time / 3.0).sin());
        let level = points(|time| 50.0 * load[time as usize].value + 4.0 * (time - 6.5).max(0.0));
        let ramp = Ramp::fit(&level, &load.iter().map(|load| load.value).collect::<Vec<_>>()).unwrap();
        assert_eq!((ramp.start_ms, ramp.growth().round()), (6.5, 50.0));
    }

    #[test]
    fn other_functions_that_grow_with_a_leak_take_nothing_of_its_slope() {
        let wave = |time: f64| (time * 2.0).sin();
        let others = points(|time| 4.0 + 2.0 * time + 0.5 * wave(time));
        let level = points(|time| 4.0 + 6.0 * time + wave(time) + (time * 5.0).sin());
        let ramp = Ramp::fit(&level, &Vec::from_iter(others.iter().map(|level| level.value))).unwrap();
        assert_eq!(ramp.slope.round(), 6.0);
    }

    #[test]
    fn a_ramp_has_its_start_and_slope() {
        let ramp = fit(&points(|time| 50.0 + 4.0 * (time - 6.5).max(0.0))).unwrap();
        assert_eq!((ramp.start_ms, ramp.first_cell, ramp.base.round(), ramp.growth().round()), (6.5, 7, 50.0, 50.0));
    }

    #[test]
    fn a_step_and_a_cache_that_fills_up_are_no_ramps() {
        assert!(fit(&points(|time| if time < 12.0 { 50.0 } else { 90.0 })).is_none());
        assert!(fit(&points(|time| 1.0 - (-time / 8.0).exp())).is_none());
        assert!(fit(&points(|_| 50.0)).is_none());
    }

    #[test]
    fn a_growth_must_be_ten_times_the_noise() {
        let is_ramp = |noise: f64| fit(&points(|time| 50.0 + 5.0 * time + noise * (time % 2.0 * 2.0 - 1.0))).is_some();
        assert_eq!([5.0, 12.0].map(is_ramp), [true, false]);
    }

    #[test]
    fn load_gives_memory_back_and_a_restart_does_not() {
        assert!(peak_before_fall(&points(|time| (time / 3.0).sin()), 2.0).is_some());
        assert_eq!(peak_before_fall(&points(|time| time % 10.0), 9.0), None);
    }

    #[test]
    fn a_leak_after_a_fall_is_no_peak_of_the_load() {
        let level = points(|time| if time < 10.0 { 250.0 - 50.0 * time.min(3.0) } else { 100.0 + 40.0 * (time - 9.0) });
        assert_eq!(peak_before_fall(&level, 400.0), Some(250.0));
    }
}
