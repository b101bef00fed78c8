//! Finds the matching profiles of a query and the rows of their samples.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::{Annotation, Fault, Filter, ProfileId, TimeRange};

use crate::layout::Table;
use crate::read::batches::{ROWS_PER_PROFILE, batches};
use crate::read::rollup::joined;
use crate::read::series::{SeriesRow, SeriesRows};
use crate::read::sums::row_count;
use crate::read::{Block, annotations, blocking, hidden};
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
    /// The profiles in the order of their series. Empty if the caller needs only sample ranges.
    pub(crate) profiles: Vec<PickedProfile>,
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

#[derive(Debug)]
pub(crate) struct PickedProfile {
    pub(crate) time_nanos: i64,
    /// 0 unless durations were requested.
    pub(crate) duration_nanos: i64,
    pub(crate) total: i64,
    pub(crate) profile_id: ProfileId,
    pub(crate) annotations: Vec<Annotation>,
}

/// Consecutive profiles of one series, and their samples.
#[derive(Debug, Clone)]
pub(crate) struct Piece {
    /// Index of the series in the series rows of the dataset.
    pub(crate) row: usize,
    pub(crate) profiles: Range<u64>,
    pub(crate) samples: Range<u64>,
}

/// A piece, and the time ranges of its deleted profiles if the time of each profile must be checked. `None` if all
/// profiles match.
type Decided = (Piece, Option<Vec<TimeRange>>);

/// The series of a dataset that may have matching profiles.
pub(crate) struct Matching {
    pub(crate) dataset: usize,
    pub(crate) rows: Arc<SeriesRows>,
    /// The profiles that are left to be read, in the order of their rows.
    pub(crate) pieces: Vec<Piece>,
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
        let profiles = detail != Detail::Samples;
        let decide = |rows: &SeriesRows, piece: &Piece| {
            let deleted = hidden::times(&self.hidden, rows, piece.row);
            // Profiles are read only if the series may match partly.
            let must_read = profiles || !deleted.is_empty() || !filter.takes_all(rows[piece.row].range);
            (piece.clone(), must_read.then_some(deleted))
        };
        let decided: Vec<Vec<Decided>> =
            datasets.iter().map(|of| of.pieces.iter().map(|piece| decide(&of.rows, piece)).collect()).collect();
        let mut picked = Vec::with_capacity(datasets.len());
        for batch in batches(decided, |pieces| row_count(&rows_to_read(pieces)).saturating_mul(ROWS_PER_PROFILE)) {
            let ranges = joined(batch.iter().flat_map(|pieces| rows_to_read(pieces)));
            let mut columns = if ranges.is_empty() {
                FilterColumns::default()
            } else {
                self.read_columns(ranges, filter, detail).await?
            };
            for pieces in batch {
                picked.push(columns.pick(pieces, filter, profiles)?);
            }
        }
        Ok(picked)
    }

    /// Reads the columns that decide whether a profile matches, and those of the requested detail.
    async fn read_columns(
        &self,
        ranges: Vec<Range<u64>>,
        filter: &Filter<'_>,
        detail: Detail,
    ) -> Result<FilterColumns, Fault> {
        let (points, durations) = (detail != Detail::Samples, detail == Detail::Durations);
        let ids = points || filter.looks_at_ids();
        let mut paths = vec!["time", "sample_count"];
        paths.extend(ids.then_some("profile_id"));
        paths.extend(points.then_some("total_value"));
        paths.extend(durations.then_some("duration_nanos"));
        paths.extend(points.then_some(annotations::PATHS).into_iter().flatten());
        let columns = self.columns(Table::Profiles, &paths, &ranges).await?;
        blocking(move || {
            let columns = columns.check()?;
            let mut ids_of = Vec::new();
            if ids {
                for id in columns.fixed("profile_id", &ranges)? {
                    let id = <[u8; 16]>::try_from(id.data());
                    ids_of.push(ProfileId(id.map_err(|_| corrupt(columns.name(), "a profile id is too short"))?));
                }
            }
            Ok(FilterColumns {
                times: columns.i64s("time", &ranges)?,
                samples: columns.u32s("sample_count", &ranges)?,
                ids: ids_of,
                totals: if points { columns.i64s("total_value", &ranges)? } else { Vec::new() },
                durations: if durations { columns.i64s("duration_nanos", &ranges)? } else { Vec::new() },
                annotations: if points { annotations::of(&columns, &ranges)? } else { Vec::new() },
                next: 0,
            })
        })
        .await
    }
}

/// Columns of the profiles of several consecutive series.
#[derive(Default)]
struct FilterColumns {
    times: Vec<i64>,
    samples: Vec<i32>,
    ids: Vec<ProfileId>,
    totals: Vec<i64>,
    durations: Vec<i64>,
    /// Empty if the file has none.
    annotations: Vec<Vec<Annotation>>,
    next: usize,
}

impl FilterColumns {
    /// The matching profiles of the next dataset.
    fn pick(&mut self, pieces: Vec<Decided>, filter: &Filter<'_>, profiles: bool) -> Result<Picked, Fault> {
        let mut picked = Picked::default();
        for (piece, deleted) in pieces {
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

    /// Adds the matching profiles of the next series to `picked`, and returns their number.
    fn take(
        &mut self,
        piece: &Piece,
        filter: &Filter<'_>,
        deleted: &[TimeRange],
        profiles: bool,
        picked: &mut Picked,
    ) -> Result<usize, Fault> {
        let range = self.next..self.next + (piece.profiles.end - piece.profiles.start) as usize;
        self.next = range.end;
        let (mut sample, mut taken) = (piece.samples.start, 0);
        for i in range {
            let end = sample + u64::from(self.samples[i] as u32);
            if end > piece.samples.end {
                return Err(Fault::corrupt("a block's profiles have more samples than their series"));
            }
            if filter.takes(self.times[i], self.ids.get(i)) && !hidden::is_in(deleted, self.times[i]) {
                taken += 1;
                match picked.samples.last_mut().filter(|last| !profiles && last.end == sample) {
                    Some(last) => last.end = end,
                    None => picked.samples.push(sample..end),
                }
                if profiles {
                    picked.profiles.push(PickedProfile {
                        time_nanos: self.times[i],
                        duration_nanos: self.durations.get(i).copied().unwrap_or(0),
                        total: self.totals[i],
                        profile_id: self.ids[i],
                        annotations: self.annotations.get_mut(i).map(std::mem::take).unwrap_or_default(),
                    });
                }
            }
            sample = end;
        }
        Ok(taken)
    }
}

fn rows_to_read(pieces: &[Decided]) -> Vec<Range<u64>> {
    pieces.iter().filter(|(_, deleted)| deleted.is_some()).map(|(piece, _)| piece.profiles.clone()).collect()
}

fn profile_rows(row: &SeriesRow) -> Range<u64> {
    row.first_profile..row.first_profile.saturating_add(row.profiles)
}

fn sample_rows(row: &SeriesRow) -> Range<u64> {
    row.first_sample..row.first_sample.saturating_add(row.samples)
}
