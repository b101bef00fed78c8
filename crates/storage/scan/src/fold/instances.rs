//! Reads the rows of some services, and passes each instance to a sum as soon as its series are read.

use std::sync::Arc;

use flamestore_block::Block;
use flamestore_block::read::SeriesRun;
use flamestore_contract::InstanceShare;
use flamestore_flamegraph::quantity::{Fold, FoldOptions, InstanceSum, ProfileRows, SeriesCatalog, SeriesPlace};
use flamestore_model::{Fault, FaultId, TreeQuery};
use flamestore_tasks::{blocking, try_blocking};
use futures::TryStreamExt;

use super::RowScan;
use super::listing::ServiceBatch;
use super::plan::{ReadPlan, Runs, origin_of};
use super::read::{RowSink, Unread};

/// More memory for waiting rows saves few reads, and new memory is slow at its first use.
const MAX_WAITING_BYTES: usize = 64 << 20;

/// The series of some services. The target of a run is the number of its series.
pub(crate) struct ListedInstances {
    pub(crate) catalog: SeriesCatalog,
    runs: Vec<Unread<u32>>,
}

struct Folding<S> {
    fold: Fold,
    sum: S,
    /// By instance.
    progress: Vec<Progress>,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// The time of its first row in later periods.
    next_period: Option<i64>,
    /// The time of its first row that the current read leaves.
    unread_from: Option<i64>,
    /// The number of its runs that the current read has yet to end.
    open_runs: usize,
}

impl<S: InstanceSum + Send + 'static> RowSink for Folding<S> {
    type Target = SeriesPlace;

    fn add(&mut self, source: &Unread<SeriesPlace>, rows: &ProfileRows) {
        self.fold.add(source.target, rows, origin_of(source));
    }

    fn end(&mut self, source: &Unread<SeriesPlace>, rest: Option<&SeriesRun>) -> Result<(), Fault> {
        let instance = source.target.instance as usize;
        let progress = &mut self.progress[instance];
        if let Some(rest) = rest {
            lower_to_start(&mut progress.unread_from, rest);
        }
        progress.open_runs -= 1;
        if progress.open_runs > 0 {
            return Ok(());
        }
        match progress.unread_from {
            Some(unread_from) => self.fold.advance(instance, unread_from, &mut self.sum),
            None => self.fold.finish(instance, &mut self.sum),
        }
    }
}

impl<S> Folding<S> {
    fn start_period(&mut self, later: &[Runs]) {
        self.progress.fill(Progress::default());
        for unread in later.iter().flatten() {
            lower_to_start(&mut self.progress[unread.target.instance as usize].next_period, &unread.run);
        }
    }

    fn start_read(&mut self, runs: &Runs, left_out: &Runs) {
        for unread in runs {
            let progress = &mut self.progress[unread.target.instance as usize];
            progress.unread_from = progress.next_period;
            progress.open_runs += 1;
        }
        for unread in left_out {
            lower_to_start(&mut self.progress[unread.target.instance as usize].unread_from, &unread.run);
        }
    }
}

fn lower_to_start(time: &mut Option<i64>, run: &SeriesRun) {
    *time = Some(run.range.from_nanos.min(time.unwrap_or(i64::MAX)));
}

