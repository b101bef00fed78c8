//! Fits a level that is flat at first, and then grows steadily until its end.

/// Minimum number of points on a ramp. With the point before them, a process needs seven profiles to show a leak.
const MIN_POINTS: usize = 6;
/// The growth is at least this many times the deviation from the fit.
const MIN_SCORE: f64 = 10.0;
/// Each third of a ramp grows at least with this part of its slope. A step and a cache that fills up do not.
const MIN_PACE: f64 = 0.5;
/// The number of starts that are tried between two points.
const STARTS: usize = 8;
/// A rising load explains a part of a growth only if that divides the deviation from the fit by this.
const MIN_GAIN_OF_LOAD: f64 = 2.0;
/// Each end of a line has one twentieth of its points.
const POINTS_FOR_AN_END: usize = 20;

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

impl Ramp {
    pub(crate) fn has_enough(points: usize) -> bool {
        points > MIN_POINTS
    }

    /// Returns `None` unless the level keeps growing. Each point is a time and a level. The part that does not grow is
    /// either constant, or follows the load, which is the level of the other functions.
    pub(crate) fn fit(points: &[(f64, f64)], load: &[f64]) -> Option<Ramp> {
        let end_ms = points.last()?.0;
        let relative = |at: usize| if load[0] > 0.0 { (load[at] / load[0]).max(0.1) } else { 1.0 };
        // Each point with the factor of its load, and with the inverse of that.
        let weighted = [false, true].map(|follows_load| -> Vec<_> {
            let factors = (0..points.len()).map(|at| if follows_load { relative(at) } else { 1.0 });
            points.iter().zip(factors).map(|((time, level), factor)| (*time, *level, factor, factor.recip())).collect()
        });
        let at_start = |(first_cell, start_ms): (usize, f64)| {
            [false, true].map(|follows_load| {
                let scaled = weighted[usize::from(follows_load)].iter().map(|(time, level, factor, inverse)| {
                    ((time - start_ms).max(0.0) * inverse, level * inverse, *factor)
                });
                let (base, slope) = line(scaled.clone().map(|(x, y, _)| (x, y)));
                let squares: f64 = scaled.map(|(x, y, factor)| ((y - base - slope * x) * factor).powi(2)).sum();
                let noise = (squares / (points.len() - 2) as f64).sqrt();
                Ramp { start_ms, end_ms, first_cell, base: base.max(0.0), follows_load, slope, noise }
            })
        };
        let starts = (0..points.len().checked_sub(MIN_POINTS)? * STARTS).map(|n| {
            let (earlier, later) = (points[n / STARTS].0, points[n / STARTS + 1].0);
            (n.div_ceil(STARTS), earlier + (later - earlier) * (n % STARTS) as f64 / STARTS as f64)
        });
        let fits = Vec::from_iter(starts.flat_map(at_start));
        let by_noise = |a: &&Ramp, b: &&Ramp| a.noise.total_cmp(&b.noise);
        let ramp = fits.iter().min_by(by_noise)?;
        let grown = |at: usize| points[at].1 - if ramp.follows_load { ramp.base * relative(at) } else { 0.0 };
        let limit = |n: usize| ramp.first_cell + n * (points.len() - 1 - ramp.first_cell) / 3;
        let third = |n: usize| (limit(n)..=limit(n + 1)).map(|at| (points[at].0 - end_ms, grown(at)));
        let keeps_pace = |n| line(third(n)).1 >= MIN_PACE * ramp.slope;
        if ramp.growth() <= MIN_SCORE * ramp.noise || !(0..3).all(keeps_pace) {
            return None;
        }
        // The other parts of the leaked objects look like a rising load, which would take a random part of the growth.
        let plain = fits.iter().filter(|fit| !fit.follows_load).min_by(by_noise)?;
        let is_load_doubtful = plain.slope > ramp.slope && plain.noise < MIN_GAIN_OF_LOAD * ramp.noise;
        Some(if is_load_doubtful { *plain } else { *ramp })
    }

    pub(crate) fn duration(&self) -> f64 {
        self.end_ms - self.start_ms
    }

    pub(crate) fn growth(&self) -> f64 {
        self.slope * self.duration()
    }
}

