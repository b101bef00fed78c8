//! Decodes, checks, normalises and splits one profile.

use std::sync::Arc;

use bytes::Bytes;
use flamestore_clock::{Clock, Rng};
use flamestore_contract::PushedProfile;
use flamestore_formats::{Arrival, DecodeLimits};
use flamestore_limits::{HumanDuration, Limits};
use flamestore_memory::{DecodeReservation, ReadAttempt, RequestBudget, UploadSize};
use flamestore_model::labels::names;
use flamestore_model::senders::spy_named;
use flamestore_model::{Discard, Fault, FaultId};
use flamestore_pprof::{
    Dropped, FitLimits, NormalizeOptions, Normalized, Profile, ProfileLimits, Repairs, Spy, check, declared_bytes,
    decode, fit, normalize, repair, with_duration,
};

use crate::labels::SeriesLabels;
use crate::left_out::LeftOut;
use crate::long::{Division, is_long};
use crate::report::ProfileReport;
use crate::sampling::{self, Verdict};
use crate::size::{DECODED, decode_limits, fit_limits};
use crate::split::{Rules, SplitOutcome};
use crate::upload::{Upload, UploadLabels};
use crate::{annotations, empty, split, stripped};

/// Memory for normalising a profile, as a multiple of the memory of the decoded profile.
const NORMALIZED: usize = 2;
/// Further memory for each sample of an oversized profile, which can have a set of labels of its own.
const FITTED_SAMPLE_BYTES: usize = 512;
/// Estimated memory of a series during a push.
const SERIES_BYTES: usize = 256;

/// The dependencies of [`Preparer::prepare`].
pub(crate) struct Preparer<'a> {
    pub(crate) limits: &'a Arc<Limits>,
    pub(crate) clock: &'a Arc<dyn Clock>,
    pub(crate) rng: &'a dyn Rng,
    pub(crate) request_budget: &'a RequestBudget,
}