impl RowScan<'_> {
    /// Adds all selected instances of some blocks to the sum.
    pub(crate) async fn fold_blocks<S: InstanceSum + Send + 'static>(
        &self,
        blocks: &[Arc<Block>],
        options: FoldOptions,
        mut sum: S,
    ) -> Result<S, Fault> {
        for batch in self.service_batches(blocks, &[]) {
            let listed = self.list_instances(&batch, &[], options).await?;
            sum = self.fold(&batch, listed, InstanceShare::ALL, sum).await?;
        }
        Ok(sum)
    }

    /// The series of the queries `others` only show when their instances ran.
    pub(crate) async fn list_instances(
        &self,
        batch: &ServiceBatch,
        others: &[TreeQuery],
        options: FoldOptions,
    ) -> Result<ListedInstances, Fault> {
        let mut catalog = SeriesCatalog::new(options, self.query.select.selector.clone());
        let mut runs = Vec::new();
        let mut lists = self.list(batch, others);
        for block in 0.. {
            let Some(listed) = lists.try_next().await? else { break };
            catalog.start_source();
            for (labels, run) in listed {
                let instance = run.instance.ok_or_else(|| Fault::internal("a listed series has no instance"))?;
                let times = if self.query.select.profile_ids.is_empty() { run.ends().collect() } else { Vec::new() };
                let target = catalog.add(labels, instance, &times);
                runs.push(Unread { block, run, target });
            }
            self.check_memory(size_of_val(&*runs), "the list of the selected series in all blocks")?;
        }
        Ok(ListedInstances { catalog, runs })
    }

    /// Adds a share of the listed instances to the sum.
    pub(crate) async fn fold<S: InstanceSum + Send + 'static>(
        &self,
        batch: &ServiceBatch,
        listed: ListedInstances,
        share: InstanceShare,
        sum: S,
    ) -> Result<S, Fault> {
        let ListedInstances { catalog, runs } = listed;
        let _memory = self.context.bounds.memory.count(size_of_val(&*runs));
        let fold = blocking(move || catalog.into_fold()).await?;
        let own = share.of(fold.instance_count());
        let placed = runs
            .into_iter()
            .filter_map(|Unread { block, run, target }| Some(Unread { block, run, target: fold.place_of(target)? }));
        let runs = placed.filter(|unread| own.contains(&(unread.target.instance as usize))).collect();

        let plan = ReadPlan {
            range: self.query.select.range,
            max_bytes: self.context.bounds.max_bytes.min(MAX_WAITING_BYTES),
        };
        let mut folding = Folding { progress: vec![Progress::default(); fold.instance_count()], fold, sum };
        for runs in plan.by_carried_rows(runs, folding.fold.carried_nanos()) {
            let mut periods = plan.by_blocks(runs).into_iter();
            while let Some(period) = periods.next() {
                folding.start_period(periods.as_slice());
                folding = self.fold_period(batch, period, plan, folding).await?;
            }
        }
        try_blocking(move || {
            // Some instances are in no block.
            for instance in own {
                folding.fold.finish(instance, &mut folding.sum)?;
            }
            Ok(folding.sum)
        })
        .await
    }

    async fn fold_period<S: InstanceSum + Send + 'static>(
        &self,
        batch: &ServiceBatch,
        period: Runs,
        plan: ReadPlan,
        mut folding: Folding<S>,
    ) -> Result<Folding<S>, Fault> {
        // Larger reads share fewer pages if the series of an instance are far apart.
        let large = &self.context.large_memory;
        let excess = plan.bytes(&period).saturating_sub(plan.max_bytes);
        let spare = large.try_reserve(excess.min(large.max_bytes())).unwrap_or_else(|| large.empty());
        let widened = ReadPlan { max_bytes: plan.max_bytes + spare.bytes(), ..plan };
        for mut unread in widened.by_instances(period) {
            while !unread.is_empty() {
                let carried = folding.fold.bytes();
                self.check_memory(carried, "about an hour of the profiles of one instance")?;
                let _memory = self.context.bounds.memory.count(carried + plan.bytes(&unread).min(plan.max_bytes));
                let until_nanos = widened.next_until(&unread);
                let runs = unread.extract_if(.., |it| it.run.range.from_nanos <= until_nanos).collect();
                folding.start_read(&runs, &unread);
                let rest;
                (folding, rest) = self.read(&batch.blocks, runs, until_nanos, folding).await?;
                unread.extend(rest);
                unread.sort_by_key(|it| (it.block, it.run.first_row()));
            }
        }
        Ok(folding)
    }

    /// Refuses the parts of a query that cannot be divided if they need over a quarter of the memory of the process.
    fn check_memory(&self, bytes: usize, what: &str) -> Result<(), Fault> {
        let max_bytes = self.context.bounds.max_bytes.max(self.context.memory.whole_bytes() / 4);
        if bytes > max_bytes {
            let found = format_args!("{what} needs {bytes} bytes of memory");
            return Err(Fault::over(FaultId::MergeTooLarge, found, format_args!("{max_bytes} bytes (memory_limit)")));
        }
        Ok(())
    }
}
