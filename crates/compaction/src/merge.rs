//! Merges several blocks into one as a stream. Symbols and duplicate profiles are merged.
//!
//! Sources and result are in canonical order. So each table is created in one pass over the tables of the sources, with
//! one page of each column of each source in memory. New ids increase with old ones. This keeps the tables that map old
//! to new ids small, and sorted samples stay sorted. Only these tables grow with the number of stacks, by about one
//! byte for each stack of each source, and they are written to disk if memory is short. This code is hot in the
//! compactor; `benches/merge.rs` measures it.

mod bits;
mod cpu;
mod functions;
mod heap;
mod ids;
mod locations;
pub(crate) mod memory;
mod profiles;
mod tree;
mod used;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::meta::MAX_DELETIONS;
use flamestore_block::read::source::{BlockSource, DatasetSource};
use flamestore_block::ulid::block_id;
use flamestore_block::write::stream::{
    DatasetStream, FnNodeRow, FunctionRow, LocationRow, Pass, ProfileSink, StackRow,
};
use flamestore_block::{Block, BlockMeta, Origin, REVISION, Ulid, VERSION, Written, write_streams};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, TenantId};

use crate::plan;
use functions::FunctionIds;
use ids::{Ids, IdsBuilder};
use memory::Memory;
use tree::{Branch, Node};
use used::Used;

/// Maximum time to wait for memory. After that, the merge fails and is retried later.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The resources of a merge.
#[derive(Debug, Clone)]
pub struct MergeResources {
    /// Maximum heap memory. Sources are chosen so that reading them takes at most half of it ([`plan`](crate::plan)).
    /// Tables that do not fit are written to `spill`.
    pub max_bytes: u64,
    /// Folder for sources, tables and the files of the new block during the merge.
    pub spill: Scratch,
    /// The memory budget of the process. A merge starts when it has reserved the memory for reading its sources.
    pub memory: Budget,
}

/// The result of a merge.
#[derive(Debug, Clone)]
pub struct MergeOutput {
    /// `None` if no profiles are left.
    pub written: Option<Written>,
    pub cost: MergeCost,
}

/// The resources that a merge has used.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct MergeCost {
    /// CPU time. Zero if the system does not report it.
    pub cpu: Duration,
    /// Total size of the source files.
    pub source_bytes: u64,
    /// Peak heap memory, as counted by the merge.
    pub peak_bytes: u64,
    /// Number of bytes written to the temporary folder.
    pub spilled_bytes: u64,
}

/// Creates the block that replaces `sources`. The same sources always give the same id and the same bytes.
///
/// Query results do not change, with one exception: if a repeated push left a profile in two blocks under the same id,
/// it is kept once. `deletions` are the requests whose profiles the sources hide. These profiles are removed, so the
/// result depends on the requests.
///
/// Fails with `Corrupt` if a source is damaged, naming the file, and with `Unavailable` if the folder is full.
pub async fn merge(
    sources: &[Block],
    tenant: &TenantId,
    level: u32,
    deletions: &BTreeSet<Ulid>,
    resources: &MergeResources,
) -> Result<MergeOutput, Fault> {
    let spill = resources.spill.apart();
    let needs = sources.iter().map(|block| plan::memory(block.meta())).fold(0, u64::saturating_add);
    let needs = usize::try_from(needs.min(resources.max_bytes)).unwrap_or(usize::MAX).min(resources.memory.max_bytes());
    let reserved = resources.memory.reserve(needs, MAX_WAIT).await.ok_or_else(|| {
        Fault::unavailable(format!(
            "others take up the memory of the process, and {needs} bytes for a compaction did not come free in {MAX_WAIT:?}"
        ))
    })?;
    let memory = Memory::of(resources.max_bytes, reserved);
    let _stop = Stop(memory.clone());
    let mut blocks: Vec<&Block> = sources.iter().collect();
    blocks.sort_by_key(|block| block.meta().ulid);
    let mut sources = Vec::with_capacity(blocks.len());
    let mut held = memory.hold(0);
    for block in &blocks {
        sources.push(Arc::new(Box::pin(block.source(&spill)).await?));
        held.set(sources.iter().map(|source: &Arc<BlockSource>| source.held_bytes()).sum());
    }
    let meta = BlockMeta {
        ulid: id_of(&blocks, tenant, level, deletions),
        tenant: tenant.clone(),
        level,
        origin: Origin::default(),
        sources: blocks.iter().map(|b| b.meta().ulid).collect::<BTreeSet<_>>().into_iter().collect(),
        origins: blocks.iter().flat_map(|b| b.meta().origins().to_vec()).collect::<BTreeSet<_>>().into_iter().collect(),
    };
    let source_bytes = blocks.iter().map(|block| block.meta().stats.bytes).sum();
    let (counted, folder) = (memory.clone(), spill.clone());
    let applied_deletions = applied_deletions(&blocks, deletions);
    let (written, cpu) = blocking(move || {
        let start = cpu::of_this_thread();
        let mut written = write(&sources, &meta, &folder, &counted)?;
        if let Some(written) = &mut written {
            written.meta.deletions = applied_deletions;
        }
        drop(held);
        Ok((written, cpu::of_this_thread().saturating_sub(start)))
    })
    .await?;
    let cost = MergeCost { cpu, source_bytes, peak_bytes: memory.peak(), spilled_bytes: spill.written_bytes() };
    Ok(MergeOutput { written, cost })
}

