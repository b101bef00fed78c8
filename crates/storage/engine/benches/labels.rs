//! Measures label queries over many series, and the memory of a series in the heads. `cargo bench -p flamestore-engine
//! --bench labels`.
#![allow(clippy::disallowed_methods)] // It measures the machine.

mod store;

use std::time::Instant;

use flamestore_contract::{Ingester, PushedProfile, Reader};
use flamestore_model::{LabelQuery, Labels, LabelsWanted, ProfileId, Select, StoredSeries, TenantId, TimeRange};
use flamestore_pprof::NormalizeOptions;
use flamestore_pprof::encode::PprofWriter;

use crate::store::start_with;

const TYPE: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const START_NANOS: i64 = 1_763_697_600_000_000_000;
const STEP_NANOS: i64 = 15_000_000_000;
const BATCH: u64 = 1000;
/// Number of profiles in a block.
const BLOCK: u64 = 20_000;

fn main() {
    // `cargo bench` adds `--bench`, but `cargo test --benches` does not.
    let is_bench = std::env::args().any(|a| a == "--bench");
    let (sizes, calls) = if is_bench { (vec![20_000, 200_000], 200) } else { (vec![BATCH], 2) };
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().expect("a runtime");
    for profiles in sizes {
        for (services, pods) in [(10, 10), (50, 100)] {
            let dir = tempfile::tempdir().expect("a folder");
            runtime.block_on(queries(dir.path(), profiles, services, pods, calls));
        }
    }
}

async fn queries(dir: &std::path::Path, profiles: u64, services: u64, pods: u64, calls: usize) {
    let engine = start_with(dir, |_| {}).await;
    let tenant = TenantId::anonymous();
    let body = body();
    for first in (0..profiles).step_by(BATCH as usize) {
        let batch = (first..first + BATCH).map(|n| profile(n, services, pods, body.clone())).collect();
        engine.push(&tenant, batch).await.into_iter().for_each(|pushed| _ = pushed.expect("a push"));
        if first == 0 {
            let stats = engine.stats();
            println!(
                "{services} services of {pods} pods: {} bytes a series in the heads",
                stats.memory_bytes / stats.series.max(1)
            );
        }
        if (first + BATCH).is_multiple_of(BLOCK) {
            engine.flush().await.expect("a flush");
        }
    }
    let end = START_NANOS + profiles as i64 * STEP_NANOS;
    for (name, wanted) in [
        ("names", LabelsWanted::Names),
        ("values", LabelsWanted::Of(vec!["service_name".into()])),
        ("pairs", LabelsWanted::Of(vec!["service_name".into(), "__profile_type__".into()])),
        ("series", LabelsWanted::All),
    ] {
        let mut micros = Vec::with_capacity(calls);
        let mut found = 0;
        for call in 0..calls as i64 {
            // Each query has a different range, like queries until "now". Both ends are within blocks.
            let range =
                TimeRange { from_nanos: START_NANOS + 100 * STEP_NANOS + call, to_nanos: end - 10 * STEP_NANOS + call };
            let query = LabelQuery { select: Select::everything(range), wanted: wanted.clone() };
            let at = Instant::now();
            found = engine.labels(&tenant, &query).await.expect("an answer").value.len();
            micros.push(at.elapsed().as_micros());
        }
        micros.sort_unstable();
        println!(
            "  {name} over {profiles} profiles: {found} sets, p50 {} us, worst {} us",
            micros[calls / 2],
            micros[calls - 1]
        );
    }
}

fn body() -> bytes::Bytes {
    let mut w = PprofWriter::new();
    w.sample_type("cpu", "nanoseconds");
    let stack = ["main", "work"].map(|name| w.frame(name));
    w.sample(&stack, &[10_000_000], &[]);
    w.finish().into()
}

fn profile(n: u64, services: u64, pods: u64, raw: bytes::Bytes) -> PushedProfile {
    let labels = Labels::from_pairs([
        ("service_name", format!("service-{}", n % services)),
        ("pod", format!("pod-{}", n / services % pods)),
        ("__profile_type__", TYPE.to_owned()),
    ]);
    PushedProfile {
        is_imported: false,
        received_nanos: 0,
        profile_id: ProfileId::v7(n, u128::from(n)),
        time_nanos: START_NANOS + n as i64 * STEP_NANOS,
        raw,
        options: NormalizeOptions::default(),
        series: vec![StoredSeries { labels, group: 0, column: 0 }],
        annotations: Vec::new(),
        decoded: None,
    }
}
