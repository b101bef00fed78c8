//! Chooses the roll-up buckets that a query reads instead of samples, and the remaining rows.
//!
//! A bucket has the ranges of the rows in profiles.parquet and samples.parquet that it summarises. Rows without a
//! bucket are read from samples.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Fault, Filter, TimeRange};
use flamestore_tasks::try_blocking;

use crate::layout::{Resolution, Table};
use crate::meta::DatasetRows;
use crate::read::batches::contents;
use crate::read::cache::{CachedItem, Entry};
use crate::read::columns::Checked;
use crate::read::object::united;
use crate::read::pieces::{Matching, Piece};
use crate::read::{Block, hidden};
use crate::refusal::corrupt;

/// A bucket with the rows that it summarises and the rows of its totals.
#[derive(Debug, Clone)]
pub(crate) struct Bucket {
    /// Its position among the buckets of its dataset.
    pub(crate) number: usize,
    /// The index of its series in the dataset. `None` for all series of a profile type.
    pub(crate) series: Option<usize>,
    pub(crate) time: i64,
    /// Of a whole series that is sorted by hour, only the starts and the lengths hold.
    pub(crate) profiles: Range<u64>,
    pub(crate) samples: Range<u64>,
    pub(crate) sums: Range<u64>,
}

/// The buckets of one resolution of a dataset.
#[derive(Debug, Default)]
pub(crate) struct Buckets {
    /// Sorted by series.
    whole_series: Vec<Bucket>,
    /// These and the following ones are sorted by row.
    times_of_series: Vec<Bucket>,
    of_types: Vec<Bucket>,
}

impl Buckets {
    pub(crate) fn new(all: Vec<Bucket>, resolution: Resolution, object: &str) -> Result<Self, Fault> {
        let mut buckets = Buckets::default();
        for bucket in all {
            match (bucket.series, resolution.nanos()) {
                (None, _) => buckets.of_types.push(bucket),
                (Some(_), None) => buckets.whole_series.push(bucket),
                (Some(_), Some(_)) => buckets.times_of_series.push(bucket),
            }
        }
        buckets.times_of_series.sort_by_key(|bucket| bucket.profiles.start);
        let are_apart = |buckets: &[Bucket]| buckets.is_sorted_by(|a, b| a.profiles.end <= b.profiles.start);
        if !are_apart(&buckets.of_types)
            || !are_apart(&buckets.times_of_series)
            || !buckets.whole_series.is_sorted_by(|a, b| a.series < b.series)
        {
            return Err(corrupt(object, "buckets overlap"));
        }
        Ok(buckets)
    }

    pub(crate) fn bytes(&self) -> usize {
        (self.whole_series.capacity() + self.times_of_series.capacity() + self.of_types.capacity())
            * size_of::<Bucket>()
    }

    /// The buckets that have a profile of a series.
    pub(crate) fn of_profile(&self, series: usize, row: u64) -> impl Iterator<Item = &Bucket> {
        let by_row = [&self.times_of_series, &self.of_types].into_iter().filter_map(move |buckets| {
            buckets.get(buckets.partition_point(|it| it.profiles.end <= row)).filter(|it| it.profiles.start <= row)
        });
        by_row.chain(self.of_series(series))
    }

    fn of_series(&self, series: usize) -> Option<&Bucket> {
        let at = self.whole_series.binary_search_by_key(&Some(series), |bucket| bucket.series);
        self.whole_series.get(at.ok()?)
    }
}

/// The totals of a bucket that a query reads.
#[derive(Debug)]
pub(crate) struct Totals {
    pub(crate) table: Table,
    pub(crate) series: Option<usize>,
    pub(crate) rows: Range<u64>,
}

/// Returns the sorted rows of each table.
pub(crate) fn by_table(totals: &[Totals]) -> BTreeMap<Table, Vec<Range<u64>>> {
    let mut rows = BTreeMap::<Table, Vec<Range<u64>>>::new();
    totals.iter().for_each(|totals| rows.entry(totals.table).or_default().push(totals.rows.clone()));
    rows.into_iter().map(|(table, rows)| (table, united(rows))).collect()
}

/// The rows that a query may add up, because its answer does not distinguish them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Joining {
    /// The profiles of a series.
    Profiles,
    /// Also the series.
    Series,
    /// Also the stacks with the same functions.
    Lines,
}

/// A resolution, and the rows that its buckets add up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RollUp(pub(crate) Resolution, Joining);

/// In the order in which they are tried. Hours of all series come before whole series, because an hour is of no use once a
/// short series is taken out of it.
const ROLL_UPS: [RollUp; 6] = [
    RollUp(Resolution::Tree, Joining::Lines),
    RollUp(Resolution::Block, Joining::Series),
    RollUp(Resolution::Hour, Joining::Lines),
    RollUp(Resolution::Block, Joining::Profiles),
    RollUp(Resolution::Hour, Joining::Profiles),
    RollUp(Resolution::FiveMinutes, Joining::Profiles),
];