impl Preparer<'_> {
    /// Prepares one profile for the store. The only I/O is waiting for memory.
    pub(crate) async fn prepare(&self, upload: Upload, report: &mut ProfileReport) -> Result<PreparedProfile, Fault> {
        let Upload { profile: mut upload, reception, mut annotations, content_id, .. } = upload;
        let limits = self.limits;
        let UploadLabels { mut labels, groups } = UploadLabels::of(&upload, limits)?;
        let (profile, parse_nanos, decoding) = match upload.decoded.take() {
            Some(decoded) => (*decoded, None, DecodeReservation::default()),
            None => self.decode(upload.pprof.clone()).await?,
        };
        report.received(upload.pprof.len(), &profile, parse_nanos);
        let samples = profile.samples.len();
        let bytes = upload.pprof.len();
        let is_imported = upload.arrival == Arrival::Import;
        let verdict = if is_imported { Verdict::Kept } else { sampling::verdict(limits, &groups, self.rng) };
        let keeps_stacks = verdict != Verdict::Dropped;
        if !keeps_stacks && !limits.keep_stripped_profiles {
            report.discarded(Discard::DroppedBySamplingRules, samples as u64, bytes);
            let left_out = LeftOut { by_rules: samples as u64, ..LeftOut::default() };
            return Ok(PreparedProfile { left_out, ..PreparedProfile::default() });
        }
        let (time_nanos, repair) = upload.arrival.time_nanos(profile.time_nanos, reception.nanos);
        report.time_repair = repair;
        if upload.arrival.starts_at(time_nanos) {
            labels.mark_time_as_start(profile.str(profile.period_type.kind));
        }
        let content_id = content_id.filter(|content| !content.needs_clock || repair.is_none());
        report.is_idempotent = content_id.is_some();
        check_window(if is_imported { time_nanos.max(reception.nanos) } else { time_nanos }, reception.nanos, limits)?;
        check(&profile, &caps(limits, upload.spy))?;

        let labels = Arc::new(labels);
        let input = NormalizeInput {
            missing_duration_nanos: upload.arrival.missing_duration_nanos(profile.duration_nanos),
            limits: limits.clone(),
            profile,
            labels: labels.clone(),
            raw: upload.pprof,
            spy: upload.spy,
            keeps_stacks,
            is_imported,
        };
        let (output, reservation) = input.normalize_within(self.request_budget).await?;
        drop(decoding);
        let dropped = output.dropped;
        let repairs = output.repairs;
        report.partly_discarded(Discard::MalformedProfile, dropped.broken());
        let Some((stored, split)) = output.stored? else {
            // If all values are zero, the program was idle. If all samples are invalid, the client is faulty.
            return match dropped.broken() {
                0 => Ok(PreparedProfile::default()),
                broken => Err(Fault::of(
                    FaultId::NoUsableSamples,
                    format!(
                        "none of the {samples} samples of the profile can be stored: {broken} are invalid ({dropped}); \
                         send samples with known locations and no negative values"
                    ),
                )),
            };
        };
        let mut left_out = LeftOut {
            dropped,
            repairs,
            by_rules: split.dropped_samples,
            cut_labels: split.cut_labels,
            reduced: u64::from(split.is_reduced),
            dropped_labels: split.dropped_labels,
            ..LeftOut::default()
        };
        if split.series.is_empty() {
            report.discarded(Discard::DroppedByRelabelRules, split.dropped_samples, bytes);
            return Ok(PreparedProfile { left_out, ..PreparedProfile::default() });
        }
        report.partly_discarded(Discard::DroppedByRelabelRules, split.dropped_samples);
        if !keeps_stacks {
            report.discarded(Discard::DroppedBySamplingRules, samples as u64, bytes);
        }
        report.has_lost_labels = split.has_lost_labels;
        report.accepted(&stored.normalized, &split.series, is_imported);
        if let Verdict::Sampled { usage_group, probability } = verdict {
            annotations.push(annotations::sampled(usage_group, probability));
        }
        let profile = PushedProfile {
            profile_id: content_id.map_or(reception.profile_id, |content| content.id),
            time_nanos,
            raw: stored.raw,
            options: stored.options,
            series: split.series,
            annotations,
            decoded: Some(Box::new(stored.normalized)),
            is_imported,
            received_nanos: reception.nanos,
        };
        let max_divided_bytes = self.request_budget.room_bytes() / DECODED;
        let division = Division::of(&profile, limits).filter(|division| division.bytes <= max_divided_bytes);
        left_out.undivided = u64::from(division.is_none() && is_long(&profile));
        let divided_bytes = division.as_ref().map(|division| division.bytes);
        let (mut parts, reservation) = match division {
            Some(division) => self.divide(profile, division, labels).await?,
            None => (vec![profile], reservation),
        };
        if !keeps_stacks {
            parts.iter_mut().for_each(|part| stripped::mark(&mut part.series));
        }
        Ok(PreparedProfile { parts, reservation, divided_bytes, left_out })
    }

    /// Divides a long profile within the request's budget.
    async fn divide(
        &self,
        whole: PushedProfile,
        division: Division,
        labels: Arc<SeriesLabels>,
    ) -> Result<(Vec<PushedProfile>, DecodeReservation), Fault> {
        let limits = self.limits.clone();
        let bytes = division.bytes.saturating_mul(DECODED);
        let work = move || {
            let parts = division.parts(&whole, &labels, &limits);
            let held = parts.iter().flatten().map(held_bytes).sum::<usize>();
            (parts, held)
        };
        let (parts, reservation) = self.request_budget.work(bytes, work).await?;
        Ok((parts?, reservation))
    }

    /// Decodes a pprof within the request's budget. Returns the profile, the decoding time and the reservation.
    pub(crate) async fn decode(&self, raw: Bytes) -> Result<(Profile, Option<u64>, DecodeReservation), Fault> {
        let caps = decode_limits(self.limits);
        let max_bytes = caps.max_inflated_bytes;
        let size = UploadSize { bytes: declared_bytes(&raw), max_bytes, memory_per_byte: DECODED };
        let clock = self.clock.clone();
        let read = move |cap| {
            let started_nanos = clock.monotonic_nanos();
            let decoded = DecodeLimits { max_inflated_bytes: cap, ..caps }.decode_pprof(&raw).map(|profile| {
                let nanos = clock.monotonic_nanos().saturating_sub(started_nanos);
                let held = profile.held_bytes();
                ((profile, Some(nanos)), held)
            });
            ReadAttempt::of(decoded, |fault| cap != max_bytes && fault.id == FaultId::ProfileTooLarge)
        };
        let ((profile, parse_nanos), reservation) = self.request_budget.read(size, read).await?;
        Ok((profile, parse_nanos, reservation))
    }
}

