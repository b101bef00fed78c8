//! Simulates a tenant through random changes of both retentions, times without a compactor, damage and restores. After each
//! step, its costs are right or marked. In the end they are marked only if something was destroyed.
//!
//! `SUMMARY_SEEDS=1..2000` selects other seeds.

use std::collections::BTreeMap;

use flamestore_compactor::CompactorConfig;
use flamestore_model::Completeness;

use crate::summaries::{START_MS, costs, run};
use crate::support::runtime;
use crate::tenant::{DAY_MS, Tenant, divided, usual};

#[derive(Debug, Clone, Copy)]
enum Step {
    /// The profiles of a new service, for some hours of the first day.
    Send,
    Run,
    /// A cleanup without a compaction.
    Clean,
    Shorten,
    Lengthen,
    Restart,
    RebuildIndex,
    /// The restore of a backup during which the compactor has run.
    Restore,
    DamageSummary,
}

/// Odd seeds have all but the last.
const STEPS: [Step; 11] = {
    use Step::*;
    [Send, Send, Run, Run, Clean, Shorten, Lengthen, Restart, RebuildIndex, Restore, DamageSummary]
};

#[test]
fn random_histories_are_right_or_marked_for_a_reason() {
    check_seeds(usual);
}

#[test]
fn random_histories_in_parts_are_right_or_marked_for_a_reason() {
    check_seeds(divided);
}

fn check_seeds(tune: fn(&mut CompactorConfig)) {
    let text = std::env::var("SUMMARY_SEEDS").unwrap_or_else(|_| "1..7".into());
    let (first, end) = text.split_once("..").expect("SUMMARY_SEEDS is a range such as 1..100");
    let mut failed = 0;
    // In the first one, a replaced summary is left beside one that has a hole. In the others, a rebuilt index must find a hole.
    for seed in [58, 752, 902].into_iter().chain(first.parse().unwrap()..end.parse().unwrap()) {
        if let Err(why) = runtime().block_on(Simulation::run(seed, tune)) {
            println!("seed {seed}: {why}");
            failed += 1;
        }
    }
    assert_eq!(failed, 0);
}

struct Simulation {
    tenant: Tenant,
    steps: Vec<Step>,
    may_lack_data: bool,
}

impl Simulation {
    async fn run(seed: u64, tune: fn(&mut CompactorConfig)) -> Result<(), String> {
        let mut tenant = Tenant::start(100 + seed, tune).await;
        if seed.is_multiple_of(3) {
            tenant.keep_both("10d", "0s");
        }
        let mut simulation = Simulation { tenant, steps: Vec::new(), may_lack_data: false };
        for _ in 0..14 {
            let step = STEPS[simulation.tenant.world.below(STEPS.len() as u64 - seed % 2) as usize];
            simulation.take(step).await;
            simulation.check().await?;
        }
        for _ in 0..3 {
            simulation.take(Step::Run).await;
        }
        match simulation.check().await? {
            missing if missing.is_complete() || simulation.may_lack_data => Ok(()),
            missing => Err(format!("after {:?}, the costs still lack {missing}", simulation.steps)),
        }
    }

    async fn take(&mut self, step: Step) {
        self.steps.push(step);
        let tenant = &mut self.tenant;
        match step {
            Step::Send => {
                let hour = tenant.world.below(20) as i64;
                tenant.send([tenant.sent.len() as u64], hour..hour + 3).await;
            }
            Step::Run => tenant.pass(61).await,
            Step::Clean => tenant.world.compactor().clean_all().await.unwrap(),
            Step::Shorten => tenant.keep_both("1h", "100d"),
            Step::Lengthen => tenant.keep_both("30d", "200d"),
            Step::Restart => tenant.restart().await,
            Step::RebuildIndex => {
                tenant.world.damage_index(0, usize::MAX).await;
                tenant.restart().await;
                tenant.pass(61).await;
            }
            Step::Restore => self.restore().await,
            Step::DamageSummary => {
                let keys = tenant.keys("summaries/hour").await;
                if let Some(key) = keys.get(tenant.world.below(keys.len().max(1) as u64) as usize) {
                    tenant.damage(key).await;
                    self.may_lack_data = true;
                }
                tenant.restart().await;
            }
        }
    }

    /// The index is copied first. Marked blocks outlast a backup, because of the deletion delay.
    async fn restore(&mut self) {
        let tenant = &mut self.tenant;
        let bucket = tenant.world.bucket.clone();
        let mut copied = Vec::new();
        for key in [tenant.keys("index").await, tenant.keys("blocks").await].concat() {
            copied.push((bucket.get(&key).await.unwrap(), key));
        }
        tenant.pass(61).await;
        for key in tenant.keys("index").await {
            bucket.delete(&key).await.unwrap();
        }
        for (bytes, key) in copied {
            bucket.put(&key, bytes).await.unwrap();
        }
        tenant.restart().await;
    }

    /// Fails if costs are too high, or too low without a mark.
    async fn check(&self) -> Result<Completeness, String> {
        let (found, missing) = self.costs().await;
        let sent = &self.tenant.sent_seconds;
        let is_wrong = |(service, sent): (&String, &f64)| {
            let share = found.get(service).unwrap_or(&0.0) / sent;
            share > 1.000_001 || (share < 0.999_999 && !missing.lacks_data())
        };
        match sent.iter().any(is_wrong) {
            true => Err(format!("after {:?}, the costs are {found:?}, and not {sent:?}", self.steps)),
            false => Ok(missing),
        }
    }

    /// Returns the CPU time of each service.
    async fn costs(&self) -> (BTreeMap<String, f64>, Completeness) {
        let mut request = costs("{}", START_MS - DAY_MS, START_MS + DAY_MS);
        request.rows.by = "service".into();
        let answer = run(&self.tenant.world, request, true).await;
        let report = &answer.value["Costs"];
        let amount = |row: &serde_json::Value| {
            let seconds = row["total"].as_f64().unwrap() * report["seconds"].as_f64().unwrap();
            (row["name"].as_str().unwrap().to_owned(), seconds)
        };
        (report["rows"].as_array().unwrap().iter().map(amount).collect(), answer.completeness)
    }
}
