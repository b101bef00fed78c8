//! Writes counts of requests as a profile.

use std::collections::BTreeMap;

use flamestore_model::labels::names::PROFILE_NAME;
use flamestore_model::requests::NAME;
use flamestore_model::senders::RECORDER_LABEL;
use flamestore_model::time::{HOUR_NANOS, TimeRange};
use flamestore_pprof::encode_requests;

use crate::backlog::Recorded;

impl Recorded {
    /// Returns the counts of a time, whose end is excluded. The empty endpoint stands for requests without one.
    pub(crate) fn of_requests(
        id: String,
        labels: &BTreeMap<String, String>,
        time: TimeRange,
        by_endpoint: &BTreeMap<String, i64>,
    ) -> Recorded {
        let pprof = encode_requests(time.from_nanos, time.to_nanos - time.from_nanos, by_endpoint);
        let mut labels = labels.clone();
        labels.insert(PROFILE_NAME.to_owned(), NAME.to_owned());
        Recorded { id, labels: labels.into_iter().collect(), pprof }
    }

    /// Returns the number of requests of a run. A profile can stand for about an hour, so a longer run gets equal parts.
    pub fn of_run(id: &str, labels: &BTreeMap<String, String>, time: TimeRange, requests: i64) -> Vec<Recorded> {
        // The label tells this number from the counts of Prometheus, so that queries do not add them up.
        let mut labels = labels.clone();
        labels.insert(RECORDER_LABEL.0.to_owned(), RECORDER_LABEL.1.to_owned());
        let nanos = time.to_nanos - time.from_nanos;
        let parts = (nanos - 1).max(0) / HOUR_NANOS + 1;
        let share = |whole: i64, part: i64| (i128::from(whole) * i128::from(part) / i128::from(parts)) as i64;
        let of_part = |part: i64| {
            let [from_nanos, to_nanos] = [part, part + 1].map(|limit| time.from_nanos + share(nanos, limit));
            let counts = BTreeMap::from([(String::new(), share(requests, part + 1) - share(requests, part))]);
            Recorded::of_requests(format!("{id}-{part}"), &labels, TimeRange { from_nanos, to_nanos }, &counts)
        };
        (0..parts).map(of_part).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_run_has_parts_of_at_most_an_hour_that_add_up() {
        let parts = |minutes: i64| {
            let time = TimeRange { from_nanos: 0, to_nanos: minutes * 60_000_000_000 };
            let parts = Recorded::of_run("a", &BTreeMap::new(), time, 1000).into_iter();
            let decoded = parts.map(|part| flamestore_pprof::decode(&part.pprof, 0).unwrap());
            Vec::from_iter(
                decoded.map(|it| [it.time_nanos / 60_000_000_000, it.duration_nanos / 60_000_000_000, it.values[0]]),
            )
        };
        assert_eq!(parts(60), [[0, 60, 1000]]);
        assert_eq!(parts(150), [[0, 50, 333], [50, 50, 333], [100, 50, 334]]);
    }
}
