//! Checks the laws of amounts for irregular senders, in heads, blocks and summaries. See docs/reference/quantities.md.
//!
//! Each sender notes the work that it has done, with its true time. That gives the right amount of any range and filter.

use std::sync::Arc;
use std::time::Duration;

use flamestore_analysis::costs::{CostsRequest, RowChoice};
use flamestore_clock::Rng;
use flamestore_contract::PushedProfile;
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_model::annotation::SAMPLED;
use flamestore_model::{Annotation, Labels, ProfileId, Selector, StoredSeries};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use serde_json::Value;

use crate::summaries::{
    HOUR_MS, MEMORY, MINUTE_MS, START_MS, assert_same, costs, maintain, push, quantities, run, set_limits,
};
use crate::support::{TYPE, World, runtime};

const SECOND_MS: i64 = 1_000;
const END_MS: i64 = START_MS + 4 * HOUR_MS;
const FUNCTIONS: [&str; 3] = ["parse", "render", "encode"];
const SELECTORS: [&str; 8] = [
    "{}",
    "{}",
    "{pod=\"a\"}",
    "{route=\"export\"}",
    "{route!=\"export\", pod=\"b\"}",
    "{service_name=\"scraped\", route=\"export\"}",
    "{service_name=~\"job|worker|long\"}",
    "{service_name!=\"steady\"}",
];

/// A profile, and what it stands for.
#[derive(Clone, Copy)]
struct Upload<'a> {
    labels: &'a [(&'a str, &'a str)],
    profile_type: &'a str,
    time_ms: i64,
    duration_ms: i64,
    /// The true time of its work.
    from_ms: i64,
    until_ms: i64,
    /// The amount of a value of 1, and the measured part of that.
    weight: f64,
    measured: f64,
    has_export: bool,
    is_sampled: bool,
}

/// A profile that stands for its duration.
fn plain<'a>(labels: &'a [(&'a str, &'a str)], time_ms: i64, duration_ms: i64) -> Upload<'a> {
    Upload {
        labels,
        profile_type: TYPE,
        time_ms,
        duration_ms,
        from_ms: time_ms,
        until_ms: time_ms + duration_ms,
        weight: 1.0,
        measured: 1.0,
        has_export: false,
        is_sampled: false,
    }
}

struct Work {
    labels: Labels,
    from_ms: i64,
    until_ms: i64,
    amount: f64,
    measured: f64,
}

struct Senders<'a> {
    world: &'a World,
    profiles: Vec<PushedProfile>,
    work: Vec<Work>,
}

