//! Adds the names of native code to the symbols of heads and blocks. Both are interned again with the frames of the
//! tenant's lookup tables, so everything that follows works as if the profiles had been pushed with names.

mod block;
mod head;
mod memory;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use flamestore_memory::Budget;
use flamestore_model::{BuildId, CodeAddress, Fault, FaultId, SourceFrame, Symbolizer, Symbolizers, TenantId};
use flamestore_stacks::native::{UnnamedLocation, UsedTables, unnamed_locations};
use flamestore_stacks::{Reinterner, Symbols};
use flamestore_tasks::blocking;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::sync::{OnceCell, Semaphore};

pub(crate) use block::BlockNaming;
pub use head::SharedHead;
use memory::WorkMemory;

/// Number of addresses in one lookup. It limits the frames that are in memory and not interned yet.
const LOOKUP_ADDRESSES: usize = 2048;
const PARALLEL_LOOKUPS: usize = 8;
/// Number of locations or stacks that are interned while a head is locked.
const ROWS_PER_LOCK: usize = 512;
/// The memory of symbols is counted whenever they have grown by this much.
const STEP_BYTES: usize = 1 << 20;

/// The dependencies of naming that all queries share.
pub(crate) struct NamingContext {
    /// `None` in programs that show addresses only.
    symbolizers: Option<Arc<dyn Symbolizers>>,
    /// Memory budget for reading heads and blocks.
    queries: Budget,
    /// Permit to exceed that budget.
    overdraft: Semaphore,
    /// Memory budget for the named symbols that heads keep.
    heads: Budget,
}

impl NamingContext {
    pub(crate) fn new(symbolizers: Option<Arc<dyn Symbolizers>>, queries: Budget, heads: Budget) -> Arc<Self> {
        Arc::new(NamingContext { symbolizers, queries, overdraft: Semaphore::new(1), heads })
    }
}

/// Stored symbols, to which rows may be added between two calls.
trait StoredSymbols: Send + Sync + 'static {
    fn with<T>(&self, read: impl FnOnce(&Symbols) -> T) -> T;
}

/// The first rows of stored symbols, with names.
#[derive(Debug, Default)]
pub(crate) struct NamedSymbols {
    pub(crate) interner: Reinterner,
    tables: UsedTables,
}

/// The number of rows of stored symbols at one moment.
#[derive(Clone, Copy)]
struct RowCounts {
    locations: usize,
    stacks: usize,
}

/// Addresses of one build that are looked up together.
struct Batch {
    build_id: BuildId,
    locations: Vec<UnnamedLocation>,
}

/// The lookup tables of a tenant, as one query sees them.
pub(crate) struct QueryTables {
    context: Arc<NamingContext>,
    tenant: TenantId,
    /// Is read at the first use, because most queries do not need it.
    symbolizer: OnceCell<Option<Arc<dyn Symbolizer>>>,
    /// A query tries a table that fails only once.
    failed: Mutex<BTreeSet<BuildId>>,
    bucket_failed: AtomicBool,
    /// A head has addresses for which there is a table.
    head_lacks_names: AtomicBool,
}

impl QueryTables {
    pub(crate) fn new(context: Arc<NamingContext>, tenant: TenantId) -> Arc<Self> {
        let (failed, bucket_failed, head_lacks_names) = Default::default();
        Arc::new(QueryTables { context, tenant, symbolizer: OnceCell::new(), failed, bucket_failed, head_lacks_names })
    }

    pub(crate) fn head_lacks_names(&self) -> bool {
        self.head_lacks_names.load(Ordering::Relaxed)
    }

    /// Returns whether a result that has used these tables is still valid.
    pub(crate) async fn are_current(&self, used: &UsedTables) -> bool {
        if used.is_empty() {
            return true;
        }
        let symbolizer = self.symbolizer().await;
        used.is_current(symbolizer)
    }

    async fn symbolizer(&self) -> Option<&dyn Symbolizer> {
        let symbolizers = self.context.symbolizers.as_ref()?;
        let read = || async {
            symbolizers.of(&self.tenant).await.unwrap_or_else(|fault| {
                tracing::warn!(tenant = %self.tenant, %fault, "the list of lookup tables cannot be read: the answer has addresses");
                None
            })
        };
        match self.symbolizer.get_or_init(read).await {
            Some(symbolizer) => Some(&**symbolizer),
            None => None,
        }
    }

    /// Adds the stored rows that `named` does not have yet. Returns `None` if the result is too large.
    async fn extend<S: StoredSymbols>(&self, named: NamedSymbols, stored: Arc<S>) -> Option<NamedSymbols> {
        let extended = self.try_extend(named, stored).await;
        let log = |fault: &Fault| {
            tracing::warn!(tenant = %self.tenant, %fault, "symbolization has failed: the answer has addresses");
        };
        extended.inspect_err(log).ok()
    }

