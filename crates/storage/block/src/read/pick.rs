//! Finds the matching profiles of a query and the rows of their samples.

use std::collections::VecDeque;
use std::ops::Range;

use flamestore_model::{Annotation, Fault, Filter, Point, ProfileId, TimeRange};
use flamestore_tasks::try_blocking;
use futures::FutureExt;

use crate::layout::Table;
use crate::read::batches::{ROWS_PER_PROFILE, batches, read_all};
use crate::read::ids::decode_ids;
use crate::read::object::united;
use crate::read::pieces::{Matching, Piece, joined};
use crate::read::series::SeriesRow;
use crate::read::{Block, annotations, hidden};
use crate::refusal::corrupt;

/// How much a caller needs to know about the matching profiles.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Only the rows of their samples.
    Samples,
    /// Each profile, without its duration.
    Profiles,
    /// Each profile, with its duration.
    Durations,
}

/// The matching series and profiles of a dataset.
#[derive(Debug, Default)]
pub(crate) struct Picked {
    pub(crate) series: Vec<PickedSeries>,
    /// The profiles in the order of their series. Empty if the caller needs only sample ranges. Durations are 0
    /// unless the [`Detail`] has them.
    pub(crate) profiles: Vec<Point>,
    /// Those of each profile. Empty if the file has none.
    pub(crate) annotations: Vec<Vec<Annotation>>,
    /// The rows of the samples: one range for each profile, or larger ranges if the caller does not need profiles.
    pub(crate) samples: Vec<Range<u64>>,
}

#[derive(Debug)]
pub(crate) struct PickedSeries {
    /// Index in the series rows of the dataset.
    pub(crate) row: usize,
    /// Number of matching profiles, regardless of their samples.
    pub(crate) profiles: usize,
}

/// A piece of one query.
struct WantedPiece {
    piece: Piece,
    /// The time ranges of its deleted profiles if each profile must be checked. `None` if all profiles match.
    deleted: Option<Vec<TimeRange>>,
}

/// The series that one query selects in the datasets of a batch.
#[derive(Clone, Copy)]
pub(crate) struct Selected<'a> {
    pub(crate) datasets: &'a [Matching],
    pub(crate) filter: &'a Filter<'a>,
}

impl Block {
    /// Finds the series that may match in each dataset of a batch. The pieces have all their profiles.
    pub(crate) async fn matching(&self, batch: &[usize], filter: &Filter<'_>) -> Result<Vec<Matching>, Fault> {
        let inside = |r: &Range<u64>, all: Range<u64>| all.start <= r.start && r.end <= all.end;
        let mut found = Vec::with_capacity(batch.len());
        for (&dataset, rows) in batch.iter().zip(self.series_of(batch).await?) {
            let known = self.rows_of(dataset);
            let admitted = rows
                .iter()
                .enumerate()
                .filter(|(i, row)| filter.admits(row.range, &row.profile_type, &rows.labels(*i)));
            let pieces: Vec<Piece> = admitted
                .map(|(i, row)| Piece { row: i, profiles: profile_rows(row), samples: sample_rows(row) })
                .collect();
            let outside = |piece: &Piece| {
                !inside(&piece.profiles, known.profiles.range()) || !inside(&piece.samples, known.samples.range())
            };
            if pieces.iter().any(outside) {
                return Err(corrupt(&self.meta.key(Table::Series.file()), "a series points outside its dataset"));
            }
            found.push(Matching { dataset, rows, pieces });
        }
        Ok(found)
    }

    /// Finds the matching profiles in the pieces of each dataset.
    pub(crate) async fn pick(
        &self,
        datasets: &[Matching],
        filter: &Filter<'_>,
        detail: Detail,
    ) -> Result<Vec<Picked>, Fault> {
        Ok(self.pick_each(&[Selected { datasets, filter }], detail).await?.pop().unwrap_or_default())
    }

