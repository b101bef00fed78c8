//! Sends the profiles of a dataset that the server lacks.

use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use flamestore_import::{Content, Dataset, ImportedRows, ProfileRow, Source, SourceSeries};
use flamestore_model::labels::names;
use flamestore_model::{Fault, TimeRange};
use flamestore_proto::push::v1::{RawProfileSeries, RawSample};
use indicatif::ProgressBar;

use super::counts::Counts;
use super::kept::KeptContents;
use super::plan::Selection;
use super::stored::{SeriesKey, Stored};
use super::target::Target;
use crate::failure::Failure;
use crate::times;

/// The server needs 16 times as much memory to decode a request.
const BATCH_BYTES: usize = 1 << 20;
const BATCH_PROFILES: usize = 256;
const MAX_KEPT_PROFILES: usize = 1 << 20;
const MAX_KEPT_GROUPS: usize = 64;
/// For profiles that a concurrent import has sent, but that the server does not show yet.
const PAUSES_FOR_OTHER_IMPORTS: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(2)];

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
    hash: u64,
    stored: Rc<Stored>,
    /// The time and the content of the last profile that was kept.
    last: Option<(i64, Content)>,
}

struct Copier<'a> {
    target: &'a mut Target,
    counts: &'a mut Counts,
    kept: &'a mut KeptContents,
    bar: &'a ProgressBar,
    batch: Vec<(ProfileRow, RawProfileSeries)>,
    batch_bytes: usize,
}

/// The inner error is a fault of the source. The profiles before it are sent.
pub(super) fn dataset(
    source: &dyn Source,
    dataset: &Dataset,
    selection: &Selection<'_>,
    target: &mut Target,
    counts: &mut Counts,
    kept: &mut KeptContents,
    bar: &ProgressBar,
) -> Result<Result<(), Fault>, Failure> {
    let mut copier = Copier { target, counts, kept, bar, batch: Vec::new(), batch_bytes: 0 };
    let read = match copier.copy(source, dataset, selection) {
        Ok(()) => Ok(()),
        Err(Stop::Source(fault)) => Err(fault),
        Err(Stop::Server(failure)) => return Err(failure),
    };
    copier.send().map(|()| read)
}