/// The input for normalising and splitting one profile.
struct NormalizeInput {
    limits: Arc<Limits>,
    profile: Profile,
    labels: Arc<SeriesLabels>,
    raw: Bytes,
    spy: Spy,
    /// The duration of the request, if the file has none.
    missing_duration_nanos: Option<i64>,
    /// If false, only the labels and totals are stored.
    keeps_stacks: bool,
    is_imported: bool,
}

/// The result of normalising and splitting one profile.
struct NormalizeOutput {
    dropped: Dropped,
    repairs: Repairs,
    /// `None` if neither samples nor gauges at 0 are left.
    stored: Result<Option<(ProfileToStore, SplitOutcome)>, Fault>,
}

impl NormalizeInput {
    /// Normalises and splits the profile within the request's budget. Returns the reservation of the result, too.
    async fn normalize_within(
        self,
        request_budget: &RequestBudget,
    ) -> Result<(NormalizeOutput, DecodeReservation), Fault> {
        let mut bytes = self.profile.held_bytes().saturating_mul(NORMALIZED);
        if exceeds(&self.profile, self.profile.text.len(), fit_limits(&self.limits)) {
            bytes += self.profile.samples.len() * FITTED_SAMPLE_BYTES;
        }
        request_budget
            .work(bytes, || {
                let output = self.normalize();
                let held = match &output.stored {
                    Ok(Some((stored, split))) => stored.normalized.held_bytes() + split.series.len() * SERIES_BYTES,
                    _ => 0,
                };
                (output, held)
            })
            .await
    }

    fn normalize(self) -> NormalizeOutput {
        let NormalizeInput {
            limits,
            mut profile,
            labels,
            mut raw,
            spy,
            missing_duration_nanos,
            keeps_stacks,
            is_imported,
        } = self;
        let max_stored = fit_limits(&limits);
        let sent_bytes = profile.text.len();
        let mut options = NormalizeOptions {
            max_depth: clamp_to_u32(limits.max_profile_stacktrace_depth),
            max_symbol_bytes: clamp_to_u32(limits.max_profile_symbol_value_length),
            max_inflated_bytes: clamp_to_u32(max_stored.max_bytes.max(sent_bytes) as u64),
            go: !is_imported && is_go(&profile, &labels),
            spy,
        };
        profile.duration_nanos = missing_duration_nanos.unwrap_or(profile.duration_nanos);
        let (repairs, file) = repair(&mut profile, options.max_depth);
        if let Some(file) = file {
            // The log contains the repaired file, which may exceed the limit. A replay must still accept it.
            options.max_inflated_bytes = options.max_inflated_bytes.max(clamp_to_u32(file.len() as u64));
            raw = file.into();
            profile = match decode(&raw, 0) {
                Ok(profile) => profile,
                Err(fault) => return NormalizeOutput { dropped: Dropped::default(), repairs, stored: Err(fault) },
            };
        } else if let Some(nanos) = missing_duration_nanos {
            // A replay of the log must find the duration, too.
            let (file, bytes) = match with_duration(&raw, options.max_inflated_bytes as usize, nanos) {
                Ok(longer) => longer,
                Err(fault) => return NormalizeOutput { dropped: Dropped::default(), repairs, stored: Err(fault) },
            };
            options.max_inflated_bytes = options.max_inflated_bytes.max(clamp_to_u32(bytes as u64));
            raw = file.into();
        }
        let normalized = normalize(profile, &options);
        let dropped = normalized.dropped;
        let is_empty = normalized.groups.is_empty();
        let stored = if is_empty {
            let name = labels.get(names::PROFILE_NAME).unwrap_or_default();
            match empty::gauges_at_zero(&normalized.profile, name) {
                Some(file) if dropped.broken() == 0 => ProfileToStore::written(file),
                _ => return NormalizeOutput { dropped, repairs, stored: Ok(None) },
            }
        } else if exceeds(&normalized.profile, sent_bytes, max_stored) {
            ProfileToStore::fitted(&normalized, max_stored)
        } else {
            Ok(ProfileToStore { raw, options, normalized })
        };
        let stored = stored.and_then(|mut stored| {
            if !keeps_stacks && !is_empty {
                stored = ProfileToStore::stripped(&stored.normalized, stored.options)?;
            }
            split::remove_overridden(&mut stored.normalized, &labels, &limits);
            let rules = if is_imported { Rules::AlreadyApplied } else { Rules::Apply };
            let mut split = split::into_series(&stored.normalized, &labels, &limits, rules)?;
            if is_empty {
                empty::remove_placeholder(&mut split.series, &stored.normalized.profile);
            }
            Ok(Some((stored, split)))
        });
        NormalizeOutput { dropped, repairs, stored }
    }
}

