//! Finds and opens the parts of a divided summary.

use std::sync::Arc;

use flamestore_block::Shard;
use flamestore_block::read::BlockCache;
use flamestore_block::tables::{DecodedKey, TableFolder};
use flamestore_flamegraph::summary::Section;
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use futures::{StreamExt, TryStreamExt};

use super::SummaryReader;
use crate::info::{Period, SUMMARY_VERSION, SummaryInfo, SummaryMeta, summary_folder};
use crate::part::Part;

/// Number of parts of a summary that are read concurrently.
const PARALLEL_PARTS: usize = 32;
const PARTS: DecodedKey = DecodedKey { name: "parts", variant: None };

impl SummaryReader {
    /// Returns the sorted parts of a summary. One that is not divided has none.
    pub async fn parts(
        bucket: &Bucket,
        tenant: &TenantId,
        info: &SummaryInfo,
        cache: &Arc<BlockCache>,
    ) -> Result<Arc<[Part]>, Fault> {
        if !info.is_divided() {
            return Ok(Arc::default());
        }
        let no_files = Box::pin(async { Ok(Vec::new()) });
        let parent = info.period.folder().into();
        let folder = TableFolder::open(bucket.clone(), tenant, parent, info.ulid, cache.clone(), no_files).await?;
        let read = Box::pin(async {
            let meta = SummaryMeta::read(bucket, &summary_folder(tenant, info.period, info.ulid)).await?;
            Ok(Arc::<[Part]>::from(meta.parts))
        });
        folder.decoded(PARTS, read, |parts: &Arc<[Part]>| parts.iter().map(Part::bytes).sum()).await
    }

    pub async fn open_part(
        bucket: &Bucket,
        tenant: &TenantId,
        period: Period,
        part: &Part,
        cache: &Arc<BlockCache>,
    ) -> Result<Self, Fault> {
        let list = Box::pin(async { Ok(SummaryMeta::read(bucket, &part.folder(tenant, period)).await?.files) });
        let parent = format!("{}/{}", period.parts_folder(), part.draft).into();
        let files = TableFolder::open(bucket.clone(), tenant, parent, part.ulid, cache.clone(), list).await?;
        Ok(SummaryReader { files, id: part.ulid, version: SUMMARY_VERSION })
    }

    /// Opens a whole summary, or the parts of a divided one that may have services of a range.
    pub async fn open_range(
        bucket: &Bucket,
        tenant: &TenantId,
        info: &SummaryInfo,
        services: &Shard,
        cache: &Arc<BlockCache>,
    ) -> Result<Vec<Self>, Fault> {
        if !info.is_divided() {
            return Ok(vec![Self::open(bucket.clone(), tenant, info, cache.clone()).await?]);
        }
        let parts = Self::parts(bucket, tenant, info, cache).await?;
        let needed = parts.iter().filter(|part| part.may_have(services));
        let opened = Vec::from_iter(needed.map(|part| Self::open_part(bucket, tenant, info.period, part, cache)));
        futures::stream::iter(opened).buffered(PARALLEL_PARTS).try_collect().await
    }
}

/// Runs a read of sections for each of some sorted parts. Returns all sections, sorted by profile type and service.
pub async fn join_sections(
    reads: Vec<impl Future<Output = Result<Arc<[Section]>, Fault>>>,
) -> Result<Arc<[Section]>, Fault> {
    let by_part: Vec<Arc<[Section]>> = futures::stream::iter(reads).buffered(PARALLEL_PARTS).try_collect().await?;
    if let [only] = &by_part[..] {
        return Ok(only.clone());
    }
    let of_parts = by_part.iter().flat_map(|sections| sections.chunk_by(|a, b| a.profile_type == b.profile_type));
    let mut by_type = Vec::from_iter(of_parts);
    by_type.sort_by(|a, b| a[0].profile_type.cmp(&b[0].profile_type));
    Ok(by_type.into_iter().flatten().cloned().collect())
}
