//! Chooses the roll-up buckets that a query reads instead of samples, and the remaining rows.
//!
//! A bucket has the ranges of the rows in profiles.parquet and samples.parquet that it summarises. Rows without a
//! bucket are read from samples.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Fault, Filter, TimeRange};
use flamestore_tasks::try_blocking;

use crate::layout::{Resolution, Table};
use crate::meta::DatasetRows;
use crate::read::batches::contents;
use crate::read::cache::{CachedItem, Entry};
use crate::read::columns::Checked;
use crate::read::pieces::{Matching, Piece, joined};
use crate::read::series::SeriesRow;
use crate::read::{Block, hidden};
use crate::refusal::corrupt;

/// A bucket with the rows that it summarises and the rows of its totals.
#[derive(Debug)]
pub(crate) struct Bucket {
    pub(crate) time: i64,
    pub(crate) profiles: Range<u64>,
    pub(crate) samples: Range<u64>,
    pub(crate) sums: Range<u64>,
}

/// The buckets of one resolution of a dataset, sorted by row.
#[derive(Debug, Default)]
pub(crate) struct Buckets {
    pub(crate) of_series: Vec<Bucket>,
    /// Buckets for all series of a profile type.
    pub(crate) of_types: Vec<Bucket>,
}

impl Buckets {
    pub(crate) fn bytes(&self) -> usize {
        (self.of_series.len() + self.of_types.len()) * size_of::<Bucket>()
    }
}

/// The sorted rows of totals that a query reads of one dataset, by resolution.
pub(crate) type Totals = Vec<(Resolution, Vec<Range<u64>>)>;

impl Block {
    /// Returns whether a query can use roll-ups. It cannot if it selects profiles, spans or traces, because totals do
    /// not have them.
    pub(crate) fn rolls_up(&self, filter: &Filter<'_>) -> bool {
        !self.raw_only && !filter.looks_at_ids() && !filter.looks_at_samples()
    }

    /// The resolutions that a query can use, from long to short.
    pub(crate) fn resolutions(&self) -> impl Iterator<Item = Resolution> + use<> {
        let by_function = self.by_function;
        Resolution::ALL.into_iter().filter(move |resolution| by_function || *resolution != Resolution::Tree)
    }

    /// Selects the longest buckets that are completely in the range of the query, and removes their profiles from the
    /// pieces, which must be whole series. Series with deleted profiles are read from samples.
    pub(crate) async fn roll_up(&self, datasets: &mut [Matching], filter: &Filter<'_>) -> Result<Vec<Totals>, Fault> {
        let mut taken: Vec<Totals> = vec![Vec::new(); datasets.len()];
        if !self.rolls_up(filter) {
            return Ok(taken);
        }
        let take_hidden = |Matching { rows, pieces, .. }: &mut Matching| {
            pieces.extract_if(.., |piece| !hidden::times(&self.hidden, rows, piece.row).is_empty()).collect()
        };
        let hidden: Vec<Vec<Piece>> = datasets.iter_mut().map(take_hidden).collect();
        for resolution in self.resolutions() {
            let may_help = |of: &Matching| {
                let helps = |piece: &Piece| resolution.nanos().is_some() || filter.takes_all(of.rows[piece.row].range);
                self.rows_of(of.dataset).of(Table::RollUp(resolution)).count > 0 && of.pieces.iter().any(helps)
            };
            let helped: Vec<_> = datasets.iter_mut().zip(&mut taken).filter(|(of, _)| may_help(of)).collect();
            let numbers: Vec<usize> = helped.iter().map(|(of, _)| of.dataset).collect();
            for ((of, taken), buckets) in helped.into_iter().zip(self.buckets_of(&numbers, resolution).await?) {
                let (mut sums, pieces) = (Vec::new(), std::mem::take(&mut of.pieces));
                match resolution.nanos() {
                    None => of.pieces = whole(&buckets, &of.rows, filter, pieces, &mut sums),
                    Some(nanos) => {
                        for piece in pieces {
                            let range = extended_range(filter.select().range, of.rows[piece.row].range);
                            split(&buckets.of_series, nanos, range, piece, &mut sums, &mut of.pieces);
                        }
                    }
                }
                if !sums.is_empty() {
                    sums.sort_unstable_by_key(|rows| rows.start);
                    taken.push((resolution, joined(sums)));
                }
            }
        }
        for (of, hidden) in datasets.iter_mut().zip(hidden) {
            of.pieces.extend(hidden);
            of.pieces.sort_unstable_by_key(|piece| piece.profiles.start);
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
                let entry = |(rows, known)| Ok(Entry::RollUp(Arc::new(decode(&columns, rows, known, resolution)?)));
                rows.into_iter().zip(&known).map(entry).collect()
            })
            .await
        };
        let item = |dataset: usize| CachedItem::RollUp(resolution, dataset as u32);
        let entries = self.cached(datasets, item, |missing| Box::pin(load(missing))).await?;
        contents(entries, |entry| if let Entry::RollUp(buckets) = entry { Some(buckets) } else { None })
    }
}

