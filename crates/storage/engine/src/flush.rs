//! Writes heads that were cut to blocks in the bucket.
//!
//! A flush waits for the running pushes of an epoch. For each tenant it then writes the block, uploads its files,
//! commits it by uploading `meta.json`, and replaces the heads by the block under the store's lock. At the end it trims
//! the log. After a crash at any step the log still has the profiles, and the same (epoch, tenant) is written to the
//! same object keys again.

use std::error::Error;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_block::{
    Block, BlockMeta, DatasetInput, FLUSHED_VERSION, ProfileInput, SeriesInput, Written, upload, write_block_counted,
};
use flamestore_head::DatasetHead;
use flamestore_memory::Reservation;
use flamestore_model::{Fault, TenantId};
use flamestore_stacks::Symbols;
use flamestore_tasks::{Pacing, blocking};
use futures::StreamExt;

use crate::cuts::Cuts;
use crate::demand::{HeadSize, Verdict};
use crate::epoch::Epoch;
use crate::flush_limits::{FlushLimits, PARALLEL_TENANTS};
use crate::heads::TenantHeads;
use crate::observe::{CutReason, FlushedBlock};
use crate::store::Store;

/// Buffers of the Parquet writers of one block.
const WRITER_BYTES: usize = 3 << 20;

impl Store {
    pub(crate) fn cut_if_old(&self) {
        let current = self.state.read().current.clone();
        let age = current.age_nanos(self.clock.monotonic_nanos());
        if u128::from(age) >= self.config.max_block_duration.as_nanos() {
            self.cut(&current, CutReason::Age);
        }
    }

    pub(crate) async fn flush_now(&self) -> Result<(), Fault> {
        self.end_epoch(CutReason::Request);
        self.flush_all().await
    }

    /// Ends even an empty epoch, because a deletion may follow, and because it keeps its segment in the log.
    pub(crate) fn end_epoch(&self, reason: CutReason) {
        let current = self.state.read().current.clone();
        self.cut(&current, reason);
        self.continue_from(current.number + 1);
        self.needs_trim.store(true, Ordering::Release);
    }

    /// Refuses new pushes and flushes everything.
    pub(crate) async fn close(&self) -> Result<(), Fault> {
        self.closing.store(true, Ordering::Release);
        self.cut_current(CutReason::Shutdown);
        let limit = self.config.shutdown_flush_timeout;
        let flushing = async {
            while self.flush_all().await.is_err() {
                tokio::time::sleep(self.config.flush_retry).await;
            }
        };
        tokio::time::timeout(limit, flushing).await.map_err(|_| {
            Fault::unavailable(format!(
                "not everything could be flushed in {limit:?} (server.graceful_shutdown_timeout): the rest is in the log in {}, \
                 start again with this folder",
                self.config.data_dir.display()
            ))
        })?;
        // Everything that was cut is in the bucket. Records that a late push may have logged stay in the log.
        let needed = self.state.read().current.first_lsn;
        self.wal.close(needed).map(drop)
    }

    /// Flushes every tenant of every epoch that was cut, oldest first. Returns the last error.
    pub(crate) async fn flush_all(&self) -> Result<(), Fault> {
        let _one_at_a_time = self.flush_lock.lock().await;
        let result = self.flush_epochs().await;
        self.has_flush_failed.store(result.is_err(), Ordering::Release);
        result
    }

    async fn flush_epochs(&self) -> Result<(), Fault> {
        let epochs = self.state.read().flushing.clone();
        let mut result = self.trim_if_needed();
        for epoch in epochs {
            epoch.until_idle().await;
            self.note_demand(&epoch);
            let heads: Vec<_> = epoch.tenants().iter().filter_map(|tenant| epoch.get(tenant)).collect();
            blocking(move || heads.iter().for_each(|heads| heads.seal())).await?;
            if let Some(copier) = &self.copier {
                let report =
                    |fault: &Fault| epoch.tenants().iter().for_each(|tenant| self.observer.flush_failed(tenant, fault));
                copier.before_flush().await.inspect_err(report)?;
            }
            result = self.flush_epoch(&epoch).await.and(result);
            if epoch.is_empty() {
                self.save_ids(&epoch).await;
                self.forget(&epoch);
                self.needs_trim.store(true, Ordering::Release);
                // Trim after each epoch, not after all of them, because the disk may be full.
                result = self.trim_if_needed().and(result);
            }
        }
        result
    }