impl Senders<'_> {
    fn below(&self, limit: i64) -> i64 {
        self.world.below(limit as u64) as i64
    }

    /// The times of profiles at a fixed interval, from a random phase on.
    fn times(&self, interval_ms: i64) -> Vec<i64> {
        (START_MS + self.below(interval_ms)..END_MS).step_by(interval_ms as usize).collect()
    }

    fn send(&mut self, upload: Upload<'_>) {
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        writer.duration_nanos(upload.duration_ms * 1_000_000);
        let mut series = Vec::new();
        for (group, route) in (0..).zip(["list", "export"]).take(1 + usize::from(upload.has_export)) {
            let value = (1 + self.below(50)) * 10_000_000;
            let stack = [writer.frame(FUNCTIONS[self.below(3) as usize]), writer.frame("main")];
            writer.sample(&stack, &[value], &[EncodedLabel::Text { key: "route", text: route }]);
            let own = [("__profile_type__", upload.profile_type), ("route", route)];
            let labels = Labels::from_pairs(upload.labels.iter().copied().chain(own));
            series.push(StoredSeries { labels: labels.clone(), group, column: 0 });
            let Upload { from_ms, until_ms, weight, measured, .. } = upload;
            self.work.push(Work {
                labels,
                from_ms,
                until_ms,
                amount: value as f64 * weight,
                measured: value as f64 * measured,
            });
        }
        let sampled = Annotation::new(SAMPLED, r#"{"body":{"source":{"probability":0.25,"usageGroup":"all"}}}"#);
        self.profiles.push(PushedProfile {
            is_imported: false,
            received_nanos: 0,
            profile_id: ProfileId::v7(0, self.world.rng.next_u128()),
            time_nanos: upload.time_ms * 1_000_000,
            raw: writer.finish().into(),
            options: Default::default(),
            series,
            annotations: Vec::from_iter(upload.is_sampled.then_some(sampled)),
            decoded: None,
        });
    }

    /// Two pods with jitter, a rare endpoint, lost profiles and an outage.
    fn steady(&mut self, pod: &str) {
        let outage_ms = START_MS + self.below(3 * HOUR_MS);
        for time_ms in self.times(30 * SECOND_MS) {
            if self.below(40) > 0 && !(outage_ms..outage_ms + 25 * MINUTE_MS).contains(&time_ms) {
                let labels = [("service_name", "steady"), ("pod", pod)];
                let upload = plain(&labels, time_ms + self.below(900), 29_500 + self.below(1000));
                self.send(Upload { has_export: self.below(9) == 0, ..upload });
            }
        }
    }

    /// A scrape of 14 s in each minute. Its rare endpoint has a regular interval of its own.
    fn scraped(&mut self, pod: &str) {
        let labels = [("service_name", "scraped"), ("pod", pod), ("job", "pprof"), ("instance", pod)];
        for (at, time_ms) in self.times(MINUTE_MS).into_iter().enumerate() {
            let upload = plain(&labels, time_ms, 14 * SECOND_MS);
            self.send(Upload { until_ms: time_ms + MINUTE_MS, weight: 60.0 / 14.0, has_export: at % 3 == 0, ..upload });
        }
    }

    fn idle_and_rare(&mut self) {
        let worker = [("service_name", "worker"), ("otel.scope.name", "com.grafana.pyroscope/python")];
        for time_ms in self.times(10 * SECOND_MS) {
            if self.below(12) == 0 {
                self.send(plain(&worker, time_ms, 10 * SECOND_MS));
            }
        }
        for time_ms in self.times(15 * MINUTE_MS) {
            self.send(plain(&[("service_name", "job")], time_ms, 10 * SECOND_MS));
        }
        self.send(plain(&[("service_name", "long")], START_MS + self.below(3 * HOUR_MS), 50 * MINUTE_MS));
    }

    fn other_senders(&mut self) {
        let node = [("service_name", "node"), ("pyroscope_spy", "nodespy"), ("__period_type__", "wall")];
        for from_ms in self.times(MINUTE_MS) {
            self.send(Upload { time_ms: from_ms + MINUTE_MS, ..plain(&node, from_ms, MINUTE_MS) });
        }
        for time_ms in self.times(45 * SECOND_MS) {
            let upload = plain(&[("service_name", "text")], time_ms, 45 * SECOND_MS);
            self.send(Upload { duration_ms: 0, has_export: self.below(5) == 0, ..upload });
        }
        for time_ms in self.times(15 * SECOND_MS) {
            if self.below(4) == 0 {
                let upload = plain(&[("service_name", "sampled")], time_ms, 15 * SECOND_MS);
                self.send(Upload { weight: 4.0, is_sampled: true, ..upload });
            }
        }
    }

    /// Two processes with equal labels, and one without durations.
    fn heaps(&mut self) {
        for (pod, interval_ms, has_duration) in
            [("a", MINUTE_MS, true), ("a", MINUTE_MS, true), ("b", 2 * MINUTE_MS, false)]
        {
            let labels = [("service_name", "steady"), ("pod", pod)];
            // The last snapshots end together, so that none continues another process.
            let times = self.times(interval_ms).into_iter().map(|time_ms| time_ms - time_ms % MINUTE_MS);
            for time_ms in times {
                let seconds = (interval_ms / SECOND_MS) as f64;
                let upload = Upload {
                    profile_type: MEMORY,
                    weight: seconds,
                    measured: seconds,
                    ..plain(&labels, time_ms, interval_ms)
                };
                let duration_ms = if has_duration { interval_ms } else { 0 };
                self.send(Upload { duration_ms, has_export: self.below(4) == 0, ..upload });
            }
        }
    }
}

/// Returns the true amount and its measured part.
fn expected(work: &[Work], profile_type: &str, selector: &str, [from_ms, until_ms]: [i64; 2]) -> (f64, f64) {
    let selector = Selector::parse(selector).unwrap();
    let mut amount = 0.0;
    let mut measured = 0.0;
    for one in work.iter().filter(|one| one.labels.get("__profile_type__") == Some(profile_type)) {
        let overlap_ms = (one.until_ms.min(until_ms) - one.from_ms.max(from_ms)).max(0);
        let share =
            if selector.matches(&one.labels) { overlap_ms as f64 / (one.until_ms - one.from_ms) as f64 } else { 0.0 };
        amount += one.amount * share;
        measured += one.measured * share;
    }
    (amount, measured)
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or(0.0)
}

fn sum_of(items: &Value, value: impl Fn(&Value) -> &Value) -> f64 {
    items.as_array().unwrap().iter().map(|item| number(value(item))).sum()
}

#[track_caller]
fn assert_near(found: f64, wanted: f64, context: &str) {
    assert!((found - wanted).abs() <= 1e-6 * wanted.abs().max(1e-3), "{found} instead of {wanted}: {context}");
}