    /// Like [`Block::pick`] for several queries with the same datasets. Their times are decoded once. Several queries can
    /// ask neither for profiles nor for ids.
    pub(crate) async fn pick_each(&self, queries: &[Selected<'_>], detail: Detail) -> Result<Vec<Vec<Picked>>, Fault> {
        let wanted = |query: &Selected<'_>, of: &Matching| -> Vec<WantedPiece> {
            let decide = |piece: &Piece| {
                let deleted = hidden::times(&self.hidden, &of.rows, piece.row);
                // Profiles are read only if the series may match partly.
                let must_read = detail != Detail::Samples
                    || !deleted.is_empty()
                    || !query.filter.takes_all(of.rows[piece.row].range);
                WantedPiece { piece: piece.clone(), deleted: must_read.then_some(deleted) }
            };
            of.pieces.iter().map(decide).collect()
        };
        let count = queries.first().map_or(0, |query| query.datasets.len());
        let by_dataset = (0..count).map(|at| queries.iter().map(|query| wanted(query, &query.datasets[at])).collect());
        let most_rows = |each: &Vec<Vec<WantedPiece>>| {
            let rows =
                |pieces: &Vec<WantedPiece>| to_read(pieces).map(|it| it.profiles.end - it.profiles.start).sum::<u64>();
            each.iter().map(rows).max().unwrap_or(0).saturating_mul(ROWS_PER_PROFILE)
        };
        let reads =
            batches(by_dataset, most_rows).into_iter().map(|batch| self.pick_batch(batch, queries, detail).boxed());
        let mut by_query: Vec<Vec<Picked>> = queries.iter().map(|_| Vec::with_capacity(count)).collect();
        for (at, picked) in read_all(reads.collect()).await?.into_iter().enumerate() {
            by_query[at % queries.len()].push(picked);
        }
        Ok(by_query)
    }

    /// `batch` has the pieces of each query in each dataset. The result has the same order.
    async fn pick_batch(
        &self,
        batch: Vec<Vec<Vec<WantedPiece>>>,
        queries: &[Selected<'_>],
        detail: Detail,
    ) -> Result<Vec<Picked>, Fault> {
        let mut reads = Vec::new();
        for (pieces, query) in batch.iter().flat_map(|each| each.iter().zip(queries)) {
            reads.extend(to_read(pieces).map(|piece| (piece.clone(), query.filter.select().range)));
        }
        let has_ids = detail != Detail::Samples || queries.iter().any(|query| query.filter.looks_at_ids());
        let mut columns = match reads.is_empty() {
            true => FilterColumns::default(),
            false => self.read_columns(reads, has_ids, detail).await?,
        };
        let each = batch.into_iter().flat_map(|each| each.into_iter().zip(queries));
        each.map(|(pieces, query)| columns.pick(pieces, query.filter, detail != Detail::Samples)).collect()
    }

    /// Reads the times of the pieces, and the other columns only of the profiles in the time range of each.
    async fn read_columns(
        &self,
        pieces: Vec<(Piece, TimeRange)>,
        has_ids: bool,
        detail: Detail,
    ) -> Result<FilterColumns, Fault> {
        let points = detail != Detail::Samples;
        let durations = detail == Detail::Durations;
        let mut paths = vec!["time", "sample_count"];
        paths.extend(has_ids.then_some("profile_id"));
        paths.extend(points.then_some("total_value"));
        paths.extend(durations.then_some("duration_nanos"));
        paths.extend(points.then_some(annotations::PATHS).into_iter().flatten());
        let all = united(pieces.iter().map(|(piece, _)| piece.profiles.clone()).collect());
        let columns = self.columns(Table::Profiles, &paths, &all).await?;
        try_blocking(move || {
            let columns = columns.check()?;
            let times = columns.i64s("time", &all)?;
            let samples = columns.u32s("sample_count", &all)?;
            let (runs, rows): (VecDeque<Run>, Vec<_>) = in_range(&pieces, &all, &times, &samples).unzip();
            let rows = joined(rows.into_iter().filter(|rows| !rows.is_empty()));
            Ok(FilterColumns {
                times,
                samples,
                runs,
                ids: if has_ids { decode_ids(&columns, &rows)? } else { Vec::new() },
                totals: if points { columns.i64s("total_value", &rows)? } else { Vec::new() },
                durations: if durations { columns.i64s("duration_nanos", &rows)? } else { Vec::new() },
                annotations: if points { annotations::of(&columns, &rows)? } else { Vec::new() },
                next: 0,
            })
        })
        .await
    }
}

/// The profiles of a piece that are in the time range of its query.
struct Run {
    /// Indexes in [`FilterColumns::times`] and [`FilterColumns::samples`].
    at: Range<usize>,
    first_sample: u64,
}

/// Returns the run of each piece, with its rows in the file. `times` and `samples` have the rows `all`.
fn in_range<'a>(
    pieces: &'a [(Piece, TimeRange)],
    all: &'a [Range<u64>],
    times: &'a [i64],
    samples: &'a [i32],
) -> impl Iterator<Item = (Run, Range<u64>)> + 'a {
    let lengths = all.iter().map(|rows| rows.end - rows.start);
    let offsets: Vec<u64> = lengths.scan(0, |sum, rows| Some(std::mem::replace(sum, *sum + rows))).collect();
    pieces.iter().map(move |(Piece { profiles, samples: sample_rows, .. }, range)| {
        let within = all.partition_point(|rows| rows.start <= profiles.start) - 1;
        let start = (offsets[within] + profiles.start - all[within].start) as usize;
        // The profiles of a series are sorted by time.
        let times = &times[start..][..(profiles.end - profiles.start) as usize];
        let first = times.partition_point(|time| *time < range.from_nanos);
        let end = first + times[first..].partition_point(|time| *time <= range.to_nanos);
        let skipped: u64 = samples[start..start + first].iter().map(|count| u64::from(*count as u32)).sum();
        let run = Run { at: start + first..start + end, first_sample: sample_rows.start.saturating_add(skipped) };
        (run, profiles.start + first as u64..profiles.start + end as u64)
    })
}