impl Copier<'_> {
    fn copy(&mut self, source: &dyn Source, dataset: &Dataset, selection: &Selection<'_>) -> Result<(), Stop> {
        let mut rows = ImportedRows::open(source, dataset).map_err(Stop::Source)?;
        let start = self.bar.position();
        let range = TimeRange {
            from_nanos: dataset.range.from_nanos.max(selection.range.from_nanos),
            to_nanos: dataset.range.to_nanos.min(selection.range.to_nanos),
        };
        let mut current = None::<Current>;
        let mut groups = StoredGroups::default();
        while let Some(row) = rows.next_row().map_err(Stop::Source)? {
            let series = &row.series;
            if !selection.has_service(&series.service) || !selection.range.contains(row.time_nanos) {
                continue;
            }
            // These have totals, but no stacks.
            if series.labels.iter().any(|(name, _)| name == names::SAMPLED) {
                self.counts.stripped += 1;
                continue;
            }
            if row.time_nanos < self.target.oldest_nanos() {
                self.counts.expired += 1;
                continue;
            }
            let current = match current.take().filter(|it| Rc::ptr_eq(&it.series, series)) {
                Some(same) => current.insert(same),
                None => {
                    self.bar.set_position(start.saturating_add((rows.progress() * dataset.bytes as f64) as u64));
                    let stored =
                        groups.of(series, || self.target.stored(series, range, self.bar)).map_err(Stop::Server)?;
                    let key = SeriesKey::of(series.labels.clone());
                    let hash = key.hash_with(&self.target.tenant, &series.profile_type);
                    current.insert(Current { series: series.clone(), key, hash, stored, last: None })
                }
            };
            if let Some(pprof) = self.read_if_new(&mut rows, &row, current).map_err(Stop::Source)? {
                self.add(row, pprof).map_err(Stop::Server)?;
            }
        }
        Ok(())
    }

    /// Returns the pprof of a profile that the server lacks, and counts a copy.
    fn read_if_new(
        &mut self,
        rows: &mut ImportedRows<'_>,
        row: &ProfileRow,
        current: &mut Current,
    ) -> Result<Option<Vec<u8>>, Fault> {
        let time_nanos = row.time_nanos;
        let profile = (row.time_nanos, current.hash);
        // The copy that a retry has left follows the original, which may not have been sent yet.
        let previous = current.last.filter(|(time, _)| *time == time_nanos).map(|(_, content)| content);
        let is_copy = previous.is_some() || current.stored.has(&current.key, time_nanos);
        let pprof = if is_copy { None } else { rows.pprof(row)? };
        if !is_copy && pprof.is_none() {
            return Ok(None);
        }
        // Of a profile that the server had before this run, the first row stands for it. That needs no symbols.
        let kept = previous.or_else(|| self.kept.get(profile)).filter(|_| is_copy);
        self.counts.present += u64::from(is_copy);
        let Some(content) = rows.content(row, !is_copy || kept.is_some_and(Content::has_stacks))? else {
            return Ok(pprof);
        };
        match kept {
            Some(kept) if kept.differs_from(content) => self.count_differing(row),
            Some(_) => {}
            None if is_copy && self.kept.may_lack(profile) => self.counts.uncompared += 1,
            None => self.kept.add(profile, content),
        }
        current.last = Some((time_nanos, kept.unwrap_or(content)));
        Ok(pprof)
    }

    fn count_differing(&mut self, ProfileRow { series, time_nanos, .. }: &ProfileRow) {
        if self.counts.differing == 0 {
            let labels: Vec<_> = series.labels.iter().map(|(name, value)| format!("{name}={value:?}")).collect();
            let labels = labels.join(",");
            let time = times::shown(time_nanos / 1_000_000);
            self.counts.first_differing =
                format!("{} {{{labels}}} of the tenant {} at {time}", series.profile_type[1], self.target.tenant);
        }
        self.counts.differing += 1;
    }

    fn add(&mut self, row: ProfileRow, pprof: Vec<u8>) -> Result<(), Failure> {
        self.batch_bytes += pprof.len();
        // With the labels, the id lets the server recognise a profile whose first request was still running.
        let id = format!("{}@{}", row.series.profile_type.join(":"), row.time_nanos);
        let pushed = RawProfileSeries {
            labels: self.target.labels(&row.series),
            samples: vec![RawSample { raw_profile: pprof.into(), id }],
            annotations: Vec::new(),
        };
        self.batch.push((row, pushed));
        if self.batch_bytes >= BATCH_BYTES || self.batch.len() >= BATCH_PROFILES { self.send() } else { Ok(()) }
    }

    fn send(&mut self) -> Result<(), Failure> {
        let (rows, batch): (Vec<_>, Vec<_>) = std::mem::take(&mut self.batch).into_iter().unzip();
        let sent = batch.len() as u64;
        self.batch_bytes = 0;
        if sent == 0 {
            return Ok(());
        }
        let (kept, was_repeated) = self.target.push(batch, self.bar)?;
        let accepted = kept.profiles.unwrap_or(sent).min(sent);
        let refused = sent - accepted;
        let known = kept.duplicates.min(accepted);
        // The server also knows the ids of deleted profiles, so only a query tells whether it has these.
        let deleted = if known > 0 { self.count_deleted(&rows, refused)?.min(known) } else { 0 };
        let counts = &mut *self.counts;
        let present = if was_repeated { 0 } else { known - deleted };
        if refused > 0 && counts.refused == 0 {
            counts.first_refusal = kept.left_out;
        }
        counts.imported += accepted - deleted - present;
        counts.present += present;
        counts.deleted += deleted;
        counts.refused += refused;
        self.bar.set_message(format!("{} profiles", counts.imported));
        Ok(())
    }

    /// Counts the accepted profiles that the server does not show. It waits only as long as the import can still succeed.
    fn count_deleted(&self, rows: &[ProfileRow], refused: u64) -> Result<u64, Failure> {
        let mut pauses = PAUSES_FOR_OTHER_IMPORTS.into_iter().filter(|_| self.counts.deleted == 0);
        let times = || rows.iter().map(|row| row.time_nanos);
        let range = TimeRange { from_nanos: times().min().unwrap_or(0), to_nanos: times().max().unwrap_or(0) };
        loop {
            let mut groups = StoredGroups::default();
            let mut missing = 0u64;
            for ProfileRow { series, time_nanos, .. } in rows {
                let stored = groups.of(series, || self.target.stored(series, range, self.bar))?;
                missing += u64::from(!stored.has(&SeriesKey::of(series.labels.clone()), *time_nanos));
            }
            match pauses.next().filter(|_| missing > refused) {
                Some(pause) => std::thread::sleep(pause),
                None => return Ok(missing.saturating_sub(refused)),
            }
        }
    }
}
