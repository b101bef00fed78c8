//! Verifies the summaries of a tenant.

use std::collections::BTreeSet;

use flamestore_block::read::BlockDamage;
use flamestore_block::{BlockCache, Ulid};
use flamestore_model::{Fault, Kind, TenantId, TimeRange};
use flamestore_summary::{Period, SummaryMeta, SummaryReader, summary_folder};

use crate::blocks::store::{Store, told};

/// Only the `meta.json` of each summary is cached.
const CACHE_BYTES: u64 = 1 << 20;

/// Reads the summaries that overlap a range, also those that the index does not list, and returns their number.
pub(super) async fn verify(
    store: &Store,
    tenant: &TenantId,
    range: TimeRange,
    damages: &mut Vec<BlockDamage>,
) -> Result<usize, Fault> {
    let bucket = store.bucket();
    let cache = BlockCache::new(CACHE_BYTES);
    let mut count = 0;
    let listed = store.index(tenant).latest().await?.snapshot.map(|index| index.summaries).unwrap_or_default();
    for period in Period::ALL {
        let names = bucket.list_dirs(&format!("{tenant}/{}", period.folder())).await?;
        let ulids = names.iter().filter_map(|name| Ulid::parse(name));
        let mut found = BTreeSet::new();
        for ulid in ulids.filter(|ulid| period.window_of(*ulid).overlaps(range)) {
            let folder = summary_folder(tenant, period, ulid);
            match SummaryMeta::read(bucket, &folder).await {
                // It is being written or deleted.
                Err(fault) if fault.kind == Kind::NotFound => continue,
                Err(fault) if fault.is_data_loss() => {
                    damages.push(BlockDamage {
                        object: format!("{folder}/meta.json"),
                        bytes: None,
                        what: told(&fault),
                    });
                }
                meta => {
                    let meta = meta?;
                    let reader = SummaryReader::open(bucket.clone(), tenant, &meta.summary, cache.clone()).await?;
                    reader.verify(damages).await?;
                    for part in &meta.parts {
                        match SummaryReader::open_part(bucket, tenant, period, part, &cache).await {
                            Err(fault) if fault.is_data_loss() => {
                                let object = format!("{}/meta.json", part.folder(tenant, period));
                                damages.push(BlockDamage { object, bytes: None, what: told(&fault) });
                            }
                            reader => reader?.verify(damages).await?,
                        }
                    }
                }
            }
            found.insert(ulid.unix_ms());
            count += 1;
        }
        // A backup can have the successor of a listed summary, which the cleanup then lists.
        let needed = listed.iter().filter(|it| it.period == period && !it.is_empty && it.window().overlaps(range));
        for info in needed.filter(|info| !found.contains(&info.ulid.unix_ms())) {
            let object = summary_folder(tenant, period, info.ulid);
            damages.push(BlockDamage { object, bytes: None, what: "the index lists it, and it is gone".into() });
        }
    }
    Ok(count)
}
