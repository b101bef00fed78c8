//! Makes the rows of irregular senders.

use flamestore_clock::{Rng, SeededRng};
use flamestore_model::annotation::SAMPLED;
use flamestore_model::{Annotation, Labels, Point, ProfileId};

use crate::store::Row;

pub(crate) const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
pub(crate) const MEMORY: &str = "memory:inuse_space:bytes:space:bytes";
pub(crate) const SECOND: i64 = 1_000_000_000;
pub(crate) const HOUR: i64 = 3600 * SECOND;
pub(crate) const START: i64 = 480_000 * HOUR;
pub(crate) const LENGTH: i64 = 6 * HOUR;

pub(crate) fn below(rng: &SeededRng, limit: i64) -> i64 {
    (rng.next_u64() % limit as u64) as i64
}

#[derive(Clone, Copy)]
struct Sender {
    service: &'static str,
    labels: &'static [(&'static str, &'static str)],
    profile_type: &'static str,
    interval: i64,
    duration: i64,
    /// Without jitter, all processes send at the same times.
    jitter: i64,
    /// One of this many profiles is lost.
    lost: i64,
    /// A label that tells its processes or threads apart, and their number.
    processes: (&'static str, i64),
}

const STEADY: Sender = Sender {
    service: "steady",
    labels: &[],
    profile_type: CPU,
    interval: 60 * SECOND,
    duration: 60 * SECOND,
    jitter: SECOND,
    lost: 30,
    processes: ("pod", 3),
};
const SCRAPER: &[(&str, &str)] = &[("job", "pprof"), ("instance", "shop:6060")];
const SENDERS: [Sender; 12] = [
    STEADY,
    Sender { service: "aligned", jitter: 0, ..STEADY },
    Sender { service: "unlabelled", jitter: 0, processes: ("", 16), ..STEADY },
    Sender { service: "threads", jitter: 0, processes: ("profile_name", 2), ..STEADY },
    Sender { service: "scraped", labels: SCRAPER, duration: 14 * SECOND, ..STEADY },
    Sender { service: "text", duration: 0, processes: ("pod", 1), ..STEADY },
    Sender { service: "node", labels: &[("pyroscope_spy", "nodespy"), ("__period_type__", "wall")], ..STEADY },
    Sender { service: "sampled", lost: 2, ..STEADY },
    Sender { service: "long", interval: HOUR, duration: 3000 * SECOND, ..STEADY },
    Sender { service: "hourly", labels: &[("profile_interval", "1h")], interval: HOUR, ..STEADY },
    Sender { profile_type: MEMORY, ..STEADY },
    Sender { service: "scraped", labels: SCRAPER, profile_type: MEMORY, duration: 0, ..STEADY },
];

/// Returns the rows of each profile. All profiles have the endpoint `list`, and some have others too.
pub(crate) fn profiles(rng: &SeededRng) -> Vec<Vec<Row>> {
    let mut profiles = Vec::new();
    for sender in SENDERS {
        for process in 0..sender.processes.1 {
            sender.send(process, rng, &mut profiles);
        }
    }
    profiles
}

impl Sender {
    fn send(self, process: i64, rng: &SeededRng, profiles: &mut Vec<Vec<Row>>) {
        let endpoints =
            [("list", 1), ("search", 3), ("export", 100)].map(|(name, rarity)| (self.labels(process, name), rarity));
        let phase = if self.jitter > 0 { below(rng, self.interval) } else { 0 };
        let outage_from = START + below(rng, LENGTH);
        let outage = outage_from..outage_from + below(rng, HOUR / 2);
        let annotation = (self.service == "sampled").then(|| Annotation::new(SAMPLED, r#"{"probability":0.5}"#));
        for planned in (START + phase..START + LENGTH).step_by(self.interval as usize) {
            if outage.contains(&planned) || below(rng, self.lost) == 0 {
                continue;
            }
            let time_nanos = planned + below(rng, self.jitter + 1);
            let profile_id = ProfileId::v7(0, rng.next_u128());
            let rows = endpoints.iter().filter(|(_, rarity)| below(rng, *rarity) == 0).map(|(labels, _)| Row {
                labels: labels.clone(),
                point: Point { time_nanos, duration_nanos: self.duration, total: 1 + below(rng, SECOND), profile_id },
                span_id: 1 + below(rng, 3) as u64,
                annotation: annotation.clone(),
            });
            profiles.push(rows.collect());
        }
    }

    fn labels(self, process: i64, endpoint: &str) -> Labels {
        let process = process.to_string();
        let own = [
            ("__profile_type__", self.profile_type),
            ("service_name", self.service),
            ("endpoint", endpoint),
            (self.processes.0, &process),
        ];
        Labels::from_pairs(own.iter().chain(self.labels).copied().filter(|(name, _)| !name.is_empty()))
    }
}