/// The common slope of several least-squares lines, each with its own intercept.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Trend {
    squares: f64,
    products: f64,
}

impl Trend {
    /// Uses only the first and the last points. A line through all would give a whole daily cycle a slope.
    pub(crate) fn between_ends(points: &[(f64, f64)]) -> Trend {
        let count = points.len().div_ceil(POINTS_FOR_AN_END);
        let ends = points[..count].iter().chain(&points[points.len() - count..]).copied();
        Trend::around(centre(ends.clone()), ends)
    }

    fn around((mean_x, mean_y): (f64, f64), points: impl Iterator<Item = (f64, f64)>) -> Trend {
        let mut trend = Trend::default();
        for (x, y) in points {
            trend.squares += (x - mean_x) * (x - mean_x);
            trend.products += (x - mean_x) * (y - mean_y);
        }
        trend
    }

    pub(crate) fn add(&mut self, other: Trend) {
        self.squares += other.squares;
        self.products += other.products;
    }

    pub(crate) fn slope(self) -> f64 {
        if self.squares > 0.0 { self.products / self.squares } else { 0.0 }
    }
}

fn centre(points: impl Iterator<Item = (f64, f64)>) -> (f64, f64) {
    let (count, x, y) = points.fold((0.0, 0.0, 0.0), |sum, (x, y)| (sum.0 + 1.0, sum.1 + x, sum.2 + y));
    (x / count, y / count)
}

/// Returns the intercept and the slope of the least-squares line.
fn line(points: impl Iterator<Item = (f64, f64)> + Clone) -> (f64, f64) {
    let (x, y) = centre(points.clone());
    let slope = Trend::around((x, y), points).slope();
    (y - slope * x, slope)
}

/// Returns the highest level before the last gradual fall by 30 % of a growth, if there is such a fall. Memory that
/// follows the load falls over several points in the evening, while a restart frees it at once. So each of three steps
/// must have 15 % of the fall.
pub(crate) fn peak_before_fall(points: &[(f64, f64)], growth: f64) -> Option<f64> {
    let start = points.windows(4).rposition(|points| {
        let fall = points[0].1 - points[3].1;
        fall >= 0.3 * growth && points.windows(2).all(|pair| pair[0].1 - pair[1].1 >= 0.15 * fall)
    })?;
    points[..=start].iter().map(|(_, level)| *level).reduce(f64::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn points(level: impl Fn(f64) -> f64) -> Vec<(f64, f64)> {
        (0..20).map(|time| (f64::from(time), level(f64::from(time)))).collect()
    }

    fn fit(points: &[(f64, f64)]) -> Option<Ramp> {
        Ramp::fit(points, &[1.0; 20])
    }

    #[test]
    fn load_does_not_hide_the_start_of_a_ramp() {
        let load = points(|time| 1.0 + 0.5 * (time / 3.0).sin());
        let level = points(|time| 50.0 * load[time as usize].1 + 4.0 * (time - 6.5).max(0.0));
        let ramp = Ramp::fit(&level, &load.iter().map(|(_, load)| *load).collect::<Vec<_>>()).unwrap();
        assert_eq!((ramp.start_ms, ramp.growth().round()), (6.5, 50.0));
    }

    #[test]
    fn other_functions_that_grow_with_a_leak_take_nothing_of_its_slope() {
        let wave = |time: f64| (time * 2.0).sin();
        let others = points(|time| 4.0 + 2.0 * time + 0.5 * wave(time));
        let level = points(|time| 4.0 + 6.0 * time + wave(time) + (time * 5.0).sin());
        let ramp = Ramp::fit(&level, &Vec::from_iter(others.iter().map(|(_, level)| *level))).unwrap();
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
    fn a_whole_cycle_adds_little_to_the_trend_between_its_ends() {
        let level = |time: f64| 0.1 * time - 100.0 * (time / 200.0 * std::f64::consts::TAU).sin();
        let day = Vec::from_iter((0..=200).map(f64::from).map(|time| (time, level(time))));
        assert!((0.1..0.3).contains(&Trend::between_ends(&day).slope()));
        assert!(line(day.into_iter()).1 > 1.0);
        assert_eq!(Trend::between_ends(&[]).slope(), 0.0);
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