/// The true amounts add up over filters and ranges, so answers that equal them do too.
async fn check_quantities(world: &World, work: &[Work], selector: &str, range: [i64; 2], context: &str) {
    for profile_type in [TYPE, MEMORY] {
        let context = &format!("{profile_type} {context}");
        let group_by = vec![["service_name", "pod", "route"][world.below(3) as usize].to_owned()];
        let request = quantities(profile_type, selector, range, QuantityOptions { group_by, ..Default::default() });
        let found = run(world, request.clone(), true).await.value["Quantities"].take();
        let (amount, measured) = expected(work, profile_type, selector, range);
        let total = &found["total"]["summary"];
        assert_near(number(&total["amount"]), amount, context);
        assert_near(number(&total["measured_amount"]), measured, context);
        assert_near(sum_of(&found["groups"], |group| &group["summary"]["amount"]), amount, context);
        let of_samples = run(world, request, false).await.value["Quantities"].take();
        assert_same(total, &of_samples["total"]["summary"], context);
    }
}

async fn check_costs(world: &World, work: &[Work], selector: &str, range: [i64; 2], context: &str) {
    let core_seconds = expected(work, TYPE, selector, range).0 / 1e9;
    for by in ["function", "service", "route"] {
        let rows = RowChoice { by: by.to_owned(), function: None, library: None, file: None };
        let request = CostsRequest { rows, ..costs(selector, range[0], range[1]) };
        let report = run(world, request.clone(), true).await.value["Costs"].take();
        let total = number(&report["total"]);
        let context = &format!("by {by} {context}");
        assert_near(total * number(&report["seconds"]), core_seconds, context);
        assert_near(sum_of(&report["rows"], |row| &row["self"]), total, context);

        let of_samples = run(world, request, false).await.value["Costs"].take();
        for row in of_samples["rows"].as_array().unwrap() {
            let same = report["rows"].as_array().unwrap().iter().find(|other| other["name"] == row["name"]);
            let difference = number(&row["self"]) - same.map_or(0.0, |same| number(&same["self"]));
            // The functions of a profile at the end of an hour can count in another hour than its amount.
            assert!(difference.abs() <= 0.02 * total, "{row} against {same:?}: {context}");
        }
    }
}

async fn check(world: &World, work: &[Work], when: &str) {
    for _ in 0..12 {
        let grid = [HOUR_MS, MINUTE_MS, 1][world.below(3) as usize];
        let ends = [0; 2].map(|_| START_MS + (world.below(5 * HOUR_MS as u64) as i64 - HOUR_MS / 2) / grid * grid);
        let from_ms = ends[0].min(ends[1]);
        let range = [from_ms, if world.below(4) == 0 { from_ms + 20 * SECOND_MS } else { ends[0].max(ends[1]) + grid }];
        let selector = SELECTORS[world.below(SELECTORS.len() as u64) as usize];
        let context = &format!("{selector} in {:?}, {when}", range.map(|ms| ms - START_MS));
        check_quantities(world, work, selector, range, context).await;
        check_costs(world, work, selector, range, context).await;
    }
}

/// `SUMMARY_SEEDS` sets the number of seeds.
#[test]
fn work_is_conserved_in_heads_blocks_and_summaries() {
    let seeds = std::env::var("SUMMARY_SEEDS").map_or(2, |count| count.parse().unwrap());
    for seed in 0..seeds {
        runtime().block_on(async {
            let world = World::tuned(seed, Arc::default(), |_| {}).await;
            set_limits(&world, "10d");
            world.clock.advance(Duration::from_secs(7 * 3600));
            let mut senders = Senders { world: &world, profiles: Vec::new(), work: Vec::new() };
            for pod in ["a", "b"] {
                senders.steady(pod);
                senders.scraped(pod);
            }
            senders.idle_and_rare();
            senders.other_senders();
            senders.heaps();
            let Senders { mut profiles, work, .. } = senders;

            let middle_nanos = (START_MS + world.below(4 * HOUR_MS as u64) as i64) * 1_000_000;
            push(&world, profiles.extract_if(.., |profile| profile.time_nanos < middle_nanos).collect()).await;
            world.engine().flush().await.unwrap();
            push(&world, profiles).await;
            check(&world, &work, &format!("seed {seed}, from a block and a head")).await;

            world.engine().flush().await.unwrap();
            world.clock.advance(Duration::from_secs(1800));
            maintain(&world).await;
            maintain(&world).await;
            let hours = run(&world, costs("{}", START_MS + HOUR_MS, END_MS), true).await;
            assert_eq!(hours.reads.blocks, 0, "whole hours come from summaries");
            check(&world, &work, &format!("seed {seed}, with summaries")).await;
        });
    }
}
