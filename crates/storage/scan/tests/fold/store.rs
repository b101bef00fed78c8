//! Writes rows to blocks, and reads them with a given memory.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use flamestore_block::{
    Block, BlockCache, BlockMeta, DatasetInput, Hidden, Meta, Origin, ProfileInput, SeriesInput, Ulid, upload,
    write_block,
};
use flamestore_clock::SystemClock;
use flamestore_contract::{Answer, Query, QueryResult, Reader};
use flamestore_memory::Budget;
use flamestore_model::{Annotation, Labels, Point, TenantId, Values};
use flamestore_objstore::Bucket;
use flamestore_scan::{ReadConfig, ReadContext, ReadSnapshot};
use flamestore_stacks::Symbols;

/// The part of a profile that is in one series. It has one sample.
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
    /// The stack of all samples.
    stack: u32,
    series: BTreeMap<&'a Labels, Vec<&'a Row>>,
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
            labels: (*labels).clone(),
            profile_type: labels.get("__profile_type__").unwrap(),
            profiles: Box::new(rows.iter().map(|row| ProfileInput {
                time_nanos: row.point.time_nanos,
                duration_nanos: row.point.duration_nanos,
                profile_id: row.point.profile_id,
                stacks: std::slice::from_ref(&self.stack),
                values: Values::Wide(std::slice::from_ref(&row.point.total)),
                span_ids: std::slice::from_ref(&row.span_id),
                trace_ids: &[],
                annotations: row.annotation.as_slice(),
            })),
        }))
    }
}

pub(crate) struct Store {
    pub(crate) bucket: Bucket,
    pub(crate) blocks: Vec<Meta>,
    pub(crate) deleted: Vec<Hidden>,
    /// All samples have the last stack.
    pub(crate) symbols: Symbols,
}

impl Store {
    pub(crate) fn new() -> Self {
        Store { bucket: Bucket::in_memory(), blocks: Vec::new(), deleted: Vec::new(), symbols: Symbols::default() }
    }

    pub(crate) async fn write(&mut self, rows: &[Row]) {
        let mut datasets = BTreeMap::<&str, Dataset<'_>>::new();
        for of_series in rows.chunk_by(|a, b| a.labels == b.labels) {
            let labels = &of_series[0].labels;
            let service = labels.service();
            let dataset = datasets.entry(service).or_insert_with(|| Dataset {
                service,
                symbols: self.symbols.clone(),
                stack: self.symbols.stacks.parent.len() as u32 - 1,
                series: BTreeMap::new(),
            });
            dataset.series.entry(labels).or_default().extend(of_series);
        }
        for rows in datasets.values_mut().flat_map(|dataset| dataset.series.values_mut()) {
            rows.sort_by_key(|row| (row.point.time_nanos, row.point.profile_id));
        }
        let block = BlockMeta {
            ulid: Ulid(self.blocks.len() as u128 + 1),
            tenant: TenantId::anonymous(),
            level: 0,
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
        (reader.answer(&tenant, query).await.unwrap(), cache.decoded_pages())
    }
}