    /// Reports whether the heads are large enough for what is pushed.
    fn note_demand(&self, epoch: &Epoch) {
        let mut demand = self.demand.lock();
        let Some(age) = epoch.cut_short.lock().take() else {
            demand.clear();
            return self.observer.head_bytes_needed(None);
        };
        let mut heads = Vec::new();
        for tenant in epoch.tenants() {
            for head in epoch.get(&tenant).map(|heads| heads.all()).unwrap_or_default() {
                let head = head.read();
                let service = demand.hash(tenant.as_str(), head.service());
                heads.push(HeadSize {
                    service,
                    profiles: head.profiles(),
                    symbol_bytes: head.symbol_bytes(),
                    bytes: head.bytes(),
                });
            }
        }
        match demand.add(age, self.config.max_block_duration, heads) {
            Verdict::Unknown => {}
            Verdict::Enough => self.observer.head_bytes_needed(None),
            Verdict::Needs(bytes) => self.observer.head_bytes_needed(Some(bytes)),
        }
    }

    fn trim_if_needed(&self) -> Result<(), Fault> {
        if !self.needs_trim.load(Ordering::Acquire) {
            return Ok(());
        }
        self.trim().inspect_err(|fault| {
            tracing::warn!(error = fault as &(dyn Error + 'static), "the log could not be trimmed; it is tried again");
        })
    }

    /// Writes the profiles that a replay has read so far, up to `last_lsn`, to blocks. Retries failed writes.
    pub(crate) async fn flush_part(&self, epochs: &[Arc<Epoch>], cuts: &mut Cuts, last_lsn: u64) -> Result<(), Fault> {
        for epoch in epochs {
            epoch.set_part(cuts.cut(epoch.number, epoch.first_lsn, last_lsn));
        }
        while let Err(fault) = cuts.save(&self.config.data_dir) {
            tracing::error!(
                error = &fault as &(dyn Error + 'static),
                "the replay of the log cannot go on; it is tried again"
            );
            tokio::time::sleep(self.config.flush_retry).await;
        }
        if let Some(copier) = &self.copier {
            copier.before_flush().await?;
            copier.save_cuts(cuts).await?;
        }
        for epoch in epochs {
            while self.flush_epoch(epoch).await.is_err() {
                tokio::time::sleep(self.config.flush_retry).await;
            }
            self.save_ids(epoch).await;
        }
        Ok(())
    }

    /// Flushes the tenants of an epoch that are still in memory. A tenant that cannot be flushed does not stop the
    /// others. Returns the last error.
    async fn flush_epoch(&self, epoch: &Arc<Epoch>) -> Result<(), Fault> {
        let started = self.clock.monotonic_nanos();
        let limits = FlushLimits::default();
        let flush = async |tenant: TenantId| {
            let flushed = self.flush_tenant(epoch, &tenant, &limits).await;
            flushed.inspect_err(|fault| self.observer.flush_failed(&tenant, fault))
        };
        let flushes: Vec<_> = epoch.tenants().into_iter().map(flush).collect();
        let mut flushing = futures::stream::iter(flushes).buffer_unordered(PARALLEL_TENANTS);
        let mut written = WrittenBlocks::default();
        let mut result = Ok(());
        while let Some(flushed) = flushing.next().await {
            match flushed {
                Ok(block) => written.add(block),
                Err(fault) => result = Err(fault),
            }
        }
        written.log(epoch, self.clock.since(started));
        result
    }

    /// Returns `None` if there was nothing to write.
    async fn flush_tenant(
        &self,
        epoch: &Arc<Epoch>,
        tenant: &TenantId,
        limits: &FlushLimits,
    ) -> Result<Option<FlushedBlock>, Fault> {
        let started = self.clock.monotonic_nanos();
        let Some(heads) = epoch.get(tenant) else { return Ok(None) };
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-before-block", |_| Err(Fault::unavailable("injected")));
        let block = BlockMeta {
            ulid: self.block_of(epoch, tenant),
            tenant: tenant.clone(),
            level: 0,
            max_version: FLUSHED_VERSION,
            origin: self.origin_of(epoch),
            sources: vec![],
            origins: vec![],
        };
        let head_bytes = heads.bytes();
        let _admitted = limits.admit(head_bytes).await?;
        let encoding = limits.encoding.lock().await;
        let mut memory = self.flush_budget.empty();
        let pacing = self.config.pacing.clone();
        let (written, _memory) = blocking(move || (write(&heads, &block, &mut memory, &pacing), memory)).await?;
        drop(encoding);
        let written = written?;
        let Some(written) = written else {
            // All samples were zero.
            self.swap(epoch, tenant, None);
            return Ok(None);
        };
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-before-upload", |_| Err(Fault::unavailable("injected")));
        let uploaded = upload(&self.bucket, tenant, &written).await;
        let committed = uploaded.map_err(|fault| self.upload_failed(fault, written.meta.stats.bytes))?;
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-after-commit", |_| Err(Fault::unavailable("injected")));
        let meta = committed.meta;
        let took = self.clock.since(started);
        let covers = meta.max_time_nanos.saturating_sub(meta.min_time_nanos);
        let flushed = FlushedBlock {
            series: meta.stats.series,
            profiles: meta.stats.profiles,
            samples: meta.stats.samples,
            bytes: meta.stats.bytes,
            took,
            covers: Duration::from_nanos(u64::try_from(covers).unwrap_or(0)),
        };
        let block =
            Block::open(self.bucket.clone().for_queries(), tenant.clone(), Arc::new(meta), self.reads.cache.clone())?;
        self.swap(epoch, tenant, Some(Arc::new(block)));
        self.observer.flushed(tenant, &flushed);
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-after-swap", |_| Err(Fault::unavailable("injected")));
        Ok(Some(flushed))
    }
}

/// Totals of the blocks of one epoch, for a single log line regardless of the number of tenants.
#[derive(Default)]
struct WrittenBlocks {
    blocks: usize,
    profiles: u64,
    bytes: u64,
}

impl WrittenBlocks {
    fn add(&mut self, block: Option<FlushedBlock>) {
        let Some(block) = block else { return };
        self.blocks += 1;
        self.profiles += block.profiles;
        self.bytes += block.bytes;
    }

    fn log(&self, epoch: &Epoch, took: Duration) {
        let WrittenBlocks { blocks, profiles, bytes } = *self;
        if blocks > 0 {
            tracing::info!(
                epoch = epoch.number,
                blocks,
                profiles,
                bytes,
                seconds = took.as_secs_f64(),
                "blocks written"
            );
        }
    }
}

/// Returns `None` if the heads have no profiles. `memory` counts the writer, and at the end the files.
pub(crate) fn write(
    heads: &TenantHeads,
    block: &BlockMeta,
    memory: &mut Reservation,
    pacing: &Pacing,
) -> Result<Option<Written>, Fault> {
    let datasets = heads.all();
    let inputs: Vec<_> =
        datasets.iter().map(|dataset| HeadInput(dataset.read())).filter(|input| input.0.profiles() > 0).collect();
    if inputs.is_empty() {
        return Ok(None);
    }
    // Sorting the symbols of a service takes at most twice as much memory as they do.
    let fixed_bytes = WRITER_BYTES + 2 * inputs.iter().map(|input| input.0.symbol_bytes()).max().unwrap_or(0);
    memory.set(fixed_bytes);
    let inputs: Vec<&dyn DatasetInput> = inputs.iter().map(|input| input as &dyn DatasetInput).collect();
    let mut pause = pacing.blocking_pauses();
    let written = write_block_counted(&inputs, block, |bytes| {
        memory.set(fixed_bytes + bytes);
        pause();
    })?;
    memory.set(usize::try_from(written.meta.stats.bytes).unwrap_or(usize::MAX));
    Ok(Some(written))
}

/// Adapts a head to the input of the block writer.
#[derive(Debug)]
pub struct HeadInput<H>(pub H);

impl<H: Deref<Target = DatasetHead>> DatasetInput for HeadInput<H> {
    fn service_name(&self) -> &str {
        self.0.service()
    }

    fn symbols(&self) -> &Symbols {
        self.0.symbols()
    }

    fn series<'a>(&'a self) -> Box<dyn Iterator<Item = SeriesInput<'a>> + 'a> {
        Box::new(self.0.sorted_series().map(|series| SeriesInput {
            labels: series.labels(),
            profile_type: series.profile_type(),
            period: series.period(),
            profiles: Box::new(series.profiles().map(|profile| ProfileInput {
                time_nanos: profile.time_nanos,
                duration_nanos: profile.duration_nanos,
                profile_id: profile.profile_id,
                stacks: profile.samples.stacks,
                values: profile.samples.values,
                span_ids: profile.samples.span_ids,
                trace_ids: profile.samples.trace_ids,
                annotations: profile.annotations,
            })),
        }))
    }
}
