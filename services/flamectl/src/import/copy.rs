//! Sends the profiles of a dataset that the server lacks.

use std::fmt;
use std::rc::Rc;

use flamestore_import::{Dataset, Rows, Series, Source};
use flamestore_model::Fault;
use flamestore_model::labels::names;
use flamestore_proto::push::v1::{RawProfileSeries, RawSample};
use indicatif::ProgressBar;

use super::plan::Selection;
use super::target::{Stored, Target, series_key};
use crate::failure::Failure;

/// The server needs 16 times as much memory to decode a request.
const BATCH_BYTES: usize = 1 << 20;
const BATCH_PROFILES: usize = 256;

/// A profile has one sample type.
#[derive(Default)]
pub(super) struct Counts {
    pub(super) imported: u64,
    /// Includes the copies in the bucket.
    pub(super) present: u64,
    expired: u64,
    pub(super) refused: u64,
    first_refusal: String,
}

impl fmt::Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Counts { imported, present, expired, refused, first_refusal } = self;
        write!(f, "imported {imported} profiles; {present} were copies or already stored")?;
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
        let (mut rows, start) = (Rows::open(source, dataset).map_err(Stop::Source)?, self.bar.position());
        // The last series that was wanted, with its key, and what the server has of its service and type.
        let (mut last, mut stored): (Option<(Rc<Series>, u64)>, _) = (None, Stored::default());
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
            let key = match &last {
                Some((last, key)) if Rc::ptr_eq(last, series) => *key,
                other => {
                    if other.as_ref().is_none_or(|(last, _)| {
                        (&last.service, &last.profile_type) != (&series.service, &series.profile_type)
                    }) {
                        stored = self.target.stored(series, dataset.range, self.bar).map_err(Stop::Server)?;
                    }
                    self.bar.set_position(start.saturating_add((rows.progress() * dataset.bytes as f64) as u64));
                    last.insert((series.clone(), series_key(series.labels.iter().map(|(name, value)| (name, value))))).1
                }
            };
            if !stored.insert((key, row.time_nanos)) {
                self.counts.present += 1;
            } else if let Some(pprof) = rows.pprof(&row).map_err(Stop::Source)? {
                self.add(series, row.time_nanos, pprof).map_err(Stop::Server)?;
            }
        }
        Ok(())
    }

    fn add(&mut self, series: &Series, time_nanos: i64, pprof: Vec<u8>) -> Result<(), Failure> {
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
        (counts.imported, counts.refused) = (counts.imported + stored, counts.refused + sent - stored);
        self.bar.set_message(format!("{} profiles", counts.imported));
        Ok(())
    }
}
