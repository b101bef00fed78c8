//! Writes rows to blocks, and reads them with a given memory.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use flamestore_block::{
    Block, BlockCache, BlockMeta, DatasetInput, Hidden, Meta, Origin, ProfileInput, SeriesInput, Ulid, upload,
    write_block,
};
use flamestore_clock::SystemClock;
use flamestore_contract::{Answer, Query, QueryResult, Reader, produce, whole};
use flamestore_memory::Budget;
use flamestore_model::{Annotation, Labels, Point, TenantId, Values};
use flamestore_objstore::Bucket;
use flamestore_scan::{ReadConfig, ReadContext, ReadSnapshot};
use flamestore_stacks::tables::NO_MAPPING;
use flamestore_stacks::{Function, Line, Location, Symbols};

/// The part of a profile that is in one series. Its first sample has the whole value.
#[derive(Clone)]
pub(crate) struct Row {
    pub(crate) labels: Labels,
    pub(crate) point: Point,
    pub(crate) span_id: u64,
    pub(crate) annotation: Option<Annotation>,
}

struct Dataset<'a> {
    service: &'a str,
    symbols: Symbols,
    /// The stacks of each row, which are all the same.
    stacks: Vec<u32>,
    series: BTreeMap<&'a Labels, Vec<Samples<'a>>>,
}

struct Samples<'a> {
    row: &'a Row,
    values: Vec<i64>,
    span_ids: Vec<u64>,
}

impl<'a> Samples<'a> {
    fn new(row: &'a Row, count: usize) -> Self {
        let mut samples = Samples { row, values: vec![0; count], span_ids: vec![0; count] };
        samples.values[0] = row.point.total;
        samples.span_ids[0] = row.span_id;
        samples
    }
}

impl DatasetInput for Dataset<'_> {
    fn service_name(&self) -> &str {
        self.service
    }

    fn symbols(&self) -> &Symbols {
        &self.symbols
    }

    fn series<'a>(&'a self) -> Box<dyn Iterator<Item = SeriesInput<'a>> + 'a> {
        Box::new(self.series.iter().map(|(labels, rows)| SeriesInput {
            period: 0,
            labels: (*labels).clone(),
            profile_type: labels.get("__profile_type__").unwrap(),
            profiles: Box::new(rows.iter().map(|Samples { row, values, span_ids }| ProfileInput {
                time_nanos: row.point.time_nanos,
                duration_nanos: row.point.duration_nanos,
                profile_id: row.point.profile_id,
                stacks: &self.stacks,
                values: Values::Wide(values),
                span_ids,
                trace_ids: &[],
                annotations: row.annotation.as_slice(),
            })),
        }))
    }
}

/// Returns one stack with a function of its own in each frame.
pub(crate) fn deep_stack(frames: u32) -> Symbols {
    let mut symbols = Symbols::default();
    for id in 0..frames {
        let name = symbols.strings.push(&format!("f{id}"));
        symbols.functions.push(Function { name, system_name: name, filename: 0, start_line: 0 });
        symbols.lines.push(Line { function: id, line: 0 });
        let location = Location { mapping: NO_MAPPING, address: 0, is_folded: false, first_line: id, end_line: id + 1 };
        symbols.locations.push(location);
        symbols.stacks.parent.push(id);
        symbols.stacks.location.push(id);
        symbols.stacks.fn_node.push(symbols.fn_tree.push(id, name));
    }
    symbols
}

pub(crate) struct Store {
    pub(crate) bucket: Bucket,
    pub(crate) blocks: Vec<Meta>,
    pub(crate) deleted: Vec<Hidden>,
    /// All samples have the last stack.
    pub(crate) symbols: Symbols,
    /// Only a block with many samples is sorted by hour.
    pub(crate) samples_per_row: usize,
    pub(crate) max_version: u32,
}

impl Store {
    pub(crate) fn new() -> Self {
        Store {
            bucket: Bucket::in_memory(),
            blocks: Vec::new(),
            deleted: Vec::new(),
            symbols: deep_stack(1),
            samples_per_row: 1,
            max_version: flamestore_block::VERSION,
        }
    }