/// Selects the buckets of profile types and series that are completely in the range. Returns the remaining profiles.
fn whole(
    buckets: &Buckets,
    rows: &[SeriesRow],
    filter: &Filter<'_>,
    pieces: Vec<Piece>,
    sums: &mut Vec<Range<u64>>,
) -> Vec<Piece> {
    let inside = |piece: &Piece| filter.takes_all(rows[piece.row].range);
    let mut left = Vec::new();
    let mut pieces = pieces.as_slice();
    let mut types = buckets.of_types.iter();
    let mut next = types.next();
    while let Some((piece, rest)) = pieces.split_first() {
        while next.is_some_and(|bucket| bucket.profiles.end <= piece.profiles.start) {
            next = types.next();
        }
        if let Some(bucket) = next.filter(|bucket| bucket.profiles.start == piece.profiles.start) {
            let before = |end: u64| rows.partition_point(|row| row.first_profile < end);
            let series = before(bucket.profiles.end) - before(bucket.profiles.start);
            let of_type = pieces.partition_point(|piece| piece.profiles.start < bucket.profiles.end);
            if of_type == series && pieces[..of_type].iter().all(inside) {
                sums.push(bucket.sums.clone());
                pieces = &pieces[of_type..];
                continue;
            }
        }
        pieces = rest;
        let at = buckets.of_series.binary_search_by_key(&piece.profiles.start, |bucket| bucket.profiles.start);
        match at.ok().and_then(|at| buckets.of_series.get(at)).filter(|bucket| bucket.profiles == piece.profiles) {
            Some(bucket) if inside(piece) => sums.push(bucket.sums.clone()),
            _ => left.push(piece.clone()),
        }
    }
    left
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
fn split(
    buckets: &[Bucket],
    nanos: i64,
    range: TimeRange,
    piece: Piece,
    sums: &mut Vec<Range<u64>>,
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
            sums.push(bucket.sums.clone());
        }
        let before = Piece {
            row: rest.row,
            profiles: rest.profiles.start..bucket.profiles.start,
            samples: rest.samples.start..bucket.samples.start,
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
) -> Result<Buckets, Fault> {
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
    let inside = |part: &Range<u64>, all: Range<u64>| all.start <= part.start && part.end <= all.end;
    let mut out = Buckets::default();
    for (i, series) in series.iter().enumerate() {
        let bucket = Bucket {
            time: times[i],
            profiles: range(u64::from(first_profile[i] as u32), u64::from(profiles[i] as u32)),
            samples: range(first_sample[i] as u64, samples[i] as u64),
            sums: range(first_sum[i] as u64, u64::from(sums[i] as u32)),
        };
        if !inside(&bucket.profiles, known.profiles.range())
            || !inside(&bucket.samples, known.samples.range())
            || !inside(&bucket.sums, known.of(Table::RollUpSamples(resolution)).range())
        {
            return Err(corrupt(columns.name(), "a bucket points outside its dataset"));
        }
        let others = if series.is_some() { &mut out.of_series } else { &mut out.of_types };
        if others.last().is_some_and(|last| last.profiles.end > bucket.profiles.start) {
            return Err(corrupt(columns.name(), "buckets overlap"));
        }
        others.push(bucket);
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bucket(time: i64, profiles: Range<u64>) -> Bucket {
        let samples = profiles.start * 10..profiles.end * 10;
        Bucket { time, samples, sums: profiles.clone(), profiles }
    }

    fn cut(range: (i64, i64)) -> (Vec<Range<u64>>, Vec<Range<u64>>) {
        // Buckets have a length of 100, and the one at 200 is missing.
        let buckets = [bucket(0, 0..5), bucket(100, 5..10), bucket(300, 12..20), bucket(300, 20..25)];
        let piece = Piece { row: 0, profiles: 0..20, samples: 0..200 };
        let range = TimeRange { from_nanos: range.0, to_nanos: range.1 };
        let (mut sums, mut left) = (Vec::new(), Vec::new());
        split(&buckets, 100, range, piece, &mut sums, &mut left);
        assert!(left.iter().all(|p| p.samples == (p.profiles.start * 10..p.profiles.end * 10)));
        (sums, left.into_iter().map(|p| p.profiles).collect())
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
