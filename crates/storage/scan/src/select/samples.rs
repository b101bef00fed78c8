//! Sends the samples of single profiles, at the pace of the caller. While it waits, it holds neither heads nor memory
//! that other queries wait for.

use std::ops::Range;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_block::{Block, SampleRead};
use flamestore_contract::{Answer, AnswerPart, AnswerSender, QueryResult, pack, unpack};
use flamestore_flamegraph::{SampleCollector, SampleTable};
use flamestore_head::HeadPosition;
use flamestore_memory::{Scratch, ScratchFile};
use flamestore_model::{Fault, FaultId, Missing, Select, TenantId, TreeQuery};
use flamestore_tasks::blocking;

use crate::naming::{BlockNaming, QueryTables, SharedHead};
use crate::read_context::ReadContext;
use crate::select::gather::CancelOnDrop;
use crate::select::memory::{Costs, reserve, steps};
use crate::snapshot::ReadSnapshot;

/// Maximum number of samples in a part, unless it has a single profile.
const MAX_PART_ROWS: usize = 256 << 10;
/// A part has one sample for this many bytes of the memory of a query.
const QUERY_BYTES_PER_ROW: usize = 256;
const PROGRESS_EVERY: Duration = Duration::from_secs(1);

impl ReadContext {
    /// Sends all samples. The returned answer has none, and tells whether some were missing.
    pub(crate) async fn samples(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        query: &TreeQuery,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        let completeness = snapshot.completeness();
        let ReadSnapshot { heads, blocks, partial } = snapshot;
        let tables = QueryTables::new(self.naming.clone(), tenant.clone());
        let account = self.bucket.open_account();
        let started = self.clock.monotonic_nanos();
        let mut answer = Answer { completeness, ..Answer::whole(QueryResult::Samples(SampleTable::default())) };
        if !partial {
            let heads = heads.into_iter().flat_map(|heads| heads.matching(&query.select)).map(|(_, head)| head);
            self.send_heads(heads.collect(), query, &tables, out).await?;
            answer.completeness.add_if(tables.head_lacks_names(), Missing::Names);
        }
        for block in blocks.iter().filter(|block| block.meta().may_have(&query.select, Some(query.select.range))) {
            // The caller cannot use the rest of an incomplete answer.
            if answer.is_partial() {
                break;
            }
            account.blocks(1);
            let block = block.on(account.clone()).without_optional_files();
            match self.send_block(&block, query, &tables, out).await {
                Ok(has_names) => answer.completeness.add_if(!has_names, Missing::Names),
                Err(fault) if fault.is_data_loss() => {
                    self.unreadable.found(&*self.observer, tenant, block.meta().ulid, &fault);
                    answer.completeness.add(Missing::Block);
                }
                Err(fault) if fault.id == FaultId::BucketFailing => answer.completeness.add(Missing::Bucket),
                Err(fault) => return Err(fault),
            }
            self.send_progress(out).await;
        }
        answer.reads = account.reads();
        self.observer.read(tenant, &answer.reads, self.clock.since(started));
        Ok(answer)
    }

    fn max_part_rows(&self) -> usize {
        (self.bounds.max_bytes / QUERY_BYTES_PER_ROW).clamp(1, MAX_PART_ROWS)
    }

    async fn send_table(&self, table: SampleTable, out: &AnswerSender) {
        let _memory = self.bounds.memory.count(table.bytes());
        out.send(AnswerPart::more(QueryResult::Samples(table))).await;
    }

    /// Each part has a timeout, so work that finds no samples sends empty ones.
    async fn send_progress(&self, out: &AnswerSender) {
        self.send_table(SampleTable::default(), out).await;
    }