fn write(
    sources: &[Arc<BlockSource>],
    meta: &BlockMeta,
    spill: &Scratch,
    memory: &Memory,
) -> Result<Option<Written>, Fault> {
    let services: BTreeSet<&str> =
        sources.iter().flat_map(|s| &s.meta().datasets).map(|d| d.service_name.as_str()).collect();
    let mut datasets = Vec::with_capacity(services.len());
    for service in services {
        let mut parts = Vec::new();
        for source in sources {
            parts.extend(source.dataset(service)?);
        }
        datasets.push(Joined::of(service, parts, spill, memory));
    }
    let mut streams: Vec<&mut dyn DatasetStream> = datasets.iter_mut().map(|dataset| dataset as _).collect();
    let mut held = memory.hold(0);
    write_streams(&mut streams, meta, Some(spill), &mut |bytes| {
        held.set(bytes);
        memory.check_cancelled()
    })
}

/// Stops the merge when the caller is dropped, because it runs on a separate thread.
struct Stop(Memory);

impl Drop for Stop {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

/// The deletion requests that apply to the whole new block.
fn applied_deletions(sources: &[&Block], deletions: &BTreeSet<Ulid>) -> Vec<Ulid> {
    let before = sources.iter().flat_map(|block| &block.meta().deletions);
    let all: BTreeSet<Ulid> = before.chain(deletions).copied().collect();
    all.iter().skip(all.len().saturating_sub(MAX_DELETIONS)).copied().collect()
}

fn id_of(sources: &[&Block], tenant: &TenantId, level: u32, deletions: &BTreeSet<Ulid>) -> Ulid {
    let ids: BTreeSet<Ulid> = sources.iter().map(|b| b.meta().ulid).collect();
    let start = ids.first().map_or(0, |id| id.unix_ms());
    let bytes = |ids: &BTreeSet<Ulid>| ids.iter().flat_map(|id| id.0.to_be_bytes()).collect::<Vec<u8>>();
    block_id(
        start,
        &[
            b"compacted",
            tenant.as_str().as_bytes(),
            &level.to_le_bytes(),
            &VERSION.to_le_bytes(),
            &REVISION.to_le_bytes(),
            &bytes(&ids),
            &bytes(deletions),
        ],
    )
}

/// The merged rows of one service from several blocks. Tables per source exist only from their creation until their
/// last use.
struct Joined {
    service: String,
    sources: Vec<DatasetSource>,
    used: Vec<Used>,
    functions: Vec<FunctionIds>,
    locations: Vec<Ids>,
    fn_nodes: Vec<Ids>,
    stacks: Vec<Ids>,
    spill: Scratch,
    memory: Memory,
}

impl Joined {
    fn of(service: &str, sources: Vec<DatasetSource>, spill: &Scratch, memory: &Memory) -> Self {
        Joined {
            service: service.to_owned(),
            sources,
            used: Vec::new(),
            functions: Vec::new(),
            locations: Vec::new(),
            fn_nodes: Vec::new(),
            stacks: Vec::new(),
            spill: spill.clone(),
            memory: memory.clone(),
        }
    }

    /// Counts the memory for reading a table of all sources until the result is dropped.
    fn reading(&self) -> memory::CountedMemory {
        let bytes: u64 = self.sources.iter().map(|source| memory::reader_bytes(source.rows())).sum();
        self.memory.hold(usize::try_from(bytes).unwrap_or(usize::MAX))
    }
}

impl DatasetStream for Joined {
    fn service_name(&self) -> &str {
        &self.service
    }