impl RollUp {
    /// Tells without its buckets whether it is worth a read for a piece.
    fn may_help(self, of: &Matching, piece: &Piece, filter: &Filter<'_>) -> bool {
        match (self.0.nanos(), self.1) {
            (None, _) => filter.takes_all(of.rows[piece.row].range),
            (Some(_), Joining::Profiles) if !piece.is_hour => true,
            (Some(_), _) => piece.is_hour && filter.takes_all(piece.range),
        }
    }

    /// Removes the profiles of the useful buckets from the pieces, and returns these buckets.
    fn take<'b>(self, buckets: &'b Buckets, of: &mut Matching, filter: &Filter<'_>) -> Vec<&'b Bucket> {
        match (self.0.nanos(), self.1) {
            (_, Joining::Series | Joining::Lines) => take_types(&buckets.of_types, &mut of.pieces, filter),
            (None, Joining::Profiles) => take_series(buckets, of, filter),
            (Some(nanos), Joining::Profiles) => {
                let mut taken = Vec::new();
                for piece in std::mem::take(&mut of.pieces) {
                    let range = extended_range(filter.select().range, piece.range);
                    split(&buckets.times_of_series, nanos, range, piece, &mut taken, &mut of.pieces);
                }
                taken
            }
        }
    }
}

impl Block {
    /// The roll-ups of a dataset that a query can use. It can use none if it selects profiles, spans or traces, because totals
    /// do not have them.
    pub(crate) fn roll_ups(
        &self,
        dataset: usize,
        filter: &Filter<'_>,
        joining: Joining,
    ) -> impl Iterator<Item = RollUp> + use<> {
        let rolls_up = !self.raw_only && !filter.looks_at_ids() && !filter.looks_at_samples();
        let rows = self.rows_of(dataset);
        ROLL_UPS.into_iter().filter(move |it| rolls_up && it.1 <= joining && rows.of(Table::RollUp(it.0)).count > 0)
    }

    /// Returns whether a query can use a roll-up by function.
    pub(crate) fn joins_lines(&self, dataset: usize, filter: &Filter<'_>) -> bool {
        self.roll_ups(dataset, filter, Joining::Lines).any(|RollUp(_, joining)| joining == Joining::Lines)
    }

    /// Selects the longest buckets that are completely in the range of the query, and removes their profiles from the
    /// pieces. Series with deleted profiles are read from samples.
    pub(crate) async fn roll_up(
        &self,
        datasets: &mut [Matching],
        filter: &Filter<'_>,
        joining: Joining,
    ) -> Result<Vec<Vec<Totals>>, Fault> {
        let mut taken: Vec<Vec<Totals>> = datasets.iter().map(|_| Vec::new()).collect();
        let take_hidden = |Matching { rows, pieces, .. }: &mut Matching| {
            pieces.extract_if(.., |piece| !hidden::times(&self.hidden, rows, piece.row).is_empty()).collect()
        };
        let hidden: Vec<Vec<Piece>> = datasets.iter_mut().map(take_hidden).collect();
        for roll_up in ROLL_UPS {
            let may_help = |of: &Matching| {
                self.roll_ups(of.dataset, filter, joining).any(|usable| usable == roll_up)
                    && of.pieces.iter().any(|piece| roll_up.may_help(of, piece, filter))
            };
            let helped: Vec<_> = datasets.iter_mut().zip(&mut taken).filter(|(of, _)| may_help(of)).collect();
            let numbers: Vec<usize> = helped.iter().map(|(of, _)| of.dataset).collect();
            let table = Table::RollUpSamples(roll_up.0);
            for ((of, taken), buckets) in helped.into_iter().zip(self.buckets_of(&numbers, roll_up.0).await?) {
                for bucket in roll_up.take(&buckets, of, filter) {
                    taken.push(Totals { table, series: bucket.series, rows: bucket.sums.clone() });
                }
            }
        }
        for (of, hidden) in datasets.iter_mut().zip(hidden) {
            of.pieces.extend(hidden);
            of.pieces.sort_by_key(|piece| piece.profiles.start);
        }
        Ok(taken)
    }

