//! Handles a push: reserves memory, writes the log, waits for the sync and the copy, appends to the heads and returns the results.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_contract::{DroppedLabels, Pushed, PushedProfile};
use flamestore_head::{max_growth, max_growth_of_shared};
use flamestore_memory::Reservation;
use flamestore_model::{Fault, FaultId, Kind, ProfileId, StoredSeries, TenantId};
use flamestore_pprof::{Normalized, declared_bytes, decode, normalize};
use flamestore_tasks::blocking;

use crate::active_series::SampleLabels;
use crate::budget::{admit, no_room};
use crate::duplicates::LivePush;
use crate::epoch::{Epoch, Guard};
use crate::log_copy::LogCopier;
use crate::observe::CutReason;
use crate::record;
use crate::source_version;
use crate::store::Store;

/// Memory that decoding and appending a pprof takes for each byte of its decompressed size.
pub(crate) const MEMORY_PER_INFLATED_BYTE: usize = 24;

/// A push that seems to need more than this share of the memory for profiles is measured exactly, because most stacks
/// share frames. Smaller ones do not spend the time.
const LARGE_PUSH_SHARE: usize = 4;
/// A push that needs at most this much memory, and would not wait for a lock, is applied on the async worker thread.
/// That takes a fraction of a millisecond; moving it to the blocking pool would double the time on an idle server.
const MAX_INLINE_APPLY_BYTES: usize = 1 << 20;
/// The same limit for decoding, in decompressed bytes.
const MAX_INLINE_DECODE_BYTES: usize = 256 << 10;
/// The memory does not count as full while this share of it is free, even if a large push has found no room.
const FULL_SHARE: usize = 16;
const IMPORT_POLL: Duration = Duration::from_millis(10);
/// Queries alone cannot stall an import.
const MAX_IMPORT_WAIT: Duration = Duration::from_millis(500);

type Results = Vec<Result<Pushed, Fault>>;
type Decoded = Result<(PushedProfile, Box<Normalized>), Fault>;

impl Store {
    /// Must run to completion: a profile that is in the log must also get into a head, unless another ingester has it. Also
    /// returns the time spent waiting for the log.
    ///
    /// `live` is `None` for profiles that were accepted before. They have no limit on series, and do not wait for the copy.
    pub(crate) async fn push(
        self: &Arc<Self>,
        tenant: &TenantId,
        profiles: Vec<PushedProfile>,
        live: Option<&LivePush<'_>>,
    ) -> (Results, Duration) {
        let mut results = Vec::with_capacity(profiles.len());
        let mut syncing = Duration::ZERO;
        for batch in batches(profiles, self.config.max_push_memory_bytes) {
            results.append(&mut self.push_batch(tenant, batch, live, &mut syncing).await);
        }
        (results, syncing)
    }

    fn memory_wait(&self) -> Duration {
        self.config.max_push_wait.min(self.config.max_memory_wait)
    }

    /// Fails if the last push has waited for memory in vain, and there is still none.
    pub(crate) fn check_memory(&self) -> Result<(), Fault> {
        let lacking = self.lacking_bytes.load(Ordering::Relaxed);
        if lacking == 0 || self.budget.has_room(lacking) {
            return Ok(());
        }
        self.cut_for_memory(true);
        Err(no_room(&self.budget, self.memory_wait()))
    }

    /// Lets an import wait for queries, and for a flush. While that runs, the free memory belongs to live pushes.
    pub(crate) async fn give_way(&self) -> Result<(), Fault> {
        let is_flushing = || !self.state.read().flushing.is_empty();
        let waiting = async {
            while is_flushing() || self.config.pacing.is_busy() {
                tokio::time::sleep(IMPORT_POLL).await;
            }
        };
        if tokio::time::timeout(MAX_IMPORT_WAIT, waiting).await.is_err() && is_flushing() {
            return Err(Fault::of(FaultId::MemoryFull, "an import waits until the running flush has ended"));
        }
        Ok(())
    }

