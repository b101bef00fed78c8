//! The objects of a bucket and their datasets.

use flamestore_model::{Fault, TimeRange};

use crate::blob::{Place, Source};
use crate::{damaged, table, v1, v2};

/// A block of v1, which is a folder, or a segment or block of v2.
#[derive(Debug, Clone)]
pub struct SourceObject {
    pub key: String,
    /// Only a block of v1 has its tenant in its key.
    pub tenant: Option<String>,
}

/// The profiles of a tenant in an object.
#[derive(Debug, Clone)]
pub struct Dataset {
    pub tenant: String,
    /// `None` if it can have several.
    pub service: Option<String>,
    pub range: TimeRange,
    pub bytes: u64,
    pub(crate) profiles: Place,
    pub(crate) series: Place,
    pub(crate) symbols: SymbolPlaces,
}

#[derive(Debug, Clone)]
pub(crate) enum SymbolPlaces {
    Runs(Place),
    Tables { directory: Place, trees: Place, tables: Box<[Place; 4]> },
}

/// A dataset of a kind that a newer version may have added.
#[derive(Debug)]
pub struct UnknownDataset {
    pub kind: u32,
    /// `None` if it names none.
    pub tenant: Option<String>,
}

#[derive(Debug, Default)]
pub struct ObjectParts {
    pub datasets: Vec<Dataset>,
    pub unknown: Vec<UnknownDataset>,
}

impl SourceObject {
    /// Returns `None` if the object is gone, incomplete, or marked for deletion. Another one may then have its profiles.
    pub fn parts(&self, source: &dyn Source) -> Result<Option<ObjectParts>, Fault> {
        let only = |dataset| ObjectParts { datasets: vec![dataset], unknown: Vec::new() };
        let found = match &self.tenant {
            Some(tenant) => v1::dataset(source, &self.key, tenant).map(|found| found.map(only)),
            None => v2::parts(source, &self.key),
        };
        found.or_else(|fault| if fault.kind == flamestore_model::Kind::NotFound { Ok(None) } else { Err(fault) })
    }

    /// The readable ones of [`SourceObject::parts`].
    pub fn datasets(&self, source: &dyn Source) -> Result<Option<Vec<Dataset>>, Fault> {
        Ok(self.parts(source)?.map(|parts| parts.datasets))
    }

    pub fn is_marked_for_deletion(&self, source: &dyn Source) -> Result<bool, Fault> {
        Ok(self.tenant.is_some() && v1::is_marked_for_deletion(source, &self.key)?)
    }
}

impl Dataset {
    /// Reads only the footer of the table.
    pub fn count_profiles(&self, source: &dyn Source) -> Result<u64, Fault> {
        let key = &self.profiles.key;
        let range = self.profiles.range(source)?;
        let before = |end: u64, bytes: u64| {
            let start = end.checked_sub(bytes).filter(|start| (range.start..end).contains(start));
            source.read(key, start.ok_or_else(|| damaged("the profiles are cut off"))?..end)
        };
        let footer = before(range.end.saturating_sub(8), table::footer_bytes(&before(range.end, 8)?)?)?;
        Ok(table::metadata(&footer)?.file_metadata().num_rows().max(0) as u64)
    }
}

/// Both times are rounded in the metadata.
pub(crate) fn range_of_millis(first: i64, last: i64) -> TimeRange {
    let nanos = |millis: i64, more: i64| millis.saturating_add(more).saturating_mul(1_000_000);
    TimeRange { from_nanos: nanos(first, -1), to_nanos: nanos(last, 1) }
}
