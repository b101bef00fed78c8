//! Decides which change of a series since an earlier period is worth a look, as in the list of services.
//!
//! - A change is usual if it is small, or within the variation of the series.
//! - A series is silent once it has missed several profiles.
//! - A sparse period is no baseline.
//!
//! A client reads both periods itself, because they can have different profile types. So the answer has bounds: for a
//! steady service with 1.05 cores, an earlier mean from 1 to 1.105 cores is usual.

use std::f64::consts::SQRT_2;
use std::ops::RangeInclusive;

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries, Summary};
use flamestore_model::senders::USUAL_DURATION_MS;

/// A smaller part of the earlier mean is usual, however steady a series is: 4 % more is, and 6 % more is not.
const MIN_CHANGE: f64 = 0.05;
/// A change within this many standard errors is usual. 20 % more is, in a service whose steps vary by half.
const MAX_USUAL_SCORE: f64 = 3.0;
/// A service that sends every ten minutes is silent after half an hour.
const MISSED_PROFILES: f64 = 3.0;
/// Less data does not stand for a range that is mostly empty. Half a minute stands for 50 s, but not for an hour.
const MIN_BASELINE_SECONDS: f64 = 60.0;
const MIN_BASELINE_COVERAGE: f64 = 0.5;

/// Returns the means of an earlier period from which the series has neither grown nor shrunk. It needs its points.
pub fn usual_baselines(series: &QuantitySeries) -> RangeInclusive<f64> {
    let mean = series.summary.mean;
    // The earlier period is taken to vary as much, which saves reading its points.
    let noise = MAX_USUAL_SCORE * SQRT_2 * standard_error(&series.points);
    let lowest = (mean - noise).min(mean / (1.0 + MIN_CHANGE));
    let highest = (mean + noise).max(mean / (1.0 - MIN_CHANGE));
    lowest..=highest
}

/// Estimates the standard error of the mean from the differences between neighbouring steps. A deploy or a daily curve
/// within the range then hardly counts as variation.
fn standard_error(points: &[QuantityPoint]) -> f64 {
    if points.len() < 2 {
        return 0.0;
    }
    let count = points.len() as f64;
    let squares: f64 = points.windows(2).map(|pair| (pair[1].value - pair[0].value).powi(2)).sum();
    let variance = squares / (2.0 * (count - 1.0));
    (variance / count).sqrt()
}

/// Returns the time after which a series without further profiles has stopped sending.
pub fn silent_after_ms(summary: &Summary) -> i64 {
    let instances = if summary.instances > 0.0 { summary.instances } else { 1.0 };
    let profiles_of_instance = (summary.profiles as f64 / instances).max(1.0);
    let interval_ms = summary.last_ms.saturating_sub(summary.first_ms) as f64 / profiles_of_instance;
    summary.last_ms.saturating_add(USUAL_DURATION_MS.max((MISSED_PROFILES * interval_ms) as i64))
}

/// Returns whether a range has too little data to be a baseline.
pub fn is_sparse(summary: &Summary) -> bool {
    summary.coverage < MIN_BASELINE_COVERAGE && summary.covered_seconds < MIN_BASELINE_SECONDS
}

#[cfg(test)]
mod tests {
    use flamestore_model::time::{HOUR_MS, MINUTE_MS};

    use super::*;

    fn is_usual_after_100(values: &[f64]) -> bool {
        let point = |value: &f64| QuantityPoint {
            time_ms: 0,
            value: *value,
            instances: 1.0,
            seconds: 90.0,
            annotations: Vec::new(),
            exemplar: None,
        };
        let summary = Summary { mean: values.iter().sum::<f64>() / values.len() as f64, ..Summary::default() };
        let series = QuantitySeries { labels: Vec::new(), summary, points: values.iter().map(point).collect() };
        usual_baselines(&series).contains(&100.0)
    }

    #[test]
    fn a_steady_service_has_changed_from_5_percent_on() {
        assert_eq!(
            [94.0, 96.0, 104.0, 106.0].map(|value| is_usual_after_100(&[value; 40])),
            [false, true, true, false]
        );
    }

    #[test]
    fn variation_makes_a_change_usual_but_a_deploy_within_the_range_is_none() {
        // The standard error is 100 / √2 / √40 = 11.2, so a change of 47 is usual.
        assert!(is_usual_after_100(&[70.0, 170.0].repeat(20)));
        assert!(!is_usual_after_100(&[100.0, 200.0].repeat(20)));
        assert!(!is_usual_after_100(&[[100.0; 20], [140.0; 20]].concat()));
    }

    #[test]
    fn a_service_is_silent_after_five_minutes_and_three_of_its_intervals() {
        let minutes = |profiles, instances| {
            let hour = Summary { last_ms: HOUR_MS, profiles, instances, ..Summary::default() };
            (silent_after_ms(&hour) - HOUR_MS) / MINUTE_MS
        };
        assert_eq!([minutes(240, 1.0), minutes(6, 1.0), minutes(24, 4.0)], [5, 30, 30]);
    }

    #[test]
    fn less_than_a_minute_is_sparse_only_in_a_range_that_is_mostly_empty() {
        let sparse = |covered_seconds: f64, range_seconds: f64| {
            is_sparse(&Summary { covered_seconds, coverage: covered_seconds / range_seconds, ..Summary::default() })
        };
        assert!(sparse(0.0, 3600.0) && sparse(30.0, 3600.0));
        assert!(!sparse(30.0, 50.0) && !sparse(60.0, 3600.0));
    }
}