    async fn push_batch(
        self: &Arc<Self>,
        tenant: &TenantId,
        batch: PushBatch,
        live: Option<&LivePush<'_>>,
        syncing: &mut Duration,
    ) -> Results {
        let count = batch.profiles.len();
        let (mut decoded, needs, _reservation) = match self.admit_batch(batch).await {
            Ok(admitted) => admitted,
            Err(fault) => return refuse_all(count, &fault),
        };
        let max_series = live.and_then(|_| (self.max_series)(tenant));
        let guard = self.enter();
        let dropped: Vec<_> =
            decoded.iter_mut().map(|one| self.admit_series(tenant, one, &guard.0, max_series)).collect();
        let records: Vec<_> = decoded
            .iter()
            .filter_map(|d| d.as_ref().ok())
            .map(|(profile, _)| record::encode(guard.0.number, tenant, profile))
            .collect();
        let log_bytes = records.iter().flatten().map(|part| part.len() as u64).sum();
        let started = self.clock.monotonic_nanos();
        let logged = if records.is_empty() { Ok(()) } else { self.wal.append(records).await.map(drop) };
        *syncing += self.clock.since(started);
        self.copier.iter().for_each(LogCopier::logged);

        let profiles: Vec<&PushedProfile> = decoded.iter().flatten().map(|(profile, _)| profile).collect();
        let settled = match (logged, live) {
            (Ok(()), Some(live)) if !profiles.is_empty() => live.settle(&profiles).await,
            (Ok(()), _) => Ok(Vec::new()),
            (Err(fault), _) => Err(self.explain_log_failure(fault)),
        };
        let elsewhere = settled.unwrap_or_else(|fault| {
            decoded.iter_mut().filter(|d| d.is_ok()).for_each(|d| *d = Err(fault.again()));
            Vec::new()
        });

        let inline = needs <= MAX_INLINE_APPLY_BYTES
            && decoded.iter().flatten().all(|(profile, _)| guard.0.is_unlocked(tenant, profile));
        if inline {
            return self.apply(tenant, decoded, dropped, &elsewhere, &guard, log_bytes);
        }
        let store = self.clone();
        let tenant = tenant.clone();
        let applied = blocking(move || store.apply(&tenant, decoded, dropped, &elsewhere, &guard, log_bytes)).await;
        applied.unwrap_or_else(|fault| refuse_all(count, &fault))
    }

    /// Applies the limit of series, which may replace a profile by a fault. Returns the labels that it has lost.
    fn admit_series(&self, tenant: &TenantId, decoded: &mut Decoded, epoch: &Epoch, max: Option<u64>) -> DroppedLabels {
        let Ok((profile, normalized)) = decoded else { return DroppedLabels::default() };
        if profile.is_imported {
            return DroppedLabels::default();
        }
        let sample_labels = SampleLabels::of(normalized, &profile.series);
        match epoch.admit(tenant, &mut profile.series, &sample_labels, max) {
            Ok(admitted) => {
                if admitted.has_lost_threads {
                    self.observer.threads_dropped(tenant);
                }
                admitted.dropped
            }
            Err(fault) => {
                *decoded = Err(fault);
                DroppedLabels::default()
            }
        }
    }

    /// Waits for memory and decodes the profiles. Returns them with the maximum memory that they can take in heads.
    async fn admit_batch(&self, batch: PushBatch) -> Result<(Vec<Decoded>, usize, Reservation), Fault> {
        self.wait_for_space().await?;
        self.accepts()?;
        let PushBatch { mut profiles, mut needs } = batch;
        let max = self.config.max_push_memory_bytes;
        if needs > max / LARGE_PUSH_SHARE {
            let measure = move || {
                let needs = profiles.iter().map(|profile| needed_bytes(profile, max_growth_of_shared)).sum();
                (profiles, needs)
            };
            (profiles, needs) = blocking(measure).await?;
        }
        if needs > max {
            return Err(self.too_large(needs));
        }
        let undecoded = profiles.iter().filter(|p| p.decoded.is_none());
        let to_decode: usize = undecoded.map(|p| declared_bytes(&p.raw).max(p.raw.len())).sum();
        let make_room = |has_waited| self.cut_for_memory(has_waited);
        let admitted = admit(&self.budget, needs, self.memory_wait(), make_room).await;
        let lacking = if admitted.is_ok() { 0 } else { needs.min(self.budget.max_bytes() / FULL_SHARE) };
        self.lacking_bytes.store(lacking, Ordering::Relaxed);
        let reservation = admitted?;
        let decode_all = move || profiles.into_iter().map(decode_one).collect::<Vec<_>>();
        let decoded = if to_decode <= MAX_INLINE_DECODE_BYTES { decode_all() } else { blocking(decode_all).await? };
        Ok((decoded, needs, reservation))
    }

    /// Appends logged profiles to the heads, except those that are stored `elsewhere`. Blocks while a query reads one of these heads.
    fn apply(
        &self,
        tenant: &TenantId,
        decoded: Vec<Decoded>,
        dropped: Vec<DroppedLabels>,
        elsewhere: &[ProfileId],
        guard: &Guard,
        log_bytes: u64,
    ) -> Results {
        let mut full = false;
        let results = decoded
            .into_iter()
            .zip(dropped)
            .map(|(d, dropped)| {
                let (profile, normalized) = d?;
                if elsewhere.contains(&profile.profile_id) {
                    return Ok(Pushed::Duplicate);
                }
                let appended = guard.0.append(tenant, &profile, &normalized);
                full |= appended.as_ref().is_err_and(|f| f.kind == Kind::Unavailable);
                appended?;
                self.ids.lock().insert(profile.profile_id);
                self.observer.stored(tenant, profile.time_nanos);
                Ok(if dropped.is_empty() { Pushed::Stored } else { Pushed::StoredWithout(dropped) })
            })
            .collect();
        guard.0.count_log_bytes(log_bytes);
        self.cut_if_due(&guard.0, full);
        results
    }

