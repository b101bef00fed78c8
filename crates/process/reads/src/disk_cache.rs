//! Removes deleted blocks from the disk cache, so that a deletion leaves no bytes in it.

use flamestore_model::{Fault, TenantId};
use flamestore_objstore::DiskCache;
use flamestore_server::Context;
use flamestore_tasks::Periodic;
use futures::{StreamExt, TryStreamExt};

/// Number of tenants whose blocks are listed concurrently.
const PARALLEL_TENANTS: usize = 16;

pub(crate) async fn clean_periodically(context: &Context, cache: &DiskCache) {
    let clean = || async {
        if let Err(fault) = cache.retain_folders(block_folders(context)).await {
            tracing::warn!(%fault, "cannot remove deleted blocks from the disk cache; will retry");
        }
    };
    Periodic::pausing(context.config.compactor.cleanup_interval).run(clean).await;
}

async fn block_folders(context: &Context) -> Result<Vec<String>, Fault> {
    let bucket = &context.bucket()?;
    let tenants: Vec<String> =
        bucket.list_dirs("").await?.into_iter().filter(|name| TenantId::parse(name).is_ok()).collect();
    let listings = futures::stream::iter(tenants).map(|tenant| async move {
        let blocks = bucket.list_dirs(&format!("{tenant}/blocks")).await?;
        Ok(blocks.iter().map(|block| format!("{tenant}/blocks/{block}")).collect::<Vec<_>>())
    });
    listings.buffer_unordered(PARALLEL_TENANTS).try_concat().await
}