/// A profile as it is stored: the file with the options for normalising it, and the result.
struct ProfileToStore {
    raw: Bytes,
    options: NormalizeOptions,
    normalized: Normalized,
}

impl ProfileToStore {
    /// The log gets the reduced file, so a replay depends neither on the limits nor on the rules of reducing.
    fn fitted(whole: &Normalized, limits: FitLimits) -> Result<Self, Fault> {
        let raw = Bytes::from(fit(whole, limits)?);
        // The whole profile has had all repairs and cuts.
        let options = NormalizeOptions {
            max_inflated_bytes: clamp_to_u32(limits.max_bytes as u64),
            ..NormalizeOptions::default()
        };
        let normalized = normalize(decode(&raw, 0)?, &options);
        Ok(ProfileToStore { raw, options, normalized })
    }

    /// For a file that the server has written, which needs no repairs.
    fn written(file: Vec<u8>) -> Result<Self, Fault> {
        let options =
            NormalizeOptions { max_inflated_bytes: clamp_to_u32(file.len() as u64), ..NormalizeOptions::default() };
        let normalized = normalize(decode(&file, 0)?, &options);
        Ok(ProfileToStore { raw: file.into(), options, normalized })
    }

    fn stripped(whole: &Normalized, options: NormalizeOptions) -> Result<Self, Fault> {
        let raw = Bytes::from(stripped::strip(whole));
        let options = stripped::options(options);
        let normalized = normalize(decode(&raw, options.max_inflated_bytes as usize)?, &options);
        Ok(ProfileToStore { raw, options, normalized })
    }
}

/// The result of [`Preparer::prepare`].
#[derive(Default)]
pub(crate) struct PreparedProfile {
    /// Only a long profile has several. Empty if nothing is left after applying the tenant's rules and removing rates of 0.
    pub(crate) parts: Vec<PushedProfile>,
    pub(crate) reservation: DecodeReservation,
    /// The inflated size of all parts, if the profile was divided.
    pub(crate) divided_bytes: Option<usize>,
    pub(crate) left_out: LeftOut,
}

fn exceeds(profile: &Profile, file_bytes: usize, limits: FitLimits) -> bool {
    profile.samples.len() > limits.max_samples || file_bytes > limits.max_bytes
}

fn held_bytes(part: &PushedProfile) -> usize {
    part.raw.len() + part.decoded.as_deref().map_or(0, Normalized::held_bytes) + part.series.len() * SERIES_BYTES
}

/// Returns whether to apply the repairs for Go. They extend stacks that are as deep as a limit of the Go runtime, so
/// they would damage profiles of other languages. If the client does not declare its type, names of files and functions
/// decide.
fn is_go(profile: &Profile, labels: &SeriesLabels) -> bool {
    if let Some(is_go) = labels.get(names::SPY).and_then(|name| spy_named(name).is_go) {
        return is_go;
    }
    profile
        .functions
        .iter()
        .any(|f| profile.bytes_of(f.filename).ends_with(b".go") || profile.bytes_of(f.name).starts_with(b"runtime."))
}

fn caps(limits: &Limits, spy: Spy) -> ProfileLimits {
    ProfileLimits {
        max_samples: decode_limits(limits).max_samples,
        max_sample_labels: limits.max_profile_stacktrace_sample_labels as usize,
        spy,
    }
}

fn clamp_to_u32(n: u64) -> u32 {
    u32::try_from(n).unwrap_or(u32::MAX)
}

/// Refuses profiles outside of the tenant's ingestion window.
fn check_window(time_nanos: i64, now: i64, limits: &Limits) -> Result<(), Fault> {
    let age = i128::from(now) - i128::from(time_nanos);
    let beyond =
        |distance: i128, limit: HumanDuration| limit.enabled().is_some() && distance > i128::from(limit.nanos());
    let (id, word, limit, distance) = if beyond(age, limits.reject_older_than) {
        (FaultId::ProfileTooOld, "older", limits.reject_older_than, age)
    } else if beyond(-age, limits.reject_newer_than) {
        (FaultId::ProfileTooNew, "newer", limits.reject_newer_than, -age)
    } else {
        return Ok(());
    };
    let secs = distance / 1_000_000_000;
    Err(Fault::over(
        id,
        format_args!("the profile is outside of the ingestion window: {secs} s {word} than now"),
        limit,
    ))
}
