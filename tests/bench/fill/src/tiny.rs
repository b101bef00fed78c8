//! Writes the CPU profiles of small services with the writer of compacted blocks. Each profile has two samples of 10 ms.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use flamestore_block::meta::META_FILE;
use flamestore_block::ulid::block_id;
use flamestore_block::write::stream::{
    DatasetStream, FnNodeRow, FunctionRow, LocationRow, Pass, ProfileSink, StackRow,
};
use flamestore_block::{BlockMeta, Meta, Origin, ProfileInput, Shard, write_streams};
use flamestore_index::Snapshot;
use flamestore_model::{Fault, Labels, ProfileId, TenantId, Values};
use flamestore_stacks::Line;
use serde::Deserialize;
use xxhash_rust::xxh3::xxh3_128;

use crate::Result;

const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const TYPE_LABELS: [(&str, &str); 5] = [
    ("__profile_type__", CPU),
    ("__type__", "cpu"),
    ("__unit__", "nanoseconds"),
    ("__period_type__", "cpu"),
    ("__period_unit__", "nanoseconds"),
];
const LIBRARIES: usize = 10;

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct Fleet {
    blocks: usize,
    /// The number of functions that `main` calls, at least 2.
    functions: usize,
    interval_nanos: i64,
    services: BTreeMap<String, Vec<Series>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Series {
    labels: BTreeMap<String, String>,
    first_nanos: i64,
    profiles: i64,
}

struct Service<'a> {
    name: &'a str,
    series: BTreeMap<Labels, &'a Series>,
    interval_nanos: i64,
    /// Sorted, so `main` is the last one.
    functions: &'a [String],
}

pub(crate) fn add(folder: &Path, snapshot: &mut Snapshot, fleet: &Fleet) -> Result<()> {
    let leaves = (0..fleet.functions).map(|n| format!("example.com/library{}.Work{n}", n % LIBRARIES));
    let mut functions: Vec<String> = leaves.chain(["main.main".to_owned()]).collect();
    functions.sort_unstable();
    let mut services = Vec::new();
    for (name, all) in &fleet.services {
        let labels = |one: &Series| Labels::from_pairs(one.labels.iter().map(|(a, b)| (&**a, &**b)).chain(TYPE_LABELS));
        let series = all.iter().map(|one| (labels(one), one)).collect();
        services.push(Service { name, series, interval_nanos: fleet.interval_nanos, functions: &functions });
    }
    let size = services.len().div_ceil(fleet.blocks).max(1);
    let cuts: Vec<String> = services.chunks(size).skip(1).map(|chunk| chunk[0].name.to_owned()).collect();
    for (services, shard) in services.chunks_mut(size).zip(Shard::default().cut(&cuts)) {
        let first_nanos = services[0].series.values().map(|series| series.first_nanos).min().unwrap_or(0);
        let ulid = block_id(first_nanos as u64 / 1_000_000, &[shard.from.as_bytes()]);
        let block = BlockMeta {
            ulid,
            tenant: TenantId::parse(&snapshot.tenant)?,
            level: 3,
            origin: Origin::default(),
            sources: Vec::new(),
            origins: vec![Origin::of_split(ulid)],
        };
        let mut streams: Vec<&mut dyn DatasetStream> = services.iter_mut().map(|service| service as _).collect();
        let written = write_streams(&mut streams, &block, None, &mut |_| Ok(()))?.ok_or("a block has no profiles")?;
        let (meta, folder) = (Meta { shard, ..written.meta }, folder.join(format!("blocks/{ulid}")));
        fs::create_dir(&folder)?;
        for (name, content) in written.files {
            fs::write(folder.join(name), content.bytes()?)?;
        }
        fs::write(folder.join(META_FILE), meta.to_json()?)?;
        snapshot.add(meta);
    }
    snapshot.summaries.iter_mut().for_each(|summary| summary.is_outdated = true);
    Ok(())
}

impl Service<'_> {
    /// The distance to the parent and the function of each node of the tree.
    fn nodes(&self) -> impl Iterator<Item = (u32, u32)> + use<> {
        let main = self.functions.len() as u32 - 1;
        [(1, main)].into_iter().chain((0..main).map(|leaf| (leaf + 1, leaf)))
    }
}

impl DatasetStream for Service<'_> {
    fn service_name(&self) -> &str {
        self.name
    }

    fn profiles(&mut self, _: Pass, to: &mut dyn ProfileSink) -> Result<(), Fault> {
        let leaves = self.functions.len() as u32 - 1;
        for (labels, series) in &self.series {
            to.series(labels, CPU)?;
            let fingerprint = labels.fingerprint().0;
            for time_nanos in (0..series.profiles).map(|n| series.first_nanos + n * self.interval_nanos) {
                let hash = xxh3_128([fingerprint.to_le_bytes(), time_nanos.to_le_bytes()].as_flattened());
                let first = hash as u32 % (leaves - 1);
                let second = first + 1 + (hash >> 32) as u32 % (leaves - 1 - first);
                to.profile(&ProfileInput {
                    time_nanos,
                    duration_nanos: self.interval_nanos,
                    profile_id: ProfileId::of_content(fingerprint as u32, hash),
                    stacks: &[first + 2, second + 2],
                    values: Values::Narrow(&[10_000_000; 2]),
                    span_ids: &[],
                    trace_ids: &[],
                    annotations: &[],
                })?;
            }
        }
        Ok(())
    }

    fn functions(&mut self, to: &mut dyn FnMut(FunctionRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        self.functions.iter().try_for_each(|name| to(FunctionRow { name, function: Some((name, "work.go", 1)) }))
    }

    fn locations(&mut self, to: &mut dyn FnMut(LocationRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        (0..self.functions.len() as u32).try_for_each(|function| {
            to(LocationRow { mapping: None, address: 0, is_folded: false, lines: &[Line { function, line: 1 }] })
        })
    }

    fn fn_nodes(&mut self, to: &mut dyn FnMut(FnNodeRow) -> Result<(), Fault>) -> Result<(), Fault> {
        self.nodes().try_for_each(|(parent_delta, function)| to(FnNodeRow { parent_delta, function }))
    }

    fn stacks(&mut self, to: &mut dyn FnMut(StackRow) -> Result<(), Fault>) -> Result<(), Fault> {
        (self.nodes().zip(1..))
            .try_for_each(|((parent_delta, location), fn_node)| to(StackRow { parent_delta, location, fn_node }))
    }
}