/// Columns of the profiles of several pieces.
#[derive(Default)]
struct FilterColumns {
    times: Vec<i64>,
    samples: Vec<i32>,
    /// The runs that are not picked yet. The columns below have only the profiles of all runs.
    runs: VecDeque<Run>,
    ids: Vec<ProfileId>,
    totals: Vec<i64>,
    durations: Vec<i64>,
    /// Empty if the file has none.
    annotations: Vec<Vec<Annotation>>,
    /// The index of the next run in these columns.
    next: usize,
}

impl FilterColumns {
    /// The matching profiles of the next dataset.
    fn pick(&mut self, pieces: Vec<WantedPiece>, filter: &Filter<'_>, profiles: bool) -> Result<Picked, Fault> {
        let mut picked = Picked::default();
        if profiles {
            let most = self.runs.iter().take(pieces.len()).map(|run| run.at.len()).sum();
            picked.profiles.reserve_exact(most);
            picked.samples.reserve_exact(most);
        }
        for WantedPiece { piece, deleted } in pieces {
            if let Some(deleted) = deleted {
                let n = self.take(&piece, filter, &deleted, profiles, &mut picked)?;
                if n > 0 {
                    picked.series.push(PickedSeries { row: piece.row, profiles: n });
                }
            } else {
                let n = piece.profiles.end - piece.profiles.start;
                picked.samples.push(piece.samples);
                picked.series.push(PickedSeries { row: piece.row, profiles: n as usize });
            }
        }
        Ok(picked)
    }

    /// Adds the matching profiles of the next run to `picked`, and returns their number.
    fn take(
        &mut self,
        piece: &Piece,
        filter: &Filter<'_>,
        deleted: &[TimeRange],
        profiles: bool,
        picked: &mut Picked,
    ) -> Result<usize, Fault> {
        let Some(Run { at, first_sample }) = self.runs.pop_front() else { return Ok(0) };
        let mut sample = first_sample;
        let mut taken = 0;
        let first = self.next;
        self.next += at.len();
        for (at, i) in at.zip(first..) {
            let time_nanos = self.times[at];
            let end = sample.saturating_add(u64::from(self.samples[at] as u32));
            if end > piece.samples.end {
                return Err(Fault::corrupt("a block's profiles have more samples than their series"));
            }
            if filter.takes(time_nanos, self.ids.get(i)) && !hidden::is_in(deleted, time_nanos) {
                taken += 1;
                match picked.samples.last_mut().filter(|last| !profiles && last.end == sample) {
                    Some(last) => last.end = end,
                    None => picked.samples.push(sample..end),
                }
                if profiles {
                    picked.profiles.push(Point {
                        time_nanos,
                        duration_nanos: self.durations.get(i).copied().unwrap_or(0),
                        total: self.totals[i],
                        profile_id: self.ids.get(i).copied().unwrap_or(ProfileId([0; 16])),
                    });
                    picked.annotations.extend(self.annotations.get_mut(i).map(std::mem::take));
                }
            }
            sample = end;
        }
        Ok(taken)
    }
}

fn to_read(pieces: &[WantedPiece]) -> impl Iterator<Item = &Piece> {
    pieces.iter().filter(|wanted| wanted.deleted.is_some()).map(|wanted| &wanted.piece)
}

fn profile_rows(row: &SeriesRow) -> Range<u64> {
    row.first_profile..row.first_profile.saturating_add(row.profiles)
}

fn sample_rows(row: &SeriesRow) -> Range<u64> {
    row.first_sample..row.first_sample.saturating_add(row.samples)
}