    async fn try_extend<S: StoredSymbols>(&self, named: NamedSymbols, stored: Arc<S>) -> Result<NamedSymbols, Fault> {
        let NamedSymbols { mut interner, tables } = named;
        let mut memory = WorkMemory::new(&self.context, interner.bytes());
        let (source, first) = (stored.clone(), interner.location_count());
        let (end, batches) = blocking(move || find_batches(&*source, first)).await?;

        let symbolizer = self.symbolizer().await;
        let (new, batches) = with_table(batches, symbolizer);
        let mut tables = UsedTables::union([&tables, &new]);
        let mut batches = batches.into_iter();
        while !batches.as_slice().is_empty() {
            let round: Vec<Batch> = batches.by_ref().take(PARALLEL_LOOKUPS).collect();
            let found = join_all(self.lookups(&round)).await;
            if found.iter().any(Option::is_none) {
                tables = UsedTables::union([&tables, &UsedTables::failed()]);
            }
            let add = move || {
                for (batch, frames) in round.iter().zip(found) {
                    interner.add_frames(&batch.locations, &frames.unwrap_or_default())?;
                }
                Ok::<_, Fault>(interner)
            };
            interner = blocking(add).await??;
            memory.cover(interner.bytes()).await?;
        }

        while !is_complete(&interner, end) {
            let stored = stored.clone();
            interner = blocking(move || intern_step(interner, &*stored, end)).await??;
            memory.cover(interner.bytes()).await?;
        }
        Ok(NamedSymbols { interner, tables })
    }

    fn lookups<'a>(&'a self, round: &'a [Batch]) -> Vec<impl Future<Output = Option<Vec<Vec<SourceFrame>>>> + 'a> {
        round.iter().map(|batch| self.look_up(batch)).collect()
    }

    /// Returns `None` if the table cannot be read.
    async fn look_up(&self, batch: &Batch) -> Option<Vec<Vec<SourceFrame>>> {
        let build_id = &batch.build_id;
        if self.bucket_failed.load(Ordering::Relaxed) || self.failed.lock().contains(build_id) {
            return None;
        }
        let addresses: Vec<CodeAddress> = batch.locations.iter().map(|location| location.address).collect();
        let fault = match self.symbolizer().await?.frames(build_id, &addresses).await {
            Ok(frames) => return Some(frames),
            Err(fault) => fault,
        };
        self.bucket_failed.fetch_or(fault.id == FaultId::BucketFailing, Ordering::Relaxed);
        if self.failed.lock().insert(build_id.clone()) {
            tracing::warn!(tenant = %self.tenant, %build_id, %fault, "a lookup table cannot be read: the answer has addresses");
        }
        None
    }
}

/// Returns the present size of the symbols, and their unnamed locations from the id `first` on.
fn find_batches(stored: &impl StoredSymbols, first: usize) -> (RowCounts, Vec<Batch>) {
    let (end, unnamed) = stored.with(|symbols| {
        let end = RowCounts { locations: symbols.locations.len(), stacks: symbols.stacks.parent.len() };
        (end, unnamed_locations(symbols, first))
    });
    let mut batches = Vec::new();
    for (build_id, mut locations) in unnamed {
        // Neighbouring addresses are in the same part of a table.
        locations.sort_unstable();
        let batch = |locations: &[UnnamedLocation]| Batch { build_id: build_id.clone(), locations: locations.to_vec() };
        batches.extend(locations.chunks(LOOKUP_ADDRESSES).map(batch));
    }
    (end, batches)
}

/// Returns the tables of all batches, and the batches that have one.
fn with_table(mut batches: Vec<Batch>, symbolizer: Option<&dyn Symbolizer>) -> (UsedTables, Vec<Batch>) {
    let tables = UsedTables::of(batches.iter().map(|batch| &batch.build_id), symbolizer);
    let known: BTreeSet<&BuildId> = tables.builds_with_table().collect();
    batches.retain(|batch| known.contains(&batch.build_id));
    (tables, batches)
}

fn is_complete(interner: &Reinterner, end: RowCounts) -> bool {
    interner.location_count() >= end.locations && interner.stack_ids().len() >= end.stacks
}

/// Interns rows until all are done or the symbols have grown by [`STEP_BYTES`].
fn intern_step(mut interner: Reinterner, stored: &impl StoredSymbols, end: RowCounts) -> Result<Reinterner, Fault> {
    let max_bytes = interner.bytes() + STEP_BYTES;
    while !is_complete(&interner, end) && interner.bytes() < max_bytes {
        let (locations, stacks) = (interner.location_count(), interner.stack_ids().len());
        stored.with(|symbols| match locations < end.locations {
            true => interner.add_locations(symbols, end.locations.min(locations + ROWS_PER_LOCK)),
            false => interner.add_stacks(symbols, end.stacks.min(stacks + ROWS_PER_LOCK)),
        })?;
    }
    Ok(interner)
}
