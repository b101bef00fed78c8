//! Moves a file to the disk, converts it there, and moves its table to the bucket. Neither is ever in memory as a whole.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::Bytes;
use flamestore_memory::{Budget, Reservation, Scratch, TenantSlot, TenantSlots};
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_objstore::PART_BYTES;
use flamestore_symtab::{ConvertOptions, FileInfo, MIN_MEMORY_BYTES, Quality};
use flamestore_tasks::try_blocking;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use tokio::io::AsyncWriteExt;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use crate::{DebuginfoConfig, DebuginfoParts};

const BUFFER_BYTES: usize = 256 << 10;
/// The memory for conversions is that of the process divided by this number.
const MEMORY_SHARE: usize = 4;

type Chunks = BoxStream<'static, Result<Bytes, Fault>>;

/// The bytes of a file as they arrive.
pub struct IncomingFile {
    pub declared_bytes: Option<u64>,
    pub chunks: Chunks,
}

/// An ELF file on the disk.
pub(crate) struct Received {
    file: File,
    pub(crate) info: FileInfo,
    slot: TenantSlot,
}

/// A lookup table on the disk.
pub(crate) struct Table {
    file: Arc<File>,
    pub(crate) bytes: u64,
    pub(crate) quality: Quality,
    pub(crate) index: Range<u64>,
    _slot: TenantSlot,
}

pub(crate) struct Converter {
    pub(crate) config: DebuginfoConfig,
    parts: Arc<DebuginfoParts>,
    scratch: Scratch,
    memory: Budget,
    /// One for each upload with files on the disk.
    slots: TenantSlots,
    conversions: Arc<Semaphore>,
}

impl Converter {
    pub(crate) fn new(config: DebuginfoConfig, parts: Arc<DebuginfoParts>) -> Self {
        let max_bytes = (parts.memory.max_bytes() / MEMORY_SHARE).max(MIN_MEMORY_BYTES);
        Converter {
            scratch: Scratch::new(&config.scratch_dir, "pyroscopedb.data_path"),
            memory: parts.memory.part("debug_conversion", max_bytes),
            slots: TenantSlots::new(config.max_concurrent_uploads, config.multitenancy),
            conversions: Arc::new(Semaphore::new(config.max_concurrent_conversions.clamp(1, Semaphore::MAX_PERMITS))),
            config,
            parts,
        }
    }

    /// Writes a file to the disk and reads its headers. A `max_bytes` of 0 means no limit.
    pub(crate) async fn receive(
        &self,
        tenant: &TenantId,
        file: IncomingFile,
        max_bytes: u64,
    ) -> Result<Received, Fault> {
        check_size(file.declared_bytes.unwrap_or(0), max_bytes)?;
        let deadline = Instant::now() + self.config.receive_timeout;
        let slot = timeout_at(deadline, self.slots.take(std::slice::from_ref(tenant))).await.map_err(|_| {
            Fault::unavailable(
                "too many uploads of debug information (debug_info.max_concurrent_uploads): try again later",
            )
        })?;
        let scratch = self.scratch.clone();
        let empty = try_blocking(move || scratch.plain_file().map_err(|e| scratch.unusable(e))).await?;
        let file = timeout_at(deadline, self.spool(empty, 0, file.chunks, max_bytes)).await;
        let (file, info) = inspect(file.map_err(|_| self.too_slow())??).await?;
        Ok(Received { file, info, slot })
    }

    /// Adds the companion that `fetch` gives in time. After a fault, `received` is as before.
    pub(crate) async fn add_companion(
        &self,
        received: &mut Received,
        fetch: impl Future<Output = Result<IncomingFile, Fault>>,
        max_bytes: u64,
    ) -> Result<(), Fault> {
        let (file, bytes) = (&received.file, received.info.size_bytes);
        let both = async {
            let chunks =
                fetch.await?.chunks.chain(futures::stream::iter([Ok(flamestore_symtab::trailer(bytes).into())]));
            let file = file.try_clone().map_err(|e| self.scratch.unusable(e))?;
            Ok(inspect(self.spool(file, bytes, chunks.boxed(), max_bytes).await?).await?.1)
        };
        let both = timeout(self.config.receive_timeout, both).await.unwrap_or_else(|_| Err(self.too_slow()));
        if both.is_err() {
            file.set_len(bytes).map_err(|e| self.scratch.unusable(e))?;
        }
        both.map(|info| received.info = info)
    }

    fn too_slow(&self) -> Fault {
        let max_time = self.config.receive_timeout;
        Fault::new(Kind::TimedOut, format!("the file was not received within {max_time:?} (debug_info.upload_timeout)"))
    }