    fn cut_if_due(&self, epoch: &Epoch, full: bool) {
        if full {
            self.cut(epoch, CutReason::Full);
        } else if epoch.head_bytes() >= self.config.max_head_bytes || epoch.log_bytes() >= self.config.max_replay_bytes
        {
            self.cut(epoch, CutReason::Size);
        } else if self.needs_flush_for_space() {
            self.wake_flusher.notify_one();
        }
    }

    /// Cuts the heads for a push that waits for memory. A running flush frees memory sooner, and so do other pushes if the
    /// heads are small. A cut would then only make a tiny block. A flush that fails, perhaps for one tenant, frees nothing.
    fn cut_for_memory(&self, has_waited: bool) {
        let (current, is_flushing) = {
            let state = self.state.read();
            (state.current.clone(), !state.flushing.is_empty())
        };
        let is_large = current.head_bytes() >= self.config.max_head_bytes / 2;
        let is_stuck = has_waited && self.has_flush_failed.load(Ordering::Acquire);
        if is_stuck || (!is_flushing && (has_waited || is_large)) {
            self.cut(&current, CutReason::Memory);
        }
    }

    fn too_large(&self, needs: usize) -> Fault {
        let max = self.config.max_push_memory_bytes;
        Fault::new(
            Kind::TooLarge,
            format!(
                "the profiles may take {needs} bytes of memory, and this process has {max} for profiles (memory_limit): send \
                 smaller ones, or give it more memory"
            ),
        )
    }

    fn accepts(&self) -> Result<(), Fault> {
        if self.is_closing() {
            return Err(Fault::of(
                FaultId::Stopping,
                "this ingester is shutting down: push to another one, or again in a moment",
            ));
        }
        self.copier.iter().try_for_each(LogCopier::accepts)?;
        let max = self.config.max_log_bytes;
        if self.wal.bytes() > max {
            self.cut_current(CutReason::Size);
            return Err(Fault::of(
                FaultId::LogFull,
                format!(
                    "the log holds more than {max} bytes that are not flushed: the bucket is down or too slow; try again \
                     later"
                ),
            ));
        }
        self.wal.ready().map_err(|fault| self.explain_log_failure(fault)).inspect_err(|_| {
            // If the disk is full, flushing the heads allows the log to be trimmed, which frees space.
            self.cut_current(CutReason::Size);
        })
    }
}

fn decode_one(mut profile: PushedProfile) -> Decoded {
    let normalized = match profile.decoded.take() {
        Some(mut normalized) => {
            source_version::note(&mut normalized.profile, &profile.series);
            normalized
        }
        None => Box::new(decode_logged(&profile)?),
    };
    Ok((profile, normalized))
}

/// Decodes and normalizes a profile with the options that are stored with it.
pub(crate) fn decode_logged(profile: &PushedProfile) -> Result<Normalized, Fault> {
    let decoded = decode(&profile.raw, profile.options.max_inflated_bytes as usize)?;
    let mut normalized = normalize(decoded, &profile.options);
    source_version::note(&mut normalized.profile, &profile.series);
    Ok(normalized)
}

/// Profiles that are stored together.
struct PushBatch {
    profiles: Vec<PushedProfile>,
    /// Maximum memory that they can take in heads.
    needs: usize,
}

/// Divides a push into batches that need at most `max_bytes`. A profile that needs more is in a separate batch.
fn batches(profiles: Vec<PushedProfile>, max_bytes: usize) -> Vec<PushBatch> {
    let mut batches = Vec::with_capacity(1);
    let mut batch = PushBatch { profiles: Vec::with_capacity(profiles.len()), needs: 0 };
    for profile in profiles {
        let needs = needed_bytes(&profile, max_growth);
        if !batch.profiles.is_empty() && batch.needs.saturating_add(needs) > max_bytes {
            batches.push(std::mem::replace(&mut batch, PushBatch { profiles: Vec::new(), needs: 0 }));
        }
        batch.profiles.push(profile);
        batch.needs = batch.needs.saturating_add(needs);
    }
    batches.extend(Some(batch).filter(|last| !last.profiles.is_empty()));
    batches
}

/// The maximum memory that a profile can take in heads, without the decoded copy that the caller may hold.
fn needed_bytes(profile: &PushedProfile, growth: fn(&Normalized, &[StoredSeries]) -> usize) -> usize {
    match &profile.decoded {
        Some(normalized) => growth(normalized, &profile.series),
        None => declared_bytes(&profile.raw).saturating_mul(MEMORY_PER_INFLATED_BYTE),
    }
}

pub(crate) fn refuse_all<T>(count: usize, fault: &Fault) -> Vec<Result<T, Fault>> {
    (0..count).map(|_| Err(fault.again())).collect()
}
