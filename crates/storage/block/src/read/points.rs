//! Answers queries for the totals of profiles, or of whole series.

use std::collections::BTreeMap;
use std::ops::Range;

use flamestore_model::{Fault, Filter, Note, Point, ProfileId, SeriesPoints, TreeQuery};
use futures::FutureExt;
use futures::future::try_join_all;

use crate::layout::Table;
use crate::read::Block;
use crate::read::batches::{Keeps, Needed};
use crate::read::pick::Detail;
use crate::read::pieces::{Matching, overlaps};
use crate::read::rollup::Joining;
use crate::read::sums::SampleRanges;

/// Rows that count for one series.
struct SeriesRange {
    /// The position of its dataset in the batch, and its index in the dataset.
    series: (usize, usize),
    rows: Range<u64>,
}

fn joins_points(query: &TreeQuery) -> bool {
    query.joins_points && !query.timed
}

fn joined(first: Point, later: Point) -> Point {
    Point { total: first.total.saturating_add(later.total), profile_id: ProfileId::default(), ..first }
}

impl Block {
    /// The times and totals of the matching profiles. A series can occur several times, in the order of time. Totals include
    /// only matching samples. Profiles without a matching sample are skipped, unless the query is timed.
    pub async fn points(&self, query: &TreeQuery) -> Result<Vec<SeriesPoints>, Fault> {
        let filter = &Filter::new(&query.select);
        if joins_points(query) && query.reads_samples() {
            return Box::pin(self.series_totals(query, filter)).await;
        }
        let needed = if query.timed { Needed::AllProfiles } else { Needed::ProfilesWithIds };
        self.read_profiles(filter, needed, |matching| self.points_of(matching, filter, query).boxed()).await
    }

    async fn points_of(
        &self,
        matching: Vec<Matching>,
        filter: &Filter<'_>,
        query: &TreeQuery,
    ) -> Result<Vec<SeriesPoints>, Fault> {
        let detail = if query.timed { Detail::Durations } else { Detail::Profiles };
        let picked = self.pick(&matching, filter, detail).await?;
        let mut sums = None;
        if query.reads_samples() {
            let samples = SampleRanges::of(&matching, &picked);
            sums = Some(self.range_sums(Table::Samples, samples, filter, &query.stacks).await?.into_iter());
        }
        let mut found = Vec::new();
        for (of, picked) in matching.iter().zip(picked) {
            let mut profiles = picked.profiles.into_iter();
            let mut annotations = picked.annotations.into_iter();
            for series in picked.series {
                let mut points = Vec::with_capacity(series.profiles);
                let mut notes = Vec::new();
                for profile in profiles.by_ref().take(series.profiles) {
                    let annotations = annotations.next();
                    let total = sums.as_mut().map_or(Some(profile.total), |sums| sums.next().flatten());
                    let Some(total) = total.or(query.timed.then_some(0)) else { continue };
                    points.push(Point { total, ..profile });
                    if let Some(annotations) = annotations {
                        let time_nanos = profile.time_nanos;
                        notes.extend(annotations.into_iter().map(|annotation| Note { time_nanos, annotation }));
                    }
                }
                if joins_points(query) {
                    points = Vec::from_iter(points.into_iter().reduce(joined));
                    notes.clear();
                }
                if !points.is_empty() {
                    found.push(SeriesPoints { labels: query.labels_of(of.rows.labels(series.row)), points, notes });
                }
            }
        }
        Ok(found)
    }

    /// Returns one point for each series, for a filter of samples. Roll-ups can then answer.
    async fn series_totals(&self, query: &TreeQuery, filter: &Filter<'_>) -> Result<Vec<SeriesPoints>, Fault> {
        let mut found = Vec::new();
        for batch in self.candidate_batches(filter, Keeps::Series) {
            let tables = self.tables_for_sums(batch[0], filter, Joining::Profiles);
            let mut matching = futures::join!(self.matching(&batch, filter), self.open_ahead(tables)).0?;
            let by_table = self.series_ranges(&mut matching, filter).await?;
            let mut reads = Vec::new();
            for (table, ranges) in &by_table {
                let of_dataset = |ranges: &[SeriesRange]| SampleRanges {
                    dataset: batch[ranges[0].series.0],
                    rows: ranges.iter().map(|range| range.rows.clone()).collect(),
                };
                let datasets = ranges.chunk_by(|a, b| a.series.0 == b.series.0).map(of_dataset).collect();
                reads.push(self.range_sums(*table, datasets, filter, &query.stacks).boxed());
            }
            let mut totals = BTreeMap::<(usize, usize), i64>::new();
            for (range, sum) in by_table.values().flatten().zip(try_join_all(reads).await?.concat()) {
                let Some(sum) = sum else { continue };
                let total = totals.entry(range.series).or_default();
                *total = total.saturating_add(sum);
            }
            for ((at, row), total) in totals {
                let rows = &matching[at].rows;
                let time_nanos = rows[row].range.cut(query.select.range).from_nanos;
                let points = vec![Point { time_nanos, duration_nanos: 0, total, profile_id: ProfileId::default() }];
                found.push(SeriesPoints { labels: query.labels_of(rows.labels(row)), points, notes: Vec::new() });
            }
        }
        Ok(found)
    }

    /// Returns the sorted rows of each table that have the matching samples.
    async fn series_ranges(
        &self,
        matching: &mut [Matching],
        filter: &Filter<'_>,
    ) -> Result<BTreeMap<Table, Vec<SeriesRange>>, Fault> {
        let totals = self.roll_up(matching, filter, Joining::Profiles).await?;
        let picked = self.pick(matching, filter, Detail::Samples).await?;
        let mut by_table = BTreeMap::<Table, Vec<SeriesRange>>::new();
        for (at, (totals, picked)) in totals.into_iter().zip(picked).enumerate() {
            let mut add =
                |table, row, rows| by_table.entry(table).or_default().push(SeriesRange { series: (at, row), rows });
            for totals in totals {
                totals.series.into_iter().for_each(|row| add(totals.table, row, totals.rows.clone()));
            }
            for piece in &matching[at].pieces {
                overlaps(&picked.samples, piece.samples.clone()).for_each(|rows| add(Table::Samples, piece.row, rows));
            }
        }
        by_table
            .values_mut()
            .for_each(|ranges| ranges.sort_by_key(|range| (range.series.0, range.rows.start, range.rows.end)));
        Ok(by_table)
    }
}
