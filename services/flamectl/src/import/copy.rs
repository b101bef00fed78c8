//! Sends the profiles of a dataset that the server lacks.

use std::collections::HashMap;
use std::fmt;
use std::rc::Rc;

use flamestore_import::{Dataset, ProfileRows, Source, SourceSeries};
use flamestore_model::labels::names;
use flamestore_model::{Fault, TimeRange};
use flamestore_proto::push::v1::{RawProfileSeries, RawSample};
use indicatif::ProgressBar;

use super::plan::Selection;
use super::stored::{SeriesKey, Stored};
use super::target::Target;
use crate::failure::Failure;

/// The server needs 16 times as much memory to decode a request.
const BATCH_BYTES: usize = 1 << 20;
const BATCH_PROFILES: usize = 256;
const MAX_KEPT_PROFILES: usize = 1 << 20;
const MAX_KEPT_GROUPS: usize = 64;

/// A profile has one sample type.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) imported: u64,
    /// Includes the copies in the bucket.
    pub(super) present: u64,
    /// The server did not show them, but knew their ids.
    pub(super) recent: u64,
    expired: u64,
    pub(super) refused: u64,
    first_refusal: String,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts { imported, present, recent, expired, refused, first_refusal } = self;
        write!(f, "imported {imported} profiles; {present} were copies or already stored")?;
        if *recent > 0 {
            write!(
                f,
                "; {recent} came with another import in the last 30 minutes: if they were deleted, import again later"
            )?;
        }
        if *expired > 0 {
            write!(f, "; {expired} are older than the retention")?;
        }
        if *refused > 0 {
            write!(f, "; the server refused {refused}, at first {}", crate::columns::plain(first_refusal))?;
        }
        Ok(())
    }
}

/// Ends the copying of a dataset.
enum Stop {
    Source(Fault),
    Server(Failure),
}

/// The server's profiles, cached by service and type. Pyroscope's order of series does not always keep these together.
#[derive(Default)]
struct StoredGroups(HashMap<(String, [String; 5]), Rc<Stored>>);

impl StoredGroups {
    fn of(
        &mut self,
        series: &SourceSeries,
        fetch: impl FnOnce() -> Result<Stored, Failure>,
    ) -> Result<Rc<Stored>, Failure> {
        let group = (series.service.clone(), series.profile_type.clone());
        if let Some(known) = self.0.get(&group) {
            return Ok(known.clone());
        }
        if self.0.len() > MAX_KEPT_GROUPS
            || self.0.values().map(|stored| stored.len()).sum::<usize>() > MAX_KEPT_PROFILES
        {
            self.0.clear();
        }
        Ok(self.0.entry(group).or_insert(fetch()?.into()).clone())
    }
}

/// The series of the last row that was wanted.
struct Current {
    series: Rc<SourceSeries>,
    key: SeriesKey,
    stored: Rc<Stored>,
    last_nanos: Option<i64>,
}

struct Copier<'a> {
    target: &'a mut Target,
    counts: &'a mut Counts,
    bar: &'a ProgressBar,
    batch: Vec<RawProfileSeries>,
    batch_bytes: usize,
}

/// The inner error is a fault of the source. The profiles before it are sent.
pub(super) fn dataset(
    source: &dyn Source,
    dataset: &Dataset,
    selection: &Selection<'_>,
    target: &mut Target,
    counts: &mut Counts,
    bar: &ProgressBar,
) -> Result<Result<(), Fault>, Failure> {
    let mut copier = Copier { target, counts, bar, batch: Vec::new(), batch_bytes: 0 };
    let read = match copier.copy(source, dataset, selection) {
        Ok(()) => Ok(()),
        Err(Stop::Source(fault)) => Err(fault),
        Err(Stop::Server(failure)) => return Err(failure),
    };
    copier.send().map(|()| read)
}

impl Copier<'_> {
    fn copy(&mut self, source: &dyn Source, dataset: &Dataset, selection: &Selection<'_>) -> Result<(), Stop> {
        let (mut rows, start) = (ProfileRows::open(source, dataset).map_err(Stop::Source)?, self.bar.position());
        let range = TimeRange {
            from_nanos: dataset.range.from_nanos.max(selection.range.from_nanos),
            to_nanos: dataset.range.to_nanos.min(selection.range.to_nanos),
        };
        let (mut current, mut groups) = (None::<Current>, StoredGroups::default());
        while let Some(row) = rows.next_row().map_err(Stop::Source)? {
            let series = &row.series;
            // These have totals, but no stacks.
            let is_stripped = series.labels.iter().any(|(name, _)| name == names::SAMPLED);
            if is_stripped || !selection.has_service(&series.service) || !selection.range.contains(row.time_nanos) {
                continue;
            }
            if row.time_nanos < self.target.kept_from_nanos {
                self.counts.expired += 1;
                continue;
            }
            let Current { key, stored, last_nanos, .. } =
                match current.take().filter(|it| Rc::ptr_eq(&it.series, series)) {
                    Some(same) => current.insert(same),
                    None => {
                        self.bar.set_position(start.saturating_add((rows.progress() * dataset.bytes as f64) as u64));
                        let stored =
                            groups.of(series, || self.target.stored(series, range, self.bar)).map_err(Stop::Server)?;
                        let key = SeriesKey::of(series.labels.clone());
                        current.insert(Current { series: series.clone(), key, stored, last_nanos: None })
                    }
                };
            // The copy that a retry has left follows the original.
            if last_nanos.replace(row.time_nanos) == Some(row.time_nanos) || stored.has(key, row.time_nanos) {
                self.counts.present += 1;
            } else if let Some(pprof) = rows.pprof(&row).map_err(Stop::Source)? {
                self.add(series, row.time_nanos, pprof).map_err(Stop::Server)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, series: &SourceSeries, time_nanos: i64, pprof: Vec<u8>) -> Result<(), Failure> {
        self.batch_bytes += pprof.len();
        // With the labels, the id lets the server recognise a profile whose first request was still running.
        let sample =
            RawSample { raw_profile: pprof.into(), id: format!("{}@{time_nanos}", series.profile_type.join(":")) };
        self.batch.push(RawProfileSeries {
            labels: self.target.labels(series),
            samples: vec![sample],
            annotations: Vec::new(),
        });
        if self.batch_bytes >= BATCH_BYTES || self.batch.len() >= BATCH_PROFILES { self.send() } else { Ok(()) }
    }

    fn send(&mut self) -> Result<(), Failure> {
        let (batch, counts) = (std::mem::take(&mut self.batch), &mut *self.counts);
        let sent = batch.len() as u64;
        self.batch_bytes = 0;
        if sent == 0 {
            return Ok(());
        }
        let kept = self.target.push(batch, self.bar)?;
        let stored = kept.profiles.unwrap_or(sent).min(sent);
        if stored < sent && counts.refused == 0 {
            counts.first_refusal = kept.left_out;
        }
        let recent = kept.duplicates.min(stored);
        (counts.imported, counts.recent) = (counts.imported + stored - recent, counts.recent + recent);
        counts.refused += sent - stored;
        self.bar.set_message(format!("{} profiles", counts.imported));
        Ok(())
    }
}