    fn profiles(&mut self, pass: Pass, to: &mut dyn ProfileSink) -> Result<(), Fault> {
        let _reading = self.reading();
        match pass {
            Pass::Survey => {
                self.used = self.sources.iter().map(|source| Used::none(source, &self.memory)).collect();
                let used = &mut self.used;
                let mut mark = |source: usize, old: &[u32], new: &mut Vec<u32>| {
                    old.iter().for_each(|stack| used[source].stacks.set(*stack));
                    new.extend_from_slice(old);
                    Ok(())
                };
                profiles::walk(&self.sources, &self.memory, &mut mark, to)
            }
            Pass::Write => {
                let ids = &mut self.stacks;
                let mut translate = |source: usize, old: &[u32], new: &mut Vec<u32>| {
                    let ids = &mut ids[source];
                    old.iter().try_for_each(|stack| ids.get(*stack).map(|id| new.push(id)))
                };
                profiles::walk(&self.sources, &self.memory, &mut translate, to)?;
                self.stacks = Vec::new();
                Ok(())
            }
        }
    }

    fn functions(&mut self, to: &mut dyn FnMut(FunctionRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        for (source, used) in self.sources.iter().zip(&mut self.used) {
            self.memory.check_cancelled()?;
            used.complete(source)?;
        }
        let new_ids = || IdsBuilder::new(&self.spill, &self.memory);
        self.functions = functions::merge(&self.sources, &self.used, new_ids, to)?;
        Ok(())
    }

    fn locations(&mut self, to: &mut dyn FnMut(LocationRow<'_>) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let new_ids = || IdsBuilder::new(&self.spill, &self.memory);
        let functions = self.functions.iter_mut().map(|ids| &mut ids.functions);
        self.locations = locations::merge(&self.sources, &self.used, functions, new_ids, to)?;
        Ok(())
    }

    fn fn_nodes(&mut self, to: &mut dyn FnMut(FnNodeRow) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let mut branches = Vec::with_capacity(self.sources.len());
        for ((source, used), ids) in self.sources.iter().zip(&self.used).zip(&mut self.functions) {
            let mut rows = source.fn_nodes()?;
            branches.push(Branch {
                source,
                what: "function nodes",
                read: Box::new(move || {
                    let row = rows.advance()?;
                    Ok(row.map(|row| Node { parent_delta: row.parent_delta, key: row.function, payload: 0 }))
                }),
                translate: Box::new(move |node| Ok((ids.names.get(node.key)?, 0))),
                used: &used.fn_nodes,
                ids: IdsBuilder::new(&self.spill, &self.memory),
            });
        }
        self.fn_nodes =
            tree::merge(branches, &mut |parent_delta, function, _| to(FnNodeRow { parent_delta, function }))?;
        self.functions = Vec::new();
        Ok(())
    }

    fn stacks(&mut self, to: &mut dyn FnMut(StackRow) -> Result<(), Fault>) -> Result<(), Fault> {
        let _reading = self.reading();
        let mut branches = Vec::with_capacity(self.sources.len());
        let ids = self.locations.iter_mut().zip(&mut self.fn_nodes);
        for ((source, used), (locations, fn_nodes)) in self.sources.iter().zip(&self.used).zip(ids) {
            let mut rows = source.stacks()?;
            branches.push(Branch {
                source,
                what: "stacks",
                read: Box::new(move || {
                    let row = rows.advance()?;
                    Ok(row.map(|row| Node { parent_delta: row.parent_delta, key: row.location, payload: row.fn_node }))
                }),
                translate: Box::new(move |node| Ok((locations.get(node.key)?, fn_nodes.get(node.payload)?))),
                used: &used.stacks,
                ids: IdsBuilder::new(&self.spill, &self.memory),
            });
        }
        let memory = &self.memory;
        let mut given = 0u64;
        self.stacks = tree::merge(branches, &mut |parent_delta, location, fn_node| {
            given += 1;
            if given.is_multiple_of(1 << 16) {
                memory.check_cancelled()?;
            }
            to(StackRow { parent_delta, location, fn_node })
        })?;
        self.used = Vec::new();
        self.locations = Vec::new();
        self.fn_nodes = Vec::new();
        Ok(())
    }
}

/// Runs long computations on the blocking thread pool.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, Fault> + Send + 'static) -> Result<T, Fault> {
    match tokio::task::spawn_blocking(work).await {
        Ok(done) => done,
        Err(e) => Err(Fault::internal("a compaction broke off: this is a bug, see the log").caused_by(e)),
    }
}
