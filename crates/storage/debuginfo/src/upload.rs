//! The steps of an upload: the offer, and the file with its entry in the catalog.

use std::sync::Arc;

use flamestore_limits::Limits;
use flamestore_model::{BuildId, Fault, FaultId, Kind, TenantId};
use flamestore_symtab::{Companion, Link, Quality};
use tokio::runtime::Handle;

use crate::catalog::{Catalog, Pending, PendingState, Stored, table_key};
use crate::catalogs::{Catalogs, TenantCatalog};
use crate::convert::{Converter, IncomingFile};
use crate::downloads::{Artifact, DebugFileServer, ServerAnswer};
use crate::offer::{Decision, MAX_OFFERS, Offer, Rules};
use crate::retention::displaced;
use crate::{DebuginfoConfig, DebuginfoParts, millis};

/// Versions have 53 bits, so that every JSON parser reads them exactly.
const UNUSED_VERSION_BITS: u32 = 11;

/// The result of an upload without an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Uploaded {
    Stored,
    /// The stored table is as good, and stays.
    NotBetter,
    /// No offer of the build id was accepted. The file was not read.
    NotOffered,
}

pub(crate) struct Uploads {
    parts: Arc<DebuginfoParts>,
    catalogs: Arc<Catalogs>,
    pub(crate) converter: Converter,
}

/// An upload that has failed, and the state in which it leaves its offer.
struct Failure(Fault, PendingState);

impl From<Fault> for Failure {
    fn from(fault: Fault) -> Self {
        let is_over_limit = matches!(fault.kind, Kind::TooLarge | Kind::Limited);
        Failure(fault, if is_over_limit { PendingState::Refused } else { PendingState::Failed })
    }
}

impl Uploads {
    pub(crate) fn new(config: DebuginfoConfig, parts: Arc<DebuginfoParts>, catalogs: Arc<Catalogs>) -> Self {
        Uploads { converter: Converter::new(config, parts.clone()), parts, catalogs }
    }

    fn stale_after_ms(&self) -> i64 {
        let DebuginfoConfig { receive_timeout, convert_timeout, .. } = self.converter.config;
        millis(receive_timeout.saturating_add(convert_timeout))
    }

    /// Decides on an offer without recording it.
    pub(crate) async fn decide(&self, tenant: &TenantId, build_id: &BuildId, offer: &Offer) -> Result<Decision, Fault> {
        let catalog = self.catalogs.of(tenant);
        let snapshot = catalog.current().await?;
        if let Some(stored) = snapshot.catalog.files.get(build_id.as_str()) {
            catalog.note_use(&Handle::current(), build_id, stored);
        }
        let (limits, now_ms) = (self.parts.overrides.of(tenant), self.parts.clock.now_millis());
        let rules = Rules { limits: &limits, now_ms, stale_after_ms: self.stale_after_ms() };
        offer.decide(&snapshot.catalog, build_id, &rules)
    }

    pub(crate) async fn offer(&self, tenant: &TenantId, build_id: &BuildId, offer: Offer) -> Result<Decision, Fault> {
        // Most offers are declined, which needs no write.
        let decision = self.decide(tenant, build_id, &offer).await?;
        if !decision.should_upload() {
            return Ok(decision);
        }
        let (limits, now_ms) = (self.parts.overrides.of(tenant), self.parts.clock.now_millis());
        let (build_id, stale_after_ms) = (build_id.clone(), self.stale_after_ms());
        let claim = move |catalog: &mut Catalog| {
            offer.claim(catalog, &build_id, &Rules { limits: &limits, now_ms, stale_after_ms })
        };
        self.catalogs.of(tenant).edit(claim).await
    }

    /// `source` is the server from which the file comes, if any.
    pub(crate) async fn upload(
        &self,
        tenant: &TenantId,
        build_id: &BuildId,
        file: IncomingFile,
        source: Option<&dyn DebugFileServer>,
    ) -> Result<Uploaded, Fault> {
        let catalog = self.catalogs.of(tenant);
        let snapshot = catalog.current().await?;
        let Some(pending) = snapshot.catalog.uploads.get(build_id.as_str()).cloned() else {
            return Ok(Uploaded::NotOffered);
        };
        let to_beat = snapshot.catalog.files.get(build_id.as_str()).filter(|_| !pending.force).map(|old| old.quality);
        drop(snapshot);
        let result = match self.store(&catalog, build_id, &pending, to_beat, file, source).await {
            Ok(uploaded) => Ok(uploaded),
            Err(Failure(fault, state)) => {
                release(&catalog, build_id.clone(), pending, state).await;
                Err(fault)
            }
        };
        self.parts.observer.uploaded(tenant, result.as_ref().copied());
        result
    }

