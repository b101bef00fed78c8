//! Lists the rows of profiles.parquet that a query selects, series by series, so that it can plan their reads.

use std::ops::Range;

use flamestore_flamegraph::quantity::{InstanceFinder, SeriesInstance};
use flamestore_model::{Fault, Filter, Labels, Select, TimeRange, TreeQuery};
use flamestore_tasks::{blocking, try_blocking};
use futures::StreamExt;

use crate::layout::{Table, hour_of};
use crate::read::batches::{Keeps, MAX_PARALLEL_BATCHES, batches_of};
use crate::read::rows::{MAX_FETCHED_ROWS, ProfileIds};
use crate::read::{Block, hidden};

/// Consecutive profiles of one series.
#[derive(Debug, Clone)]
pub struct SeriesRun {
    pub(super) dataset: u32,
    pub(super) profiles: Range<u64>,
    /// The samples from its first profile to the end of the run. Only reads of samples advance the start.
    pub(super) samples: Range<u64>,
    pub(super) deleted: Box<[TimeRange]>,
    /// No profile is outside of this time.
    pub range: TimeRange,
    /// Set if its series is sorted by hour. The runs of an hour share their pages.
    pub hour: Option<i64>,
    /// `None` in a block of a version before 0.5, until [`Block::find_instances`].
    pub instance: Option<SeriesInstance>,
    /// Whether its totals are the sums of the selected samples, and not the stored ones.
    pub(super) sums_samples: bool,
}

impl SeriesRun {
    pub fn first_row(&self) -> u64 {
        self.profiles.start
    }

    pub fn rows(&self) -> u64 {
        self.profiles.end - self.profiles.start
    }

    /// The times of the first and the last profile of an unread run, unless they are deleted.
    pub fn ends(&self) -> impl Iterator<Item = i64> {
        [self.range.from_nanos, self.range.to_nanos].into_iter().filter(|time| !hidden::is_in(&self.deleted, *time))
    }

    /// Estimates its rows in a range, as if they were even over its time.
    pub fn rows_within(&self, range: TimeRange) -> u64 {
        ((self.rows() as f64 * self.range.share_in(range)).ceil() as u64).min(self.rows())
    }
}

/// The first rows of a run.
#[derive(Debug, Clone)]
pub struct RunStart {
    pub run: SeriesRun,
    pub rows: u64,
}

impl Block {
    /// Lists the runs of the series that some disjoint queries select, in the order of their rows.
    pub async fn series_runs(&self, queries: &[TreeQuery]) -> Result<Vec<(Labels, SeriesRun)>, Fault> {
        let mut found = Vec::new();
        for query in queries {
            let filter = &Filter::new(&query.select);
            let batches = self.candidate_batches(filter, Keeps::Series);
            let ahead = self.open_ahead(Vec::from_iter((!batches.is_empty()).then_some(Table::Profiles)));
            for of in futures::join!(self.matching_of(&batches, filter), ahead).0? {
                let mut labels = vec![None; of.rows.len()];
                for piece in of.pieces {
                    let run = SeriesRun {
                        dataset: of.dataset as u32,
                        profiles: piece.profiles,
                        samples: piece.samples,
                        deleted: hidden::times(&self.hidden, &of.rows, piece.row).into(),
                        range: piece.range,
                        hour: piece.is_hour.then(|| hour_of(piece.range.from_nanos)),
                        instance: of.rows[piece.row].instance,
                        sums_samples: query.reads_samples(),
                    };
                    let labels = labels[piece.row].get_or_insert_with(|| query.labels_of(of.rows.labels(piece.row)));
                    found.push((labels.clone(), run));
                }
            }
        }
        found.sort_by_key(|(_, run)| run.profiles.start);
        Ok(found)
    }

    /// Finds the instances of listed series from the ids of their profiles in a range.
    pub async fn find_instances(&self, listed: &mut [(Labels, SeriesRun)], range: TimeRange) -> Result<(), Fault> {
        let services = listed.chunk_by(|a, b| a.1.dataset == b.1.dataset);
        // Small services share pages, but too many profiles together would need several passes.
        let batches =
            batches_of(MAX_FETCHED_ROWS, services, |runs| runs.iter().map(|(_, run)| run.rows_within(range)).sum());
        let lengths: Vec<usize> = batches.iter().map(|batch| batch.iter().map(|runs| runs.len()).sum()).collect();
        let mut first = 0;
        for length in lengths {
            let batch = &mut listed[first..first + length];
            let instances = self.instances_of(batch, range).await?;
            for ((_, run), instance) in batch.iter_mut().zip(instances) {
                run.instance = Some(SeriesInstance { id: first as u32 + instance.id, ..instance });
            }
            first += length;
        }
        Ok(())
    }

    async fn instances_of(
        &self,
        listed: &[(Labels, SeriesRun)],
        range: TimeRange,
    ) -> Result<Vec<SeriesInstance>, Fault> {
        let query = &TreeQuery { timed: true, ..TreeQuery::whole(Select::everything(range)) };
        let mut finder = InstanceFinder::default();
        let mut starts = Vec::new();
        for (_, run) in listed {
            let series = finder.add_series();
            for start in run.profiles.clone().step_by(MAX_FETCHED_ROWS as usize) {
                let rest = SeriesRun { profiles: start..run.profiles.end, sums_samples: false, ..run.clone() };
                starts.push((series, RunStart { rows: rest.rows().min(MAX_FETCHED_ROWS), run: rest }));
            }
        }
        let fetches = batches_of(MAX_FETCHED_ROWS, starts, |(_, start)| start.rows);
        while finder.needs_pass() {
            let fetch = |batch: Vec<(u32, RunStart)>| async move {
                let numbers: Vec<(u32, u32)> = batch.iter().map(|(series, it)| (*series, it.run.dataset)).collect();
                let starts = batch.into_iter().map(|(_, start)| start).collect();
                (numbers, self.fetch_rows(starts, query, ProfileIds::All).await)
            };
            let mut fetched = futures::stream::iter(fetches.clone()).map(fetch).buffered(MAX_PARALLEL_BATCHES);
            while let Some((numbers, rows)) = fetched.next().await {
                let mut rows = rows?;
                finder = try_blocking(move || {
                    for (series, dataset) in numbers {
                        finder.set_service(dataset);
                        rows.next_run(&mut |rows| finder.add_rows(series, rows))?;
                    }
                    Ok(finder)
                })
                .await?;
            }
            finder = blocking(move || {
                finder.end_pass();
                finder
            })
            .await?;
        }
        Ok(finder.finish())
    }
}
