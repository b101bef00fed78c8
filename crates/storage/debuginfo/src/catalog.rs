//! The content of the catalog of a tenant, and the keys of its objects.

use std::collections::BTreeMap;
use std::ops::Range;

use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_objstore::document::{Document, EditLocks, WriteLimit};
use flamestore_symtab::Quality;
use serde::{Deserialize, Serialize};

use crate::FileState;

/// The folder of all these objects. It is not a valid tenant id, so no version takes it for a tenant.
pub const FOLDER: &str = "debug-info@flamestore";
/// Bound of the versions of one catalog, which stay in the bucket for an hour.
const MAX_WRITTEN_BYTES_PER_HOUR: u64 = 8 << 30;
/// Memory of an entry without its labels.
const ENTRY_BYTES: usize = 400;

/// Both maps have build ids as their keys.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Catalog {
    pub(crate) files: BTreeMap<String, Stored>,
    pub(crate) uploads: BTreeMap<String, Pending>,
}

/// A client's description of a file. Nothing in it is checked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct FileLabels {
    #[serde(skip_serializing_if = "String::is_empty")]
    pub name: String,
    #[serde(skip_serializing_if = "String::is_empty")]
    pub go_build_id: String,
    /// A hash of the content, which eBPF agents send. Unlike the build id, it changes when the file is stripped.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub otel_file_id: String,
    /// The number of `FileMetadata.Type`.
    #[serde(rename = "type")]
    pub file_type: i32,
}

/// A file that was converted to a lookup table.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Stored {
    pub file: FileLabels,
    #[serde(flatten, with = "stored_quality")]
    pub quality: Quality,
    pub file_bytes: u64,
    pub table_bytes: u64,
    pub started_ms: i64,
    pub finished_ms: i64,
    /// The last recorded use by a query or an offer.
    pub used_ms: i64,
    /// Random. It is part of the key of the table.
    pub(crate) version: u64,
    /// The bytes of the index in the table.
    pub(crate) index: Range<u64>,
    /// The fingerprints of the offers without a quality that were uploaded, so that they are not accepted forever.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) offers: Vec<u32>,
    /// The end of the last upload, even if its file was not better.
    pub(crate) offered_ms: i64,
}

/// An accepted offer whose file is not stored.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Pending {
    pub(crate) file: FileLabels,
    pub(crate) fingerprint: u32,
    /// As the client has announced it, [`for_old_readers`].
    pub(crate) quality: Option<Quality>,
    pub(crate) force: bool,
    pub(crate) started_ms: i64,
    pub(crate) state: PendingState,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum PendingState {
    Running,
    /// Another attempt may succeed.
    Failed,
    /// The same file would be refused again.
    Refused,
}

/// Version 0.2 refuses a catalog with a quality that it does not know.
pub(crate) fn for_old_readers(quality: Quality) -> Quality {
    if quality == Quality::PartialDwarf { Quality::Symbols } else { quality }
}

mod stored_quality {
    use serde::{Deserializer, Serializer};

    use super::{Deserialize, Quality, Serialize, for_old_readers};

    #[derive(Serialize, Deserialize)]
    struct Fields {
        quality: Quality,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        partial_dwarf: bool,
    }

    pub(super) fn serialize<S: Serializer>(quality: &Quality, serializer: S) -> Result<S::Ok, S::Error> {
        Fields { quality: for_old_readers(*quality), partial_dwarf: *quality == Quality::PartialDwarf }
            .serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Quality, D::Error> {
        let Fields { quality, partial_dwarf } = Fields::deserialize(deserializer)?;
        Ok(if partial_dwarf { Quality::PartialDwarf } else { quality })
    }
}

impl Catalog {
    /// Estimates the memory.
    pub(crate) fn bytes(&self) -> usize {
        let labels = self.files.values().map(|stored| &stored.file).chain(self.uploads.values().map(|p| &p.file));
        labels.map(|file| ENTRY_BYTES + file.name.len() + file.go_build_id.len() + file.otel_file_id.len()).sum()
    }
}

impl From<&Pending> for FileState {
    fn from(pending: &Pending) -> Self {
        FileState::Uploading { file: pending.file.clone(), started_ms: pending.started_ms }
    }
}

pub(crate) fn document<'a>(bucket: &'a Bucket, locks: &'a EditLocks, tenant: &'a TenantId) -> Document<'a> {
    let folder = |tenant: &TenantId| format!("{FOLDER}/{tenant}/catalog");
    Document { bucket, locks, tenant, folder, name: "catalog", what: "the catalog of debug information" }
}

pub(crate) fn write_limit(now_ms: i64) -> WriteLimit {
    WriteLimit { bytes_per_hour: MAX_WRITTEN_BYTES_PER_HOUR, now_ms }
}

/// Replaces the fault of [`write_limit`], whose message names a limit of settings.
pub(crate) fn without_settings_limit(fault: Fault) -> Fault {
    match fault.id {
        FaultId::TooManyChanges => Fault::unavailable(
            "the catalog of debug information has changed too often in the last hour: upload fewer files at a time",
        ),
        _ => fault,
    }
}

pub(crate) fn tables_folder(tenant: &TenantId) -> String {
    format!("{FOLDER}/{tenant}/tables")
}

pub(crate) fn table_key(tenant: &TenantId, build_id: &str, version: u64) -> String {
    format!("{}/{build_id}.{version}", tables_folder(tenant))
}
