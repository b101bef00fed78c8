//! A recording rule for each measure. Each start of the server has a shorter delay, so it records the next part of the workload.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::remote_write::{WriteReceiver, wait_until_recorded, write_to};
use flamestore_tests::{Client, until};
use serde_json::json;

use super::question::{EXACT, Mismatches, Steps};
use super::workload::{MEASURES, Measure, Period, SELECTOR, Workload};

/// The first evaluation comes one window after a start.
const WINDOW: i64 = 2;

pub(super) struct Rules<'a> {
    workload: &'a Workload,
    receiver: WriteReceiver,
}

impl<'a> Rules<'a> {
    pub(super) fn new(workload: &'a Workload) -> Self {
        Rules { workload, receiver: WriteReceiver::start() }
    }

    /// Returns flags with which the windows until a time of the workload are due now.
    pub(super) fn flags(&self, due: i64) -> [String; 4] {
        let delay = SystemClock::default().now_millis() / 1000 - due;
        [
            write_to(self.receiver.addr()),
            "-tenant-settings.recording-rules.enabled=true".to_owned(),
            format!("-recording-rules.evaluation-interval={WINDOW}s"),
            format!("-recording-rules.evaluation-delay={delay}s"),
        ]
    }

    pub(super) fn create(client: &Client) {
        for (measure, id) in MEASURES.iter().zip(["a", "b", "c"]) {
            let matchers = [format!("{{__profile_type__=\"{}\"}}", measure.profile_type), SELECTOR.to_owned()];
            let rule = json!({"id": id, "metricName": metric(measure), "matchers": matchers});
            client.call("settings.v1.RecordingRulesService/UpsertRecordingRule", &rule);
        }
    }

    /// Compares all windows from the first sample on. A new rule starts with the newest due window, and time moves that on.
    pub(super) fn check(&self, client: &Client, due: i64, storage: &str, mismatches: &Mismatches) {
        wait_until_recorded(client);
        for measure in &MEASURES {
            let found = until("a sample", || match self.samples(measure) {
                samples if samples.is_empty() => Err(metric(measure)),
                samples => Ok(samples),
            });
            let first = *found.keys().next().unwrap();
            let last = *found.keys().next_back().unwrap();
            let ends = (first..=last.max(due)).step_by(WINDOW as usize);
            let expected = ends.map(|end| (end, self.expected(measure, end))).collect();
            let what = format!("a recording rule, {} in {storage}", measure.short_type);
            mismatches.compare(&what, &found, &expected, EXACT);
        }
    }

    /// A sample is the mean of a gauge, or else the sum of the profiles in a window, which includes its end.
    fn expected(&self, measure: &Measure, end: i64) -> f64 {
        let functions = match measure.is_gauge {
            true => self.workload.means(measure, Period { from: end - WINDOW, until: end }),
            false => self.workload.sums(measure, Period { from: end - WINDOW + 1, until: end + 1 }),
        };
        functions.values().sum()
    }

    fn samples(&self, measure: &Measure) -> Steps {
        let mut samples = Steps::new();
        for line in self.receiver.samples(0) {
            if let [labels, end, value] = Vec::from_iter(line.split(' '))[..]
                && labels.starts_with(&format!("__name__={},", metric(measure)))
            {
                samples.insert(end.parse().expect("a time"), value.parse().expect("a value"));
            }
        }
        samples
    }
}

fn metric(measure: &Measure) -> String {
    format!("profiles_recorded_{}", measure.short_type)
}
