//! Least-squares lines through levels.

/// Each end of a trend has one twentieth of its points.
const POINTS_FOR_AN_END: usize = 20;

/// The value of a gauge at a time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Level {
    pub(crate) time_ms: f64,
    pub(crate) value: f64,
}

pub(crate) struct Line {
    /// The value at the time 0.
    pub(crate) intercept: f64,
    pub(crate) slope: f64,
}

impl Line {
    pub(crate) fn through(points: impl Iterator<Item = Level> + Clone) -> Line {
        let mean = mean(points.clone());
        let slope = Trend::around(mean, points).slope();
        Line { intercept: mean.value - slope * mean.time_ms, slope }
    }
}

/// The common slope of several lines, each with its own intercept. So a restart between two lives does not lower it.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Trend {
    squares: f64,
    products: f64,
}

impl Trend {
    /// Uses only the first and the last points. A line through all would give a whole daily cycle a slope.
    pub(crate) fn between_ends(points: &[Level]) -> Trend {
        let count = points.len().div_ceil(POINTS_FOR_AN_END);
        let ends = points[..count].iter().chain(&points[points.len() - count..]).copied();
        Trend::around(mean(ends.clone()), ends)
    }

    fn around(mean: Level, points: impl Iterator<Item = Level>) -> Trend {
        let mut trend = Trend::default();
        for Level { time_ms, value } in points {
            trend.squares += (time_ms - mean.time_ms) * (time_ms - mean.time_ms);
            trend.products += (time_ms - mean.time_ms) * (value - mean.value);
        }
        trend
    }

    pub(crate) fn add(&mut self, other: Trend) {
        self.squares += other.squares;
        self.products += other.products;
    }

    /// Returns the growth in a millisecond.
    pub(crate) fn slope(self) -> f64 {
        if self.squares > 0.0 { self.products / self.squares } else { 0.0 }
    }
}

fn mean(points: impl Iterator<Item = Level>) -> Level {
    let mut count = 0.0;
    let mut sum = Level { time_ms: 0.0, value: 0.0 };
    for point in points {
        count += 1.0;
        sum.time_ms += point.time_ms;
        sum.value += point.value;
    }
    Level { time_ms: sum.time_ms / count, value: sum.value / count }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_whole_cycle_adds_little_to_the_trend_between_its_ends() {
        let level = |time: f64| 0.1 * time - 100.0 * (time / 200.0 * std::f64::consts::TAU).sin();
        let day = Vec::from_iter((0..=200).map(f64::from).map(|time_ms| Level { time_ms, value: level(time_ms) }));
        assert!((0.1..0.3).contains(&Trend::between_ends(&day).slope()));
        assert!(Line::through(day.into_iter()).slope > 1.0);
        assert_eq!(Trend::between_ends(&[]).slope(), 0.0);
    }
}
