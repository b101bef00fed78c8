//! Decides whether a client should upload a file.

use flamestore_limits::Limits;
use flamestore_model::{BuildId, Fault};
use flamestore_symtab::Quality;

use crate::catalog::{Catalog, FileLabels, Pending, PendingState, Stored, for_old_readers};
use crate::downloads::Artifact;
use crate::retention::{apart_ms, displaced, is_forgotten};

/// Longer labels are cut.
const MAX_LABEL_BYTES: usize = 255;
/// Bound of the uploads in a catalog that are in progress or have failed.
const MAX_PENDING: usize = 1000;
/// Bound of the uploads without a quality for one stored build id.
pub(crate) const MAX_OFFERS: usize = 16;
/// Equal offers without a file id may be different files, such as a stripped and an unstripped one with the same name. They
/// are accepted this many times, with this pause.
const MAX_EQUAL_OFFERS: usize = 3;
const EQUAL_OFFER_PAUSE_MS: i64 = 60_000;

/// A file that can be uploaded.
#[derive(Debug, Clone)]
pub struct Offer {
    file: FileLabels,
    quality: Option<Quality>,
    force: bool,
    fingerprint: u32,
    /// Whether the same fingerprint means the same content.
    is_exact: bool,
}

/// The answer to an [`Offer`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    FirstSeen,
    /// An earlier upload has not ended in time.
    Stale,
    /// The file is, or may be, better than the stored one.
    MayBeBetter,
    Forced,
    InProgress,
    AlreadyStored,
    /// The same file was refused within the last day.
    RefusedBefore,
}

impl Decision {
    pub fn should_upload(self) -> bool {
        matches!(self, Self::FirstSeen | Self::Stale | Self::MayBeBetter | Self::Forced)
    }
}

/// The circumstances of a decision.
pub(crate) struct Rules<'a> {
    pub(crate) limits: &'a Limits,
    pub(crate) now_ms: i64,
    pub(crate) stale_after_ms: i64,
}

impl Rules<'_> {
    fn is_in_progress(&self, pending: &Pending) -> bool {
        pending.state == PendingState::Running && apart_ms(self.now_ms, pending.started_ms) < self.stale_after_ms
    }
}

impl Offer {
    /// `quality` is `None` if the client has not inspected the file. `force` replaces a better file too.
    pub fn new(mut file: FileLabels, quality: Option<Quality>, force: bool) -> Self {
        for label in [&mut file.name, &mut file.go_build_id, &mut file.otel_file_id] {
            label.truncate(label.floor_char_boundary(MAX_LABEL_BYTES));
        }
        let is_exact = !file.otel_file_id.is_empty();
        let identity = if is_exact { &file.otel_file_id } else { &file.name };
        let fingerprint = crc32c::crc32c(format!("{}/{identity}", file.file_type).as_bytes());
        Offer { file, quality, force, fingerprint, is_exact }
    }

    pub(crate) fn of_debuginfod(artifact: Artifact, name: String) -> Self {
        let offer = Offer::new(FileLabels { name, ..FileLabels::default() }, None, false);
        Offer { fingerprint: artifact as u32, is_exact: true, ..offer }
    }

    pub(crate) fn may_improve(&self, stored: &Stored, now_ms: i64) -> bool {
        if let Some(quality) = self.quality {
            return quality > stored.quality;
        }
        let tries = stored.offers.iter().filter(|known| **known == self.fingerprint).count();
        let is_paused = apart_ms(now_ms, stored.offered_ms) < EQUAL_OFFER_PAUSE_MS;
        // A server may have got the shared file of dwz in the meantime.
        let may_be_completed =
            stored.quality == Quality::PartialDwarf && self.fingerprint == Artifact::Debuginfo as u32;
        let may_differ = tries == 0 || ((!self.is_exact || may_be_completed) && tries < MAX_EQUAL_OFFERS && !is_paused);
        stored.quality < Quality::Dwarf && stored.offers.len() < MAX_OFFERS && may_differ
    }

    /// Fails if the answer is yes and the tenant has no room for the file.
    pub(crate) fn decide(&self, catalog: &Catalog, build_id: &BuildId, rules: &Rules<'_>) -> Result<Decision, Fault> {
        let stored = catalog.files.get(build_id.as_str());
        let pending = catalog.uploads.get(build_id.as_str()).filter(|pending| !is_forgotten(pending, rules.now_ms));
        let is_same_file = |pending: &Pending| self.is_exact && pending.fingerprint == self.fingerprint;
        let decision = match pending {
            _ if self.force => Decision::Forced,
            _ if stored.is_some_and(|stored| !self.may_improve(stored, rules.now_ms)) => Decision::AlreadyStored,
            Some(other) if rules.is_in_progress(other) && self.quality.map(for_old_readers) <= other.quality => {
                Decision::InProgress
            }
            Some(other) if rules.is_in_progress(other) => Decision::MayBeBetter,
            Some(other) if other.state == PendingState::Running => Decision::Stale,
            Some(other) if other.state == PendingState::Refused && is_same_file(other) => Decision::RefusedBefore,
            _ if stored.is_some() => Decision::MayBeBetter,
            _ => Decision::FirstSeen,
        };
        if decision.should_upload() {
            displaced(catalog, build_id, 1, rules.limits, rules.now_ms)?;
        }
        Ok(decision)
    }

    /// Decides, and records the upload if the answer is yes.
    pub(crate) fn claim(
        &self,
        catalog: &mut Catalog,
        build_id: &BuildId,
        rules: &Rules<'_>,
    ) -> Result<Decision, Fault> {
        let decision = self.decide(catalog, build_id, rules)?;
        if !decision.should_upload() {
            return Ok(decision);
        }
        if catalog.uploads.len() >= MAX_PENDING && !catalog.uploads.contains_key(build_id.as_str()) {
            let ended = catalog.uploads.iter().filter(|(_, pending)| !rules.is_in_progress(pending));
            let oldest = ended.min_by_key(|(_, pending)| pending.started_ms).map(|(id, _)| id.clone());
            let busy =
                || format!("the tenant has {MAX_PENDING} uploads of debug information in progress: try again later");
            catalog.uploads.remove(&oldest.ok_or_else(|| Fault::unavailable(busy()))?);
        }
        let Offer { file, quality, force, fingerprint, .. } = self.clone();
        let (quality, started_ms, state) = (quality.map(for_old_readers), rules.now_ms, PendingState::Running);
        catalog.uploads.insert(build_id.to_string(), Pending { file, fingerprint, quality, force, started_ms, state });
        Ok(decision)
    }
}
