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
mod tree;
mod used;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::meta::MAX_DELETIONS;
use flamestore_block::read::source::BlockSource;
use flamestore_block::ulid::block_id;
use flamestore_block::write::stream::DatasetStream;
use flamestore_block::{Block, BlockMeta, Origin, REVISION, Ulid, Written, write_streams};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, TenantId};
use flamestore_tasks::{Pacing, try_blocking};

use crate::plan;
use crate::split::{BlockLimits, Part, origin_of_part, parts};
use joined::Joined;
use memory::{CountedMemory, Memory};

/// Maximum time to wait for memory. After that, the merge fails and is retried later.
const MAX_WAIT: Duration = Duration::from_secs(60);
/// The most days into which a block is divided.
const MAX_DAYS: usize = 4096;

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
    pub limits: BlockLimits,
    /// Lets the merge pause for queries.
    pub pacing: Pacing,
}

/// The result of a merge.
#[derive(Debug, Clone)]
pub struct MergeOutput {
    /// The new blocks, in the order in which they must be uploaded. There is none if no profiles are left.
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

/// Creates the blocks that replace some sources, one at a time. The same sources always give the same ids and bytes.
///
/// Query results do not change, with one exception: if a repeated push left a profile twice under the same id, it is
/// kept once.
///
/// Its methods fail with `Corrupt` if a source is damaged, naming the file, and with `Unavailable` if the folder is full.
pub struct Merge {
    sources: Arc<Sources>,
    parts: VecDeque<Part>,
    /// The origins of the last block. They tell that the other blocks are complete.
    last_origins: BTreeSet<Origin>,
    /// A block waits here until it is known whether it is the last one. Deletions can leave later parts empty.
    waiting: Option<Written>,
    held: CountedMemory,
    cpu: Duration,
    _stop: Stop,
}

/// The inputs that all blocks of a merge share.
struct Sources {
    blocks: Vec<Arc<BlockSource>>,
    tenant: TenantId,
    level: u32,
    max_version: u32,
    applied_deletions: Vec<Ulid>,
    /// The memory for pages that are kept from one service to the next.
    page_budget: u64,
    spill: Scratch,
    memory: Memory,
    pacing: Pacing,
}

impl Merge {
    /// Fetches the sources. `deletions` are the requests whose profiles they hide, and which the merge removes. The result is
    /// divided at the services `cuts`, and wherever the limits require it.
    pub async fn open(
        sources: &[Block],
        tenant: &TenantId,
        level: u32,
        deletions: &BTreeSet<Ulid>,
        cuts: &[String],
        resources: &MergeResources,
    ) -> Result<Merge, Fault> {
        let spill = resources.spill.apart();
        let needs = sources.iter().map(|block| plan::memory(block.meta())).fold(0, u64::saturating_add);
        let needs =
            usize::try_from(needs.min(resources.max_bytes)).unwrap_or(usize::MAX).min(resources.memory.max_bytes());
        let reserved = resources.memory.reserve(needs, MAX_WAIT).await.ok_or_else(|| {
            Fault::unavailable(format!(
                "others take up the memory of the process, and {needs} bytes for a compaction did not come free in {MAX_WAIT:?}"
            ))
        })?;
        let memory = Memory::of(resources.max_bytes, reserved);
        let mut sorted: Vec<&Block> = sources.iter().collect();
        sorted.sort_by_key(|block| block.meta().ulid);
        let (mut blocks, mut held) = (Vec::with_capacity(sorted.len()), memory.hold(0));
        for block in &sorted {
            blocks.push(Arc::new(Box::pin(block.source(&spill)).await?));
            held.set(blocks.iter().map(|source: &Arc<BlockSource>| source.held_bytes()).sum());
        }
        let metas: Vec<_> = sorted.iter().map(|block| &**block.meta()).collect();
        let (limits, all, stop) = (resources.limits, blocks.clone(), Stop(memory.clone()));
        let running = memory.clone();
        let spans_days = metas.iter().any(|meta| limits.spans_days(meta));
        let days = if spans_days {
            try_blocking(move || days_with_profiles(&all, limits, &running)).await?
        } else {
            BTreeSet::new()
        };
        let parts = parts(&metas, id_of(&sorted, tenant, level, limits.max_version, deletions), cuts, &days, limits);
        let sources = Sources {
            blocks,
            tenant: tenant.clone(),
            level,
            max_version: limits.max_version,
            applied_deletions: applied_deletions(&sorted, deletions),
            page_budget: (resources.max_bytes / 2).saturating_sub(needs as u64),
            spill,
            memory: memory.clone(),
            pacing: resources.pacing.clone(),
        };
        Ok(Merge {
            sources: Arc::new(sources),
            parts: parts.into(),
            last_origins: metas.iter().flat_map(|meta| meta.origins()).cloned().collect(),
            waiting: None,
            held,
            cpu: Duration::ZERO,
            _stop: stop,
        })
    }

    /// The ids of the blocks that are not written yet.
    pub fn upcoming(&self) -> Vec<Ulid> {
        self.parts.iter().map(|part| part.ulid).collect()
    }

    /// Writes the next block. Returns the one before it, which must be uploaded before any later one.
    pub async fn write_next(&mut self) -> Result<Option<Written>, Fault> {
        let (Some(part), sources) = (self.parts.pop_front(), self.sources.clone()) else { return Ok(None) };
        let (written, cpu) = try_blocking(move || {
            let start = cpu::of_this_thread();
            Ok((sources.write(&part)?, cpu::of_this_thread().saturating_sub(start)))
        })
        .await?;
        self.cpu += cpu;
        Ok(written.and_then(|written| self.replace_waiting(Some(written))))
    }