    pub(crate) async fn write(&mut self, rows: &[Row]) {
        let mut datasets = BTreeMap::<&str, Dataset<'_>>::new();
        for of_series in rows.chunk_by(|a, b| a.labels == b.labels) {
            let labels = &of_series[0].labels;
            let service = labels.service();
            let dataset = datasets.entry(service).or_insert_with(|| Dataset {
                service,
                symbols: self.symbols.clone(),
                stacks: vec![self.symbols.stacks.parent.len() as u32 - 1; self.samples_per_row],
                series: BTreeMap::new(),
            });
            dataset
                .series
                .entry(labels)
                .or_default()
                .extend(of_series.iter().map(|row| Samples::new(row, self.samples_per_row)));
        }
        for rows in datasets.values_mut().flat_map(|dataset| dataset.series.values_mut()) {
            rows.sort_by_key(|Samples { row, .. }| (row.point.time_nanos, row.point.profile_id));
        }
        let block = BlockMeta {
            ulid: Ulid(self.blocks.len() as u128 + 1),
            tenant: TenantId::anonymous(),
            level: 0,
            max_version: self.max_version,
            origin: Origin { ingester: "ingester-0".into(), epoch: self.blocks.len() as u64 },
            sources: Vec::new(),
            origins: Vec::new(),
        };
        let inputs: Vec<&dyn DatasetInput> = datasets.values().map(|dataset| dataset as _).collect();
        let written = write_block(&inputs, &block).unwrap();
        self.blocks.push(upload(&self.bucket, &block.tenant, &written).await.unwrap().meta);
    }

    /// Renames the column of instances in the last block, so that readers find none, as in a block of version 0.4.
    pub(crate) async fn hide_instances(&mut self) {
        let meta = self.blocks.last_mut().unwrap();
        let key = meta.key("series.parquet");
        let mut bytes = self.bucket.get(&key).await.unwrap().to_vec();
        let file = meta.files.iter_mut().find(|file| file.path == "series.parquet").unwrap();
        let footer = bytes.len() - file.tail_bytes as usize..bytes.len();
        let names: Vec<usize> = footer.filter(|at| bytes[*at..].starts_with(b"instance")).collect();
        assert!(!names.is_empty());
        for at in names {
            bytes[at] = b'x';
        }
        file.piece_crc32c = bytes.chunks(file.piece_bytes as usize).map(crc32c::crc32c).collect();
        self.bucket.put(&key, bytes.into()).await.unwrap();
    }

    /// Runs a query with empty caches. Also returns the number of decoded pages.
    pub(crate) async fn answer(&self, query: Query, max_merge_bytes: usize) -> (Answer<QueryResult>, u64) {
        let (mut answers, pages) = self.answers(&[query], max_merge_bytes).await;
        (answers.remove(0), pages)
    }

    /// Runs queries in one read.
    pub(crate) async fn answers(&self, queries: &[Query], max_merge_bytes: usize) -> (Vec<Answer<QueryResult>>, u64) {
        let config = ReadConfig { max_merge_bytes, ..ReadConfig::in_dir(Path::new(env!("CARGO_TARGET_TMPDIR"))) };
        let cache = BlockCache::new(64 << 20);
        let memory = Budget::new("process", 32 * max_merge_bytes);
        let clock = Arc::new(SystemClock::default());
        let context = ReadContext::new(&config, self.bucket.clone(), cache.clone(), &memory, clock, Arc::new(()));
        let tenant = TenantId::anonymous();
        let mut blocks = Vec::new();
        for meta in &self.blocks {
            let block =
                Block::open(self.bucket.clone(), tenant.clone(), Arc::new(meta.clone()), cache.clone()).unwrap();
            blocks.push(Arc::new(block.hiding(self.deleted.clone().into())));
        }
        let reader = context.reader(ReadSnapshot { heads: Vec::new(), blocks: Arc::new(blocks), partial: false });
        let mut parts = produce(|out| async move { reader.read(&tenant, queries, &out).await });
        let mut answers = Vec::new();
        for query in queries {
            answers.push(whole(query, &mut parts, usize::MAX).await.unwrap());
        }
        (answers, cache.decoded_pages())
    }
}
