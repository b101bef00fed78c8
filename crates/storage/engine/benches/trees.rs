//! Measures a flame graph over all services, with many small blocks and with one block of the same profiles.
//! `cargo bench -p flamestore-engine --bench trees`.
#![allow(clippy::disallowed_methods)] // It measures the machine.

mod store;

use std::time::Instant;

use flamestore_clock::{Rng, SeededRng};
use flamestore_contract::{Ingester, PushedProfile, Reader};
use flamestore_model::{Labels, ProfileId, Select, StoredSeries, TenantId, TimeRange, TreeQuery};
use flamestore_pprof::NormalizeOptions;
use flamestore_pprof::encode::PprofWriter;

use crate::store::start_with;

const TYPE: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const START_NANOS: i64 = 1_763_697_600_000_000_000;
const STEP_NANOS: i64 = 15_000_000_000;
const SERVICES: u64 = 50;
const PODS: u64 = 20;
const SAMPLES: u64 = 163;
const DEPTH: usize = 17;
const STACKS: u64 = 1000;

fn main() {
    // `cargo bench` adds `--bench`, but `cargo test --benches` does not.
    let is_bench = std::env::args().any(|a| a == "--bench");
    let (rounds, calls) = if is_bench { (20, 10) } else { (2, 1) };
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    for blocks in [1, rounds] {
        let dir = tempfile::tempdir().expect("a folder");
        runtime.block_on(trees(dir.path(), rounds, blocks, calls));
    }
}

/// In each round, each pod pushes one profile.
async fn trees(dir: &std::path::Path, rounds: u64, blocks: u64, calls: usize) {
    // One block at a time, so that the elapsed time is that of one core. Each call computes its result.
    let store = start_with(dir, |config| {
        config.max_parallel_blocks = 1;
        config.result_cache_bytes = 0;
    });
    let engine = store.await;
    let tenant = TenantId::anonymous();
    let services: Vec<Service> = (0..SERVICES).map(Service::new).collect();
    for round in 0..rounds {
        for service in &services {
            let batch = (0..PODS).map(|pod| service.profile(round, pod)).collect();
            engine.push(&tenant, batch).await.into_iter().for_each(|pushed| _ = pushed.expect("a push"));
        }
        if (round + 1).is_multiple_of(rounds / blocks) {
            engine.flush().await.expect("a flush");
        }
    }
    let range = TimeRange { from_nanos: START_NANOS, to_nanos: START_NANOS + rounds as i64 * STEP_NANOS };
    let query = TreeQuery::whole(Select::everything(range));
    let mut millis = Vec::with_capacity(calls);
    let mut nodes = 0;
    for _ in 0..=calls {
        let at = Instant::now();
        nodes = engine.tree(&tenant, &query).await.expect("an answer").value.len();
        millis.push(at.elapsed().as_secs_f64() * 1000.0);
    }
    let first = millis.remove(0);
    millis.sort_unstable_by(f64::total_cmp);
    println!(
        "{blocks} blocks, {} profiles, {nodes} nodes: first {first:.0} ms, p50 {:.0} ms",
        rounds * SERVICES * PODS,
        millis[calls / 2]
    );
}

/// Returns a random number below `n`.
fn below(rng: &SeededRng, n: u64) -> u64 {
    rng.next_u64() % n
}

struct Service {
    number: u64,
    functions: Vec<String>,
    /// Stacks as numbers of functions, root first. Many of them differ only near the leaf.
    stacks: Vec<Vec<u64>>,
}

impl Service {
    fn new(number: u64) -> Self {
        let rng = SeededRng::new(number);
        let mut stacks: Vec<Vec<u64>> = Vec::new();
        for _ in 0..STACKS {
            let mut stack = match stacks.len() as u64 {
                0 => Vec::new(),
                n => stacks[below(&rng, n) as usize].clone(),
            };
            stack.truncate(DEPTH - 1 - below(&rng, 5) as usize);
            while stack.len() < DEPTH {
                stack.push(below(&rng, STACKS));
            }
            stacks.push(stack);
        }
        // A third of the functions are in libraries that all services use.
        let name = |function| match function % 3 {
            0 => format!("runtime.function{function}"),
            _ => format!("example.com/service{number}/package{}.function{function}", function % 50),
        };
        Service { number, functions: (0..STACKS).map(name).collect(), stacks }
    }

    fn profile(&self, round: u64, pod: u64) -> PushedProfile {
        let number = (self.number * PODS + pod) << 32 | round;
        let rng = SeededRng::new(number);
        let mut w = PprofWriter::new();
        w.sample_type("cpu", "nanoseconds");
        for _ in 0..SAMPLES {
            let stack = &self.stacks[below(&rng, STACKS) as usize];
            let frame = |function: &u64| w.frame(&self.functions[*function as usize]);
            let frames: Vec<u64> = stack.iter().rev().map(frame).collect();
            w.sample(&frames, &[10_000_000], &[]);
        }
        let labels = Labels::from_pairs([
            ("service_name", format!("service-{}", self.number)),
            ("pod", format!("pod-{pod}")),
            ("__profile_type__", TYPE.to_owned()),
        ]);
        PushedProfile {
            is_imported: false,
            received_nanos: 0,
            profile_id: ProfileId::v7(number, u128::from(number)),
            time_nanos: START_NANOS + round as i64 * STEP_NANOS,
            raw: w.finish().into(),
            options: NormalizeOptions::default(),
            series: vec![StoredSeries { labels, group: 0, column: 0 }],
            annotations: Vec::new(),
            decoded: None,
        }
    }
}