    /// The memory of a head is free only after its last query, and pushes wait for it. So its samples go to a file first.
    async fn send_heads(
        &self,
        heads: Vec<Arc<SharedHead>>,
        query: &TreeQuery,
        tables: &Arc<QueryTables>,
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let cancelled = CancelOnDrop::default();
        let query = query.clone();
        let tables = tables.clone();
        let flag = cancelled.0.clone();
        let mut spool = Spool { scratch: self.bounds.scratch.clone(), file: None, parts: Vec::new() };
        let max_rows = self.max_part_rows();
        let write = move || {
            for head in heads {
                let mut from = head.read().has_match(&query.select).then(HeadPosition::default);
                while let Some(position) = from.filter(|_| !flag.load(Ordering::Relaxed)) {
                    let table;
                    (table, from) = part_of(&head, &query, &tables, position, max_rows);
                    spool.write(&table)?;
                }
            }
            Ok::<_, Fault>(Arc::new(spool))
        };
        let mut writing = pin!(blocking(write));
        let spool = loop {
            match tokio::time::timeout(PROGRESS_EVERY, &mut writing).await {
                Ok(written) => break written??,
                Err(_) => self.send_progress(out).await,
            }
        };
        for part in spool.parts.clone() {
            let spool = spool.clone();
            self.send_table(blocking(move || spool.read(part)).await??, out).await;
        }
        Ok(())
    }

    /// Returns false if a lookup table of native code could not be read.
    async fn send_block(
        &self,
        block: &Block,
        query: &TreeQuery,
        tables: &Arc<QueryTables>,
        out: &AnswerSender,
    ) -> Result<bool, Fault> {
        for step in steps(block, &query.select, Costs::OF_SAMPLES, self.bounds.large_bytes()).await {
            let block = block.with_datasets(step.datasets);
            let select = Select { range: step.during.unwrap_or(query.select.range), ..query.select.clone() };
            let reads = {
                let _memory = reserve(&self.memory, step.bytes).await?;
                Box::pin(block.sample_reads(&select, self.max_part_rows() as u64)).await?
            };
            let _listed = self.bounds.memory.count(reads.iter().map(SampleRead::bytes).sum());
            for read in reads {
                let naming =
                    BlockNaming::new(tables.clone(), Costs::OF_SAMPLES, reserve(&self.memory, step.bytes).await?);
                let parts = Box::pin(block.clone().named_by(naming.clone()).samples(read, query)).await?;
                if naming.used_tables().has_failed() {
                    return Ok(false);
                }
                drop(naming);
                for table in parts.into_iter().filter(|table| !table.is_empty()) {
                    self.send_table(table, out).await;
                }
            }
        }
        Ok(true)
    }
}

/// Returns the samples of a head from a position on, and the position of the rest. This blocks.
fn part_of(
    head: &Arc<SharedHead>,
    query: &TreeQuery,
    tables: &QueryTables,
    from: HeadPosition,
    max_rows: usize,
) -> (SampleTable, Option<HeadPosition>) {
    let names = head.named(tables, &query.select);
    let named_nodes: Option<Vec<u32>> = names.as_ref().map(|names| names.function_nodes().collect());
    let head = head.read();
    let symbols = names.as_ref().map_or(head.symbols(), |names| names.symbols());
    let mut collector = SampleCollector::new(symbols, &query.stacks);
    let fn_nodes = named_nodes.as_deref().unwrap_or(&symbols.stacks.fn_node);
    let rest = head.collect_samples(&query.select, fn_nodes, from, max_rows, &mut collector);
    (collector.finish(), rest)
}

/// Tables in a temporary file.
struct Spool {
    scratch: Scratch,
    file: Option<ScratchFile>,
    parts: Vec<Range<u64>>,
}

impl Spool {
    fn write(&mut self, table: &SampleTable) -> Result<(), Fault> {
        let mut file = self.file.take().map_or_else(|| self.scratch.file(), Ok)?;
        let start = file.len();
        file.append(&pack(table)?)?;
        self.parts.push(start..file.len());
        self.file = Some(file);
        Ok(())
    }

    fn read(&self, part: Range<u64>) -> Result<SampleTable, Fault> {
        let mut bytes = vec![0; (part.end - part.start) as usize];
        self.file.iter().try_for_each(|file| file.read_at(&mut bytes, part.start))?;
        unpack(&bytes)
    }
}
