//! Finds the times at which versions start or return.

use std::collections::BTreeMap;

use flamestore_detect::HistoryScope;
use flamestore_flamegraph::quantity::QuantitySeries;
use flamestore_model::Fault;
use flamestore_report::regressions::DeployMark;

use super::history::{StoredHistory, group_name};

/// This time before a range shows which versions ran at its start.
pub(super) const LOOKBACK_MS: i64 = 3_600_000;
const MINUTE_MS: i64 = 60_000;
const MAX_STEPS: i64 = 2_000;
/// Maximum number of deploys of one service. The newest ones are kept.
const MAX_DEPLOYS: usize = 200;

/// A time in which a version has data whenever the service has.
#[derive(Debug, PartialEq)]
struct Run<'a> {
    version: &'a str,
    /// The version that had the most instances before. `None` at the start of the data.
    previous: Option<&'a str>,
    first_ms: i64,
    last_ms: i64,
}

impl StoredHistory<'_> {
    pub(super) async fn deploys(&self, from_ms: i64, until_ms: i64) -> Result<Vec<DeployMark>, Fault> {
        let Some(label) = self.version_label.as_ref().filter(|_| self.versions > 1) else { return Ok(Vec::new()) };
        let (from_ms, until_ms) = self.stored_part(from_ms, until_ms);
        let start_ms = from_ms - LOOKBACK_MS;
        let step_ms = ((until_ms - start_ms) / MAX_STEPS / MINUTE_MS + 1) * MINUTE_MS;
        let scope =
            HistoryScope { from_ms: start_ms.div_euclid(step_ms) * step_ms, until_ms, version: None, instance: None };
        let series = self.by_version(&scope, step_ms).await?;
        // A service that returns after a long pause has been deployed if it had another version before.
        let has_earlier_versions = self.versions > series.len();
        let is_deploy = |run: &Run<'_>| {
            run.first_ms >= from_ms && !run.version.is_empty() && (run.previous.is_some() || has_earlier_versions)
        };
        let mark = |run: Run<'_>| DeployMark {
            service: self.subject.service.clone(),
            version: run.version.to_owned(),
            previous_version: run.previous.filter(|version| !version.is_empty()).map(str::to_owned),
            version_label: label.clone(),
            time_ms: run.first_ms,
            last_ms: run.last_ms,
        };
        Ok(runs(&series, step_ms).into_iter().filter(is_deploy).rev().take(MAX_DEPLOYS).map(mark).collect())
    }
}

/// Returns the runs of all versions, by their start. A gap of the whole service does not end a run.
fn runs(series: &[QuantitySeries], step_ms: i64) -> Vec<Run<'_>> {
    // The index and the instances of each version, by step.
    let mut steps: BTreeMap<i64, Vec<(usize, f64)>> = BTreeMap::new();
    for (index, one) in series.iter().enumerate() {
        for point in &one.points {
            steps.entry(point.time_ms).or_default().push((index, point.instances));
        }
    }
    let (mut runs, mut newest_run) = (Vec::new(), vec![0; series.len()]);
    let mut before: &[(usize, f64)] = &[];
    for (time_ms, present) in &steps {
        let previous = before.iter().max_by(|a, b| a.1.total_cmp(&b.1)).map(|(index, _)| group_name(&series[*index]));
        for &(index, _) in present {
            let summary = &series[index].summary;
            let (first_ms, last_ms) = (summary.first_ms.max(*time_ms), summary.last_ms.min(time_ms + step_ms));
            if before.iter().all(|(other, _)| *other != index) {
                newest_run[index] = runs.len();
                runs.push(Run { version: group_name(&series[index]), previous, first_ms, last_ms });
            }
            runs[newest_run[index]].last_ms = last_ms;
        }
        before = present;
    }
    runs
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::quantity::{QuantityPoint, Summary};

    use super::*;

    fn series(version: &str, first_ms: i64, times_ms: &[i64]) -> QuantitySeries {
        let point = |time_ms: &i64| QuantityPoint {
            time_ms: *time_ms,
            value: 1.0,
            instances: 1.0,
            annotations: Vec::new(),
            exemplar: None,
        };
        QuantitySeries {
            labels: vec![("version".to_owned(), version.to_owned())],
            summary: Summary { first_ms, last_ms: times_ms[times_ms.len() - 1] + 5, ..Summary::default() },
            points: times_ms.iter().map(point).collect(),
        }
    }

    #[test]
    fn a_rollback_starts_a_run_and_a_gap_of_the_service_does_not() {
        let all = [series("1", 0, &[0, 40, 50, 80, 90]), series("2", 53, &[50, 60, 70])];
        let run = |version, previous, first_ms, last_ms| Run { version, previous, first_ms, last_ms };
        assert_eq!(runs(&all, 10), [run("1", None, 0, 60), run("2", Some("1"), 53, 75), run("1", Some("2"), 80, 95)]);
    }
}
