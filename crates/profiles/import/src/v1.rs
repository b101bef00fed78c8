//! The blocks of Pyroscope's first storage: `TENANT/phlaredb/ULID/` in a bucket, and `TENANT/local/ULID/` in a data folder.

use flamestore_model::Fault;
use serde::Deserialize;

use crate::blob::{Place, Source};
use crate::bucket::{Dataset, SymbolPlaces, range_of_millis};
use crate::damaged;

const VERSION: u64 = 3;
const MAX_META_BYTES: u64 = 8 << 20;
/// Keeps sums of the sizes that blocks claim from overflowing.
const MAX_BLOCK_BYTES: u64 = 1 << 40;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Meta {
    version: u64,
    /// In seconds.
    min_time: f64,
    max_time: f64,
    #[serde(default)]
    files: Vec<FileMeta>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct FileMeta {
    rel_path: String,
    #[serde(default)]
    size_bytes: u64,
}

/// Whether this folder of a tenant has its blocks.
pub(crate) fn has_blocks(name: &str) -> bool {
    name == "phlaredb" || name == "local"
}

pub(crate) fn has_deleted_tenant(source: &dyn Source, folder: &str) -> Result<bool, Fault> {
    Ok(source.size(&format!("{folder}/markers/tenant-deletion-mark.json"))?.is_some())
}

pub(crate) fn is_marked_for_deletion(source: &dyn Source, block: &str) -> Result<bool, Fault> {
    Ok(source.size(&format!("{block}/deletion-mark.json"))?.is_some())
}

pub(crate) fn dataset(source: &dyn Source, block: &str, tenant: &str) -> Result<Option<Dataset>, Fault> {
    let file = |name: &str| Place { key: format!("{block}/{name}"), range: None };
    if is_marked_for_deletion(source, block)? {
        return Ok(None);
    }
    let meta = file("meta.json");
    let range = Some(meta.range(source)?).filter(|range| (1..=MAX_META_BYTES).contains(&range.end));
    let meta = source.read(&meta.key, range.ok_or_else(|| damaged("meta.json is empty or too large"))?)?;
    let meta: Meta = serde_json::from_slice(&meta).map_err(|error| damaged(format!("meta.json: {error}")))?;
    if meta.version != VERSION {
        return Err(damaged(format!("meta.json: the version {} is unknown", meta.version)));
    }
    let read = meta.files.iter().filter(|file| !file.rel_path.ends_with("_sum.parquet"));
    let tables = ["locations", "mappings", "functions", "strings"].map(|name| file(&format!("symbols/{name}.parquet")));
    let directory = file("symbols/index.symdb");
    let trees = file("symbols/stacktraces.symdb");
    Ok(Some(Dataset {
        tenant: tenant.to_owned(),
        service: None,
        range: range_of_millis((meta.min_time * 1e3).round() as i64, (meta.max_time * 1e3).round() as i64),
        bytes: read.map(|file| file.size_bytes).fold(0, u64::saturating_add).min(MAX_BLOCK_BYTES),
        profiles: file("profiles.parquet"),
        series: file("index.tsdb"),
        symbols: SymbolPlaces::Tables { directory, trees, tables: tables.into() },
    }))
}
