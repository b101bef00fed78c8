//! Finds the matching profiles of a query and the rows of their samples.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Annotation, Fault, Filter, Point, ProfileId, TimeRange};
use flamestore_tasks::try_blocking;
use futures::FutureExt;
use parquet::data_type::{Int32Type, Int64Type};

use crate::layout::Table;
use crate::read::batches::{ROWS_PER_PROFILE, batches, read_all};
use crate::read::columns::Checked;
use crate::read::ids::decode_ids;
use crate::read::object::united;
use crate::read::pieces::{Matching, Piece, joined};
use crate::read::series::SeriesRows;
use crate::read::source::rows::Column;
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
    /// One for each piece with a matching profile.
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
    /// Finds the series that may match in each dataset of a batch, and their pieces that overlap the range.
    pub(crate) async fn matching(&self, batch: &[usize], filter: &Filter<'_>) -> Result<Vec<Matching>, Fault> {
        self.matching_among(batch, &self.series_of(batch).await?, filter)
    }

    /// Like [`Block::matching`], with the series of each dataset.
    pub(crate) fn matching_among(
        &self,
        batch: &[usize],
        series: &[Arc<SeriesRows>],
        filter: &Filter<'_>,
    ) -> Result<Vec<Matching>, Fault> {
        let mut found = Vec::with_capacity(batch.len());
        for (&dataset, rows) in batch.iter().zip(series) {
            let count = if self.is_candidate(dataset, filter) { rows.len() } else { 0 };
            let is_admitted = |i: &usize| filter.admits(rows[*i].range, &rows[*i].profile_type, &rows.labels(*i));
            let pieces = (0..count).filter(is_admitted).flat_map(|i| rows.pieces(i));
            let mut pieces = Vec::from_iter(pieces.filter(|piece| piece.range.overlaps(filter.select().range)));
            pieces.sort_by_key(|piece| piece.profiles.start);
            let known = self.rows_of(dataset);
            if !pieces.iter().all(|piece| piece.is_inside(&known)) {
                return Err(corrupt(&self.meta.key(Table::Series.file()), "a series points outside its dataset"));
            }
            found.push(Matching { dataset, rows: rows.clone(), pieces });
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
                let must_read =
                    detail != Detail::Samples || !deleted.is_empty() || !query.filter.takes_all(piece.range);
                WantedPiece { piece: piece.clone(), deleted: must_read.then_some(deleted) }
            };
            of.pieces.iter().map(decide).collect()
        };
        let count = queries.first().map_or(0, |query| query.datasets.len());
        let by_dataset = (0..count).map(|at| queries.iter().map(|query| wanted(query, &query.datasets[at])).collect());
        let most_rows = |each: &Vec<Vec<WantedPiece>>| {
            let rows = |pieces: &Vec<WantedPiece>| to_read(pieces).map(Piece::profile_count).sum::<u64>();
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
        let has_ids = detail != Detail::Samples || queries.iter().any(|query| query.filter.looks_at_ids());
        let mut reads = Vec::new();
        for (pieces, query) in batch.iter().flat_map(|each| each.iter().zip(queries)) {
            for WantedPiece { piece, deleted } in pieces {
                let Some(deleted) = deleted else { continue };
                let range = query.filter.select().range;
                reads.push(PieceRead { piece: piece.clone(), range, needs_each: has_ids || !deleted.is_empty() });
            }
        }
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
        pieces: Vec<PieceRead>,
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
        let all = united(pieces.iter().map(|read| read.piece.profiles.clone()).collect());
        let columns = self.columns(Table::Profiles, &paths, &all).await?;
        try_blocking(move || {
            let columns = Arc::new(columns.check()?);
            let runs = find_runs(&columns, &pieces)?;
            let rows = joined(runs.iter().map(|run| run.rows.clone()).filter(|rows| !rows.is_empty()));
            Ok(FilterColumns {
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

/// A piece whose times are read, and the time range of its query.
struct PieceRead {
    piece: Piece,
    range: TimeRange,
    /// If false, all profiles in the range match, and only their samples are needed.
    needs_each: bool,
}

/// The profiles of a piece that are in the time range of its query.
#[derive(Clone, Default)]
struct Run {
    rows: Range<u64>,
    samples: Range<u64>,
    /// The time and the number of samples of each profile, if [`PieceRead::needs_each`].
    each: Option<Vec<(i64, i32)>>,
}

/// Returns the run of each piece. Pieces that overlap are decoded together, which are at most those of one series.
fn find_runs(columns: &Arc<Checked>, pieces: &[PieceRead]) -> Result<VecDeque<Run>, Fault> {
    let mut sorted: Vec<(usize, &PieceRead)> = pieces.iter().enumerate().collect();
    sorted.sort_by_key(|(_, read)| read.piece.profiles.start);
    let mut time_column = Column::<Int64Type>::from(columns, "time", 0);
    let mut count_column = Column::<Int32Type>::from(columns, "sample_count", 0);
    let mut times = Vec::new();
    let mut counts = Vec::new();
    let mut decoded = 0..0;
    let mut runs = vec![Run::default(); pieces.len()];
    for (position, (at, read)) in sorted.iter().enumerate() {
        let rows = &read.piece.profiles;
        if rows.end > decoded.end {
            decoded = rows.clone();
            for (_, later) in &sorted[position..] {
                if later.piece.profiles.start >= decoded.end {
                    break;
                }
                decoded.end = decoded.end.max(later.piece.profiles.end);
            }
            time_column.values_of(decoded.clone(), &mut times)?;
            count_column.values_of(decoded.clone(), &mut counts)?;
        }
        let own = (rows.start - decoded.start) as usize..(rows.end - decoded.start) as usize;
        runs[*at] = read.run(&times[own.clone()], &counts[own]);
    }
    Ok(runs.into())
}

impl PieceRead {
    /// Takes the columns of the piece, which are sorted by time.
    fn run(&self, times: &[i64], counts: &[i32]) -> Run {
        let first = times.partition_point(|time| *time < self.range.from_nanos);
        let end = first + times[first..].partition_point(|time| *time <= self.range.to_nanos);
        let sum = |counts: &[i32]| counts.iter().map(|count| u64::from(count.cast_unsigned())).sum();
        let first_sample = self.piece.samples.start.saturating_add(sum(&counts[..first]));
        let first_row = self.piece.profiles.start;
        Run {
            rows: first_row + first as u64..first_row + end as u64,
            samples: first_sample..first_sample.saturating_add(sum(&counts[first..end])),
            each: self.needs_each.then(|| (first..end).map(|at| (times[at], counts[at])).collect()),
        }
    }
}

/// Columns of the profiles of several pieces.
#[derive(Default)]
struct FilterColumns {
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
            let most = self.runs.iter().take(pieces.len()).map(|run| (run.rows.end - run.rows.start) as usize).sum();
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
        let Some(Run { rows, samples, each }) = self.runs.pop_front().filter(|run| !run.rows.is_empty()) else {
            return Ok(0);
        };
        if samples.end > piece.samples.end {
            return Err(Fault::corrupt("a block's profiles have more samples than their series"));
        }
        let Some(each) = each else {
            picked.samples.push(samples);
            return Ok((rows.end - rows.start) as usize);
        };
        let mut sample = samples.start;
        let mut taken = 0;
        let first = self.next;
        self.next += each.len();
        for ((time_nanos, count), i) in each.into_iter().zip(first..) {
            let end = sample.saturating_add(u64::from(count.cast_unsigned()));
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