    async fn buckets_of(&self, datasets: &[usize], resolution: Resolution) -> Result<Vec<Arc<Buckets>>, Fault> {
        let table = Table::RollUp(resolution);
        let load = async |missing: Vec<usize>| {
            let known: Vec<DatasetRows> = missing.iter().map(|dataset| self.rows_of(*dataset)).collect();
            let rows: Vec<_> = known.iter().map(|rows| rows.of(table).range()).collect();
            let columns = self.columns(table, &PATHS, &rows).await?;
            try_blocking(move || {
                let columns = columns.check()?;
                let entry = |(rows, known)| {
                    let buckets = Buckets::new(decode(&columns, rows, known, resolution)?, resolution, columns.name())?;
                    Ok(Entry::RollUp(Arc::new(buckets)))
                };
                rows.into_iter().zip(&known).map(entry).collect()
            })
            .await
        };
        let item = |dataset: usize| CachedItem::RollUp(resolution, dataset as u32);
        let entries = self.cached(datasets, item, |missing| Box::pin(load(missing))).await?;
        contents(entries, |entry| if let Entry::RollUp(buckets) = entry { Some(buckets) } else { None })
    }
}

/// Takes the buckets all of whose profiles are in pieces within the range.
fn take_types<'b>(buckets: &'b [Bucket], pieces: &mut Vec<Piece>, filter: &Filter<'_>) -> Vec<&'b Bucket> {
    let mut taken = Vec::new();
    let mut left = Vec::new();
    let mut later = &pieces[..];
    for bucket in buckets {
        let profiles = &bucket.profiles;
        let (before, rest) = later.split_at(later.partition_point(|piece| piece.profiles.start < profiles.start));
        let own;
        (own, later) = rest.split_at(rest.partition_point(|piece| piece.profiles.end <= profiles.end));
        left.extend_from_slice(before);
        let is_covered = own.iter().all(|piece| filter.takes_all(piece.range))
            && own.iter().map(Piece::profile_count).sum::<u64>() == profiles.end - profiles.start;
        if is_covered {
            taken.push(bucket);
        } else {
            left.extend_from_slice(own);
        }
    }
    left.extend_from_slice(later);
    *pieces = left;
    taken
}

/// Takes the series within the range of which no piece is taken yet.
fn take_series<'b>(buckets: &'b Buckets, of: &mut Matching, filter: &Filter<'_>) -> Vec<&'b Bucket> {
    let mut left_profiles = vec![0; of.rows.len()];
    of.pieces.iter().for_each(|piece| left_profiles[piece.row] += piece.profile_count());
    let bucket_of = |(row, left): (usize, u64)| {
        let is_whole = left == of.rows[row].profiles && filter.takes_all(of.rows[row].range);
        is_whole.then(|| buckets.of_series(row))?.filter(|bucket| bucket.profiles.end - bucket.profiles.start == left)
    };
    let taken: Vec<Option<&Bucket>> = left_profiles.into_iter().enumerate().map(bucket_of).collect();
    of.pieces.retain(|piece| taken[piece.row].is_none());
    taken.into_iter().flatten().collect()
}

/// The time range of a query for one series. If it includes the first or last profile, it is extended without limit in
/// that direction, so that the outer buckets are covered completely.
fn extended_range(wanted: TimeRange, series: TimeRange) -> TimeRange {
    TimeRange {
        from_nanos: if wanted.from_nanos <= series.from_nanos { i64::MIN } else { wanted.from_nanos },
        to_nanos: if wanted.to_nanos >= series.to_nanos { i64::MAX } else { wanted.to_nanos },
    }
}

/// Selects the buckets of a piece that are completely in the range and skips those outside of it. The rest is added to
/// `left`.
fn split<'b>(
    buckets: &'b [Bucket],
    nanos: i64,
    range: TimeRange,
    piece: Piece,
    taken: &mut Vec<&'b Bucket>,
    left: &mut Vec<Piece>,
) {
    let mut rest = piece;
    let from = buckets.partition_point(|bucket| bucket.profiles.start < rest.profiles.start);
    for bucket in &buckets[from..] {
        let fits = bucket.profiles.end <= rest.profiles.end
            && rest.samples.start <= bucket.samples.start
            && bucket.samples.end <= rest.samples.end;
        if !fits {
            break;
        }
        let time = TimeRange { from_nanos: bucket.time, to_nanos: bucket.time.saturating_add(nanos - 1) };
        let inside = range.covers(time);
        if !inside && range.overlaps(time) {
            continue;
        }
        if inside {
            taken.push(bucket);
        }
        let before = Piece {
            profiles: rest.profiles.start..bucket.profiles.start,
            samples: rest.samples.start..bucket.samples.start,
            ..rest
        };
        left.extend(Some(before).filter(|piece| !piece.profiles.is_empty()));
        rest.profiles.start = bucket.profiles.end;
        rest.samples.start = bucket.samples.end;
    }
    left.extend(Some(rest).filter(|piece| !piece.profiles.is_empty()));
}

const PATHS: [&str; 8] = [
    "series_id",
    "time",
    "profile_count",
    "first_profile",
    "sample_count",
    "first_sample",
    "rollup_sample_count",
    "first_rollup_sample",
];

