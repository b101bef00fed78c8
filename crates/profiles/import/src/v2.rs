//! The objects of Pyroscope's second storage: `segments` or `blocks`, then `SHARD/TENANT/ULID/block.bin`. Each ends with its
//! own metadata, so the metastore is not needed.

use flamestore_model::Fault;
use prost::Message;

use crate::blob::{Place, Source};
use crate::bucket::{Dataset, ObjectParts, SymbolPlaces, UnknownDataset, range_of_millis};
use crate::cursor::{Cursor, checked};
use crate::damaged;

const FORMAT: u32 = 1;
const KIND_PROFILES: u32 = 0;
/// An index of the other datasets.
const KIND_INDEX: u32 = 1;
/// The length of the metadata, and a checksum.
const TRAILER_BYTES: u64 = 8;
const MAX_METADATA_BYTES: u64 = 4 << 20;

#[derive(Message)]
struct Metadata {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(message, repeated, tag = "10")]
    datasets: Vec<DatasetMetadata>,
    #[prost(string, repeated, tag = "11")]
    strings: Vec<String>,
}

#[derive(Message)]
struct DatasetMetadata {
    #[prost(uint32, tag = "1")]
    tenant: u32,
    #[prost(uint32, tag = "2")]
    service: u32,
    #[prost(int64, tag = "3")]
    first_ms: i64,
    #[prost(int64, tag = "4")]
    last_ms: i64,
    /// Of the profiles, the series and the symbols.
    #[prost(uint64, repeated, tag = "5")]
    offsets: Vec<u64>,
    #[prost(uint64, tag = "6")]
    bytes: u64,
    #[prost(uint32, tag = "9")]
    kind: u32,
}

pub(crate) fn is_shard(top: &str, name: &str) -> bool {
    ["segments", "blocks"].contains(&top) && name.parse::<u32>().is_ok()
}

pub(crate) fn parts(source: &dyn Source, key: &str) -> Result<Option<ObjectParts>, Fault> {
    let Some(size) = source.size(key)? else { return Ok(None) };
    let no_metadata = || {
        damaged("it does not end with valid metadata: it is cut off, changed, or from an experimental version of 2024")
    };
    let tail = |bytes: u64| {
        let start = size.checked_sub(bytes).filter(|_| bytes <= MAX_METADATA_BYTES);
        source.read(key, start.ok_or_else(no_metadata)?..size)
    };
    let length = Cursor(&tail(TRAILER_BYTES)?).u32()?;
    let end = tail(length + TRAILER_BYTES)?;
    let metadata =
        Metadata::decode(Cursor(checked(&end).map_err(|_| no_metadata())?).take(length)?).map_err(damaged)?;
    if metadata.format != FORMAT {
        return Err(damaged(format!("its version {} is unknown", metadata.format)));
    }
    let text = |at: u32| metadata.strings.get(at as usize).filter(|text| text.len() <= 2048).cloned();
    let dataset = |found: &DatasetMetadata| {
        let [profiles, series, symbols] = *found.offsets.as_slice() else { return None };
        let end = profiles.checked_add(found.bytes)?;
        let place = |range| Place { key: key.to_owned(), range: Some(range) };
        let dataset = Dataset {
            tenant: text(found.tenant)?,
            service: Some(text(found.service)?),
            range: range_of_millis(found.first_ms, found.last_ms),
            bytes: found.bytes,
            profiles: place(profiles..series),
            series: place(series..symbols),
            symbols: SymbolPlaces::Runs(place(symbols..end)),
        };
        [profiles, series, symbols, end, size].is_sorted().then_some(dataset)
    };
    let mut parts = ObjectParts::default();
    for found in &metadata.datasets {
        match found.kind {
            KIND_PROFILES => {
                parts.datasets.push(dataset(found).ok_or_else(|| damaged("it has a dataset of an unknown form"))?)
            }
            KIND_INDEX => {}
            kind => {
                parts.unknown.push(UnknownDataset { kind, tenant: text(found.tenant).filter(|name| !name.is_empty()) })
            }
        }
    }
    Ok(Some(parts))
}
