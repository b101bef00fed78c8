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
mod joined;
mod locations;
pub(crate) mod memory;
mod profiles;
mod split;
mod tree;
mod used;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::meta::MAX_DELETIONS;
use flamestore_block::read::source::BlockSource;
use flamestore_block::ulid::block_id;
use flamestore_block::write::stream::DatasetStream;
use flamestore_block::{Block, BlockMeta, Origin, Pacing, REVISION, Ulid, VERSION, Written, write_streams};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, TenantId};

use crate::plan;
use joined::Joined;
use memory::Memory;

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
    /// As in [`PlanConfig`](crate::PlanConfig). A service with more nodes in all sources gets blocks of its own.
    pub max_service_nodes: u64,
    /// Lets the merge pause for queries.
    pub pacing: Pacing,
}

/// The result of a merge.
#[derive(Debug, Clone)]
pub struct MergeOutput {
    /// The new blocks, in the order in which they must be uploaded. There is one, unless no profiles are left or a service
    /// is too large for one block.
    pub written: Vec<Written>,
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

/// Creates the blocks that replace `sources`. The same sources always give the same ids and the same bytes.
///
/// Query results do not change, with one exception: if a repeated push left a profile twice under the same id, it is
/// kept once. `deletions` are the requests whose profiles the sources hide. These profiles are removed, so the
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
    let id = id_of(&blocks, tenant, level, deletions);
    let parts =
        split::parts(&blocks.iter().map(|block| &**block.meta()).collect::<Vec<_>>(), id, resources.max_service_nodes);
    let tenant = tenant.clone();
    let page_budget = (resources.max_bytes / 2).saturating_sub(needs as u64);
    let source_bytes = blocks.iter().map(|block| block.meta().stats.bytes).sum();
    let (counted, folder, pacing) = (memory.clone(), spill.clone(), resources.pacing.clone());
    let applied_deletions = applied_deletions(&blocks, deletions);
    let (written, cpu) = blocking(move || {
        let start = cpu::of_this_thread();
        let (mut written, mut finished) = (Vec::<Written>::new(), counted.hold(0));
        let mut is_split_complete = false;
        for split::Part { ulid, sources: members, services, origins } in parts {
            let sources: Vec<&Arc<BlockSource>> = members.into_iter().map(|member| &sources[member]).collect();
            let ids: BTreeSet<Ulid> = sources.iter().map(|source| source.meta().ulid).collect();
            let (tenant, origin, ids) = (tenant.clone(), Origin::default(), ids.into_iter().collect());
            let meta = BlockMeta { ulid, tenant, level, origin, sources: ids, origins };
            let part = write(&sources, &services, &meta, page_budget, &folder, &counted, &pacing)?;
            is_split_complete = part.is_some();
            written.extend(part);
            finished.set(written.iter().flat_map(|part| &part.files).map(|(_, file)| file.held_bytes()).sum());
        }
        if !is_split_complete {
            // Deletions have removed all other services, so the large ones keep the origins of the sources.
            for origin in written.iter_mut().flat_map(|part| &mut part.meta.origins) {
                *origin = origin.before_split().map_or_else(|| origin.clone(), |(before, _)| before);
            }
            written.iter_mut().for_each(|part| part.meta.origins.sort());
        }
        let frame_rules = sources.iter().map(|source| source.meta().frame_rules).min().unwrap_or_default();
        for Written { meta, .. } in &mut written {
            (meta.deletions, meta.frame_rules) = (applied_deletions.clone(), frame_rules);
        }
        drop(held);
        Ok((written, cpu::of_this_thread().saturating_sub(start)))
    })
    .await?;
    let cost = MergeCost { cpu, source_bytes, peak_bytes: memory.peak(), spilled_bytes: spill.written_bytes() };
    Ok(MergeOutput { written, cost })
}

/// Merges some services of the sources. `page_budget` is the memory for pages that are kept from one service to the next.
fn write(
    sources: &[&Arc<BlockSource>],
    services: &BTreeSet<String>,
    meta: &BlockMeta,
    page_budget: u64,
    spill: &Scratch,
    memory: &Memory,
    pacing: &Pacing,
) -> Result<Option<Written>, Fault> {
    let mut kept_bytes = 0;
    let mut keeps_pages = |source: &&Arc<BlockSource>| {
        let with_source = kept_bytes + memory::kept_page_bytes(source.meta());
        let fits = with_source > kept_bytes && with_source <= page_budget;
        kept_bytes = if fits { with_source } else { kept_bytes };
        fits
    };
    let keeps_pages: Vec<bool> = sources.iter().map(&mut keeps_pages).collect();
    let _pages = memory.hold(usize::try_from(kept_bytes).unwrap_or(usize::MAX));
    let mut datasets = Vec::with_capacity(services.len());
    for service in services {
        let mut parts = Vec::new();
        for (source, keeps_pages) in sources.iter().zip(&keeps_pages) {
            parts.extend(source.dataset(service)?.map(|dataset| (dataset, *keeps_pages)));
        }
        datasets.push(Joined::of(service, parts, spill, memory));
    }
    let mut streams: Vec<&mut dyn DatasetStream> = datasets.iter_mut().map(|dataset| dataset as _).collect();
    let (mut held, mut pause) = (memory.hold(0), pacing.pauses());
    write_streams(&mut streams, meta, Some(spill), &mut |bytes| {
        held.set(bytes);
        pause();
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

/// Runs long computations on the blocking thread pool.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> Result<T, Fault> + Send + 'static) -> Result<T, Fault> {
    match tokio::task::spawn_blocking(work).await {
        Ok(done) => done,
        Err(e) => Err(Fault::internal("a compaction broke off: this is a bug, see the log").caused_by(e)),
    }
}