    /// Like [`Merge::write_next`], for a block that an interrupted attempt has uploaded.
    pub fn skip_next(&mut self) -> Option<Written> {
        let part = self.parts.pop_front()?;
        self.last_origins.insert(Origin::of_split(part.ulid));
        self.replace_waiting(None)
    }

    fn replace_waiting(&mut self, next: Option<Written>) -> Option<Written> {
        let of_next = next.iter().flat_map(|written| &written.files).map(|(_, file)| file.held_bytes());
        self.held.set(self.sources.blocks.iter().map(|source| source.held_bytes()).chain(of_next).sum());
        let before = std::mem::replace(&mut self.waiting, next)?;
        self.last_origins.insert(Origin::of_split(before.meta.ulid));
        Some(before)
    }

    /// Returns the last block, unless it was skipped or no profiles are left.
    pub fn finish(mut self) -> (Option<Written>, MergeCost) {
        if let Some(last) = &mut self.waiting {
            last.meta.origins = self.last_origins.into_iter().collect();
        }
        let Sources { blocks, memory, spill, .. } = &*self.sources;
        let source_bytes = blocks.iter().map(|block| block.meta().stats.bytes).sum();
        let (peak_bytes, spilled_bytes) = (memory.peak(), spill.written_bytes());
        (self.waiting, MergeCost { cpu: self.cpu, source_bytes, peak_bytes, spilled_bytes })
    }
}

/// Runs a whole [`Merge`] without cuts, and keeps all its blocks.
pub async fn merge(
    sources: &[Block],
    tenant: &TenantId,
    level: u32,
    deletions: &BTreeSet<Ulid>,
    resources: &MergeResources,
) -> Result<MergeOutput, Fault> {
    let (mut merge, mut written) = (Merge::open(sources, tenant, level, deletions, &[], resources).await?, Vec::new());
    for _ in merge.upcoming() {
        written.extend(merge.write_next().await?);
    }
    let (last, cost) = merge.finish();
    written.extend(last);
    Ok(MergeOutput { written, cost })
}

impl Sources {
    /// Writes a block with the origin that it has if it is not the last one.
    fn write(&self, part: &Part) -> Result<Option<Written>, Fault> {
        let within = |source: &Arc<BlockSource>| part.range.map_or(source.clone(), |range| source.within(range).into());
        let sources: Vec<Arc<BlockSource>> = part.sources.iter().map(|at| within(&self.blocks[*at])).collect();
        let meta = BlockMeta {
            ulid: part.ulid,
            tenant: self.tenant.clone(),
            level: self.level,
            max_version: self.max_version,
            origin: Origin::default(),
            sources: Vec::from_iter(BTreeSet::from_iter(sources.iter().map(|source| source.meta().ulid))),
            origins: Vec::from_iter(origin_of_part(sources.iter().map(|source| &**source.meta()), part.ulid)),
        };
        let mut written = self.write_services(&sources, &part.services, &meta)?;
        if let Some(Written { meta, .. }) = &mut written {
            meta.frame_rules = sources.iter().map(|source| source.meta().frame_rules).min().unwrap_or_default();
            (meta.deletions, meta.shard) = (self.applied_deletions.clone(), part.shard.clone());
        }
        Ok(written)
    }

    fn write_services(
        &self,
        sources: &[Arc<BlockSource>],
        services: &BTreeSet<String>,
        meta: &BlockMeta,
    ) -> Result<Option<Written>, Fault> {
        let Sources { page_budget, spill, memory, pacing, .. } = self;
        let mut kept_bytes = 0;
        let mut keeps_pages = |source: &Arc<BlockSource>| {
            let with_source = kept_bytes + memory::kept_page_bytes(source.meta());
            let fits = with_source > kept_bytes && with_source <= *page_budget;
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
        let (mut held, mut pause) = (memory.hold(0), pacing.blocking_pauses());
        write_streams(&mut streams, meta, Some(spill), &mut |bytes| {
            held.set(bytes);
            pause();
            memory.check_cancelled()
        })
    }
}

/// Returns none if they are too many.
fn days_with_profiles(
    sources: &[Arc<BlockSource>],
    limits: BlockLimits,
    memory: &Memory,
) -> Result<BTreeSet<i64>, Fault> {
    let mut days = BTreeSet::new();
    for source in sources {
        for dataset in source.meta().datasets.iter() {
            let Some(dataset) = source.dataset(&dataset.service_name)? else { continue };
            let mut profiles = dataset.profiles()?;
            while profiles.next_series()? {
                while let Some(profile) = profiles.next_profile()? {
                    days.insert(profile.time_nanos.div_euclid(limits.day_nanos));
                }
            }
            drop(profiles);
            dataset.drop_pages();
            memory.check_cancelled()?;
            if days.len() > MAX_DAYS {
                return Ok(BTreeSet::new());
            }
        }
    }
    Ok(days)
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

fn id_of(sources: &[&Block], tenant: &TenantId, level: u32, max_version: u32, deletions: &BTreeSet<Ulid>) -> Ulid {
    let ids: BTreeSet<Ulid> = sources.iter().map(|b| b.meta().ulid).collect();
    let start = ids.first().map_or(0, |id| id.unix_ms());
    let bytes = |ids: &BTreeSet<Ulid>| ids.iter().flat_map(|id| id.0.to_be_bytes()).collect::<Vec<u8>>();
    block_id(
        start,
        &[
            b"compacted",
            tenant.as_str().as_bytes(),
            &level.to_le_bytes(),
            &max_version.to_le_bytes(),
            &REVISION.to_le_bytes(),
            &bytes(&ids),
            &bytes(deletions),
        ],
    )
}