    /// Appends to a file that has `bytes`.
    async fn spool(&self, file: File, mut bytes: u64, mut chunks: Chunks, max_bytes: u64) -> Result<File, Fault> {
        let mut writer = tokio::io::BufWriter::with_capacity(BUFFER_BYTES, tokio::fs::File::from_std(file));
        while let Some(chunk) = chunks.try_next().await? {
            bytes += chunk.len() as u64;
            check_size(bytes, max_bytes)?;
            writer.write_all(&chunk).await.map_err(|e| self.scratch.unusable(e))?;
        }
        writer.flush().await.map_err(|e| self.scratch.unusable(e))?;
        Ok(writer.into_inner().into_std().await)
    }

    /// Fails with `Unavailable` if the cause is not in the file.
    pub(crate) async fn convert(&self, received: Received) -> Result<Table, Fault> {
        let max_time = self.config.convert_timeout;
        let admitted = timeout(max_time, self.admit(flamestore_symtab::memory_for(&received.info))).await;
        let (permit, memory) = admitted.ok().flatten().ok_or_else(|| {
            Fault::unavailable(
                "the conversions of debug information are busy or lack memory (memory_limit): try again later",
            )
        })?;
        let (scratch, cancelled) = (self.scratch.clone(), CancellationToken::new());
        // Stops the thread after the timeout, and when the process stops.
        let _cancel = cancelled.clone().drop_guard();
        let started_nanos = self.parts.clock.monotonic_nanos();
        let converting = try_blocking(move || {
            let table = write_table(received, &scratch, memory.bytes(), &cancelled);
            drop((permit, memory));
            table
        });
        let table = timeout(max_time, converting).await.map_err(|_| {
            let message = format!("the file was not converted within {max_time:?} (debug_info.upload_stale_period)");
            Fault::new(Kind::TimedOut, message)
        })??;
        self.parts.observer.converted(table.quality, self.parts.clock.since(started_nanos));
        Ok(table)
    }

    /// Waits for a conversion's permit and memory. Less memory than wanted only makes it slower.
    async fn admit(&self, wanted_bytes: usize) -> Option<(OwnedSemaphorePermit, Reservation)> {
        let permit = self.conversions.clone().acquire_owned().await.ok()?;
        let memory = match self.memory.try_reserve(wanted_bytes.min(self.memory.max_bytes()).max(MIN_MEMORY_BYTES)) {
            Some(memory) => memory,
            None => self.memory.reserve(MIN_MEMORY_BYTES, self.config.convert_timeout).await?,
        };
        Some((permit, memory))
    }

    pub(crate) async fn put(&self, key: &str, table: &Table) -> Result<(), Fault> {
        let (file, scratch, bytes) = (table.file.clone(), self.scratch.clone(), table.bytes);
        let part_bytes = move |start: u64| (bytes - start).min(PART_BYTES as u64) as usize;
        let read_part = move |start: u64| {
            let (file, scratch) = (file.clone(), scratch.clone());
            try_blocking(move || {
                let mut part = vec![0; part_bytes(start)];
                file.read_exact_at(&mut part, start).map_err(|e| scratch.unusable(e))?;
                Ok(Bytes::from(part))
            })
        };
        let _memory = self.memory.count(part_bytes(0));
        if bytes <= PART_BYTES as u64 {
            return self.parts.bucket.put(key, read_part(0).await?).await;
        }
        let parts = futures::stream::iter((0..bytes).step_by(PART_BYTES)).then(read_part).boxed();
        self.parts.bucket.put_parts(key, bytes, parts).await
    }
}

async fn inspect(file: File) -> Result<(File, FileInfo), Fault> {
    try_blocking(move || flamestore_symtab::inspect(&file).map_err(of_file).map(|info| (file, info))).await
}

fn write_table(
    received: Received,
    scratch: &Scratch,
    max_memory_bytes: usize,
    cancelled: &CancellationToken,
) -> Result<Table, Fault> {
    let file = scratch.plain_file().map_err(|e| scratch.unusable(e))?;
    let options = ConvertOptions {
        max_memory_bytes,
        scratch: &|| scratch.plain_file(),
        is_cancelled: &|| cancelled.is_cancelled(),
    };
    let mut writer = BufWriter::with_capacity(BUFFER_BYTES, &file);
    let converted = flamestore_symtab::convert(&received.file, &options, &mut writer).map_err(of_file)?;
    writer.flush().map_err(|e| scratch.unusable(e))?;
    drop(writer);
    let (bytes, quality, index) = (converted.table_bytes, converted.quality, converted.index);
    Ok(Table { file: Arc::new(file), bytes, quality, index, _slot: received.slot })
}

fn check_size(bytes: u64, max_bytes: u64) -> Result<(), Fault> {
    if max_bytes > 0 && bytes > max_bytes {
        let found = format_args!("the file has at least {bytes} bytes");
        return Err(Fault::over(FaultId::DebugFileTooLarge, found, max_bytes));
    }
    Ok(())
}

/// Gives the faults that the content of a file causes their error id.
fn of_file(fault: Fault) -> Fault {
    match fault.kind {
        Kind::Invalid | Kind::Unprocessable => Fault::of(FaultId::DebugFileUnusable, fault.message),
        _ => fault,
    }
}