/// All columns of a bucket except service and profile type.
pub(crate) const PATHS_AND_TOTAL: [&str; 10] = {
    let [a, b, c, d, e, f, g, h] = PATHS;
    [a, b, c, d, e, f, g, h, "rollup_row", "total_value"]
};

pub(crate) fn decode(
    columns: &Checked,
    rows: Range<u64>,
    known: &DatasetRows,
    resolution: Resolution,
) -> Result<Vec<Bucket>, Fault> {
    let rows = std::slice::from_ref(&rows);
    let series = columns.optional_u32s("series_id", rows)?;
    let times = columns.i64s("time", rows)?;
    let profiles = columns.u32s("profile_count", rows)?;
    let first_profile = columns.u32s("first_profile", rows)?;
    let samples = columns.i64s("sample_count", rows)?;
    let first_sample = columns.i64s("first_sample", rows)?;
    let sums = columns.u32s("rollup_sample_count", rows)?;
    let first_sum = columns.i64s("first_rollup_sample", rows)?;
    let range = |first: u64, count: u64| first..first.saturating_add(count);
    let mut out = Vec::with_capacity(series.len());
    for (i, series) in series.iter().enumerate() {
        let series = series.map(|id| u64::from(id as u32));
        let bucket = Bucket {
            number: i,
            series: series.map(|id| id.wrapping_sub(known.series.first) as usize),
            time: times[i],
            profiles: range(u64::from(first_profile[i] as u32), u64::from(profiles[i] as u32)),
            samples: range(first_sample[i] as u64, samples[i] as u64),
            sums: range(first_sum[i] as u64, u64::from(sums[i] as u32)),
        };
        if series.is_some_and(|id| !known.series.range().contains(&id))
            || !known.profiles.covers(&bucket.profiles)
            || !known.samples.covers(&bucket.samples)
            || !known.of(Table::RollUpSamples(resolution)).covers(&bucket.sums)
        {
            return Err(corrupt(columns.name(), "a bucket points outside its dataset"));
        }
        if bucket.profiles.is_empty() {
            return Err(corrupt(columns.name(), "a bucket has no profiles"));
        }
        out.push(bucket);
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bucket(time: i64, profiles: Range<u64>) -> Bucket {
        let samples = profiles.start * 10..profiles.end * 10;
        Bucket { number: 0, series: Some(0), time, samples, sums: profiles.clone(), profiles }
    }

    fn cut(range: (i64, i64)) -> (Vec<Range<u64>>, Vec<Range<u64>>) {
        // Buckets have a length of 100, and the one at 200 is missing.
        let buckets = [bucket(0, 0..5), bucket(100, 5..10), bucket(300, 12..20), bucket(300, 20..25)];
        let piece = Piece { row: 0, profiles: 0..20, samples: 0..200, range: TimeRange::ALL, is_hour: false };
        let range = TimeRange { from_nanos: range.0, to_nanos: range.1 };
        let mut taken = Vec::new();
        let mut left = Vec::new();
        split(&buckets, 100, range, piece, &mut taken, &mut left);
        assert!(left.iter().all(|p| p.samples == (p.profiles.start * 10..p.profiles.end * 10)));
        (taken.into_iter().map(|bucket| bucket.sums.clone()).collect(), left.into_iter().map(|p| p.profiles).collect())
    }

    #[test]
    #[expect(clippy::single_range_in_vec_init)]
    fn only_completely_covered_buckets_are_selected() {
        assert_eq!(cut((i64::MIN, i64::MAX)), (vec![0..5, 5..10, 12..20], vec![10..12]));
        assert_eq!(cut((0, 199)), (vec![0..5, 5..10], vec![10..12]));
        assert_eq!(cut((0, 198)), (vec![0..5], vec![5..12]));
        assert_eq!(cut((1, 199)), (vec![5..10], vec![0..5, 10..12]));
        assert_eq!(cut((100, i64::MAX)), (vec![5..10, 12..20], vec![10..12]));
        assert_eq!(cut((150, 350)), (vec![], vec![5..20]));
    }

    #[test]
    fn ranges_are_extended_beyond_the_first_and_last_profile() {
        let series = TimeRange { from_nanos: 10, to_nanos: 20 };
        let extended_range = |from_nanos, to_nanos| {
            let range = extended_range(TimeRange { from_nanos, to_nanos }, series);
            (range.from_nanos, range.to_nanos)
        };
        assert_eq!(extended_range(10, 20), (i64::MIN, i64::MAX));
        assert_eq!(extended_range(11, 19), (11, 19));
        assert_eq!(extended_range(5, 19), (i64::MIN, 19));
    }
}