    async fn store(
        &self,
        catalog: &Arc<TenantCatalog>,
        build_id: &BuildId,
        pending: &Pending,
        to_beat: Option<Quality>,
        file: IncomingFile,
        source: Option<&dyn DebugFileServer>,
    ) -> Result<Uploaded, Failure> {
        let (tenant, limits) = (&catalog.tenant, self.parts.overrides.of(&catalog.tenant));
        let mut received = self.converter.receive(tenant, file, limits.max_debug_info_size_bytes).await?;
        check_build_id(received.info.build_id.as_ref(), build_id)?;
        // Distributions serve the shared file of dwz under a build id of its own.
        if let (Some(source), Some(Link { companion: Companion::Shared(id), .. })) =
            (source, received.info.missing.clone())
        {
            let fetch = async {
                match source.fetch(&id, Artifact::Debuginfo).await {
                    ServerAnswer::Found(shared) => Ok(shared.file),
                    ServerAnswer::Missing => Err(Fault::unavailable("the server does not have it")),
                    ServerAnswer::Failed(fault) | ServerAnswer::Down(fault) => Err(fault),
                }
            };
            if let Err(fault) =
                self.converter.add_companion(&mut received, fetch, limits.max_debug_info_size_bytes).await
            {
                tracing::warn!(server = %source, %build_id, shared = %id, %fault, "cannot get the shared file of dwz; the DWARF is partial");
            }
        }
        let Some(quality) = received.info.quality else {
            let message = "the file has neither DWARF, nor a Go table, nor symbols: upload it before it is stripped";
            return Err(Failure(Fault::of(FaultId::DebugFileUnusable, message), PendingState::Refused));
        };
        let mut new = None;
        if Some(quality) > to_beat {
            let file_bytes = received.info.size_bytes;
            let table = self.converter.convert(received).await.map_err(|fault| match fault.kind {
                Kind::Unavailable => Failure(fault, PendingState::Failed),
                _ => Failure(fault, PendingState::Refused),
            })?;
            let version = self.parts.rng.next_u64() >> UNUSED_VERSION_BITS;
            self.converter.put(&table_key(tenant, build_id.as_str(), version), &table).await?;
            let now_ms = self.parts.clock.now_millis();
            new = Some(Stored {
                file: pending.file.clone(),
                quality: table.quality,
                file_bytes,
                table_bytes: table.bytes,
                started_ms: pending.started_ms,
                finished_ms: now_ms,
                used_ms: now_ms,
                version,
                index: table.index.clone(),
                offers: Vec::new(),
                offered_ms: now_ms,
            });
        }
        let (id, pending, now_ms) = (build_id.clone(), pending.clone(), self.parts.clock.now_millis());
        let change = move |catalog: &mut Catalog| finish(catalog, &id, &pending, new.as_ref(), &limits, now_ms);
        let uploaded = catalog.edit(change).await?;
        if uploaded == Uploaded::Stored {
            tracing::info!(%tenant, %build_id, quality = quality.as_str(), "debug information stored");
        }
        Ok(uploaded)
    }
}

fn check_build_id(found: Option<&BuildId>, announced: &BuildId) -> Result<(), Fault> {
    let message = match found {
        Some(found) if found == announced => return Ok(()),
        Some(found) => format!("the file has the GNU build id {found}, not {announced}"),
        None => format!("the file has no GNU build id, but {announced} was announced: link it with --build-id"),
    };
    Err(Fault::of(FaultId::DebugFileUnusable, message))
}

/// Lists a new table if it is better than the stored one, and ends the upload. A table that is no longer listed stays in the
/// bucket until the sweep, because other processes may still read it.
fn finish(
    catalog: &mut Catalog,
    build_id: &BuildId,
    pending: &Pending,
    new: Option<&Stored>,
    limits: &Limits,
    now_ms: i64,
) -> Result<Uploaded, Fault> {
    let id = build_id.as_str();
    let old_quality = catalog.files.get(id).map(|old| old.quality);
    let new = new.filter(|new| pending.force || Some(new.quality) > old_quality);
    if let Some(new) = new {
        for unused in displaced(catalog, build_id, new.table_bytes, limits, now_ms)? {
            catalog.files.remove(&unused);
        }
        let offers = catalog.files.remove(id).map(|old| old.offers).unwrap_or_default();
        catalog.files.insert(id.to_owned(), Stored { offers, ..new.clone() });
    }
    let Some(stored) = catalog.files.get_mut(id) else {
        return Err(Fault::unavailable("the stored file was deleted during the upload: upload again"));
    };
    stored.offered_ms = now_ms;
    if pending.quality.is_none() && stored.offers.len() < MAX_OFFERS {
        stored.offers.push(pending.fingerprint);
    }
    if own(catalog, build_id, pending).is_some() {
        catalog.uploads.remove(id);
    }
    Ok(if new.is_some() { Uploaded::Stored } else { Uploaded::NotBetter })
}

/// Returns the entry of an upload, unless another offer has replaced it.
fn own<'a>(catalog: &'a mut Catalog, build_id: &BuildId, pending: &Pending) -> Option<&'a mut Pending> {
    let listed = catalog.uploads.get_mut(build_id.as_str())?;
    (*listed == Pending { state: listed.state, ..pending.clone() }).then_some(listed)
}

/// Lets the next offer start at once. The entry stays, so that the client may also repeat only its file.
async fn release(catalog: &Arc<TenantCatalog>, build_id: BuildId, pending: Pending, state: PendingState) {
    let change = move |catalog: &mut Catalog| {
        if let Some(listed) = own(catalog, &build_id, &pending) {
            listed.state = state;
        }
        Ok(())
    };
    if let Err(fault) = catalog.edit(change).await {
        tracing::warn!(tenant = %catalog.tenant, %fault, "cannot record a failed upload of debug information; it stays in progress until it is stale");
    }
}
