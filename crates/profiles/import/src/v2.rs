//! The objects of Pyroscope's second storage: `segments` or `blocks`, then `SHARD/TENANT/ULID/block.bin`. Each ends with its
//! own metadata, so the metastore is not needed.

use flamestore_model::Fault;
use prost::Message;

use crate::blob::{Place, Source};
use crate::bucket::{Dataset, SourceObject, SymbolPlaces, is_ulid, range_of_millis};
use crate::cursor::{Cursor, checked};
use crate::damaged;

const FORMAT: u32 = 1;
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
    /// 1 is an index of the other datasets.
    #[prost(uint32, tag = "9")]
    kind: u32,
}

pub(crate) fn find(source: &dyn Source, top: &str, shards: &[String]) -> Result<Vec<SourceObject>, Fault> {
    let mut objects = Vec::new();
    for shard in shards.iter().filter(|shard| ["segments", "blocks"].contains(&top) && shard.parse::<u32>().is_ok()) {
        for tenant in source.folders(&format!("{top}/{shard}"))? {
            let folder = format!("{top}/{shard}/{tenant}");
            let blocks = source.folders(&folder)?.into_iter().filter(|name| is_ulid(name));
            objects
                .extend(blocks.map(|block| SourceObject { key: format!("{folder}/{block}/block.bin"), tenant: None }));
        }
    }
    Ok(objects)
}

pub(crate) fn datasets(source: &dyn Source, key: &str) -> Result<Option<Vec<Dataset>>, Fault> {
    let Some(size) = source.size(key)? else { return Ok(None) };
    let tail = |bytes: u64| {
        let start = size.checked_sub(bytes).filter(|_| bytes <= MAX_METADATA_BYTES);
        source.read(key, start.ok_or_else(|| damaged("it is cut off"))?..size)
    };
    let length = Cursor(&tail(TRAILER_BYTES)?).u32()?;
    let end = tail(length + TRAILER_BYTES)?;
    let metadata = Metadata::decode(Cursor(checked(&end)?).take(length)?).map_err(damaged)?;
    if metadata.format != FORMAT {
        return Err(damaged(format!("its version {} is unknown", metadata.format)));
    }
    let dataset = |found: &DatasetMetadata| {
        let [profiles, series, symbols] = *found.offsets.as_slice() else { return None };
        let end = profiles.checked_add(found.bytes)?;
        let place = |range| Place { key: key.to_owned(), range: Some(range) };
        let text = |at: u32| metadata.strings.get(at as usize).filter(|text| text.len() <= 2048).cloned();
        let dataset = Dataset {
            tenant: text(found.tenant)?,
            service: Some(text(found.service)?),
            range: range_of_millis(found.first_ms, found.last_ms),
            bytes: found.bytes,
            profiles: place(profiles..series),
            series: place(series..symbols),
            symbols: SymbolPlaces::Runs(place(symbols..end)),
        };
        (found.kind == 0 && [profiles, series, symbols, end, size].is_sorted()).then_some(dataset)
    };
    let datasets = metadata.datasets.iter().filter(|found| found.kind != 1).map(dataset).collect::<Option<_>>();
    datasets.map(Some).ok_or_else(|| damaged("it has a dataset of an unknown form"))
}
