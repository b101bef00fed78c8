//! `/api/v1/blocks` lists the blocks of a tenant.

use std::cmp::Reverse;
use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::response::{IntoResponse, Response};
use flamestore_block::Meta;
use flamestore_index::{Lost, Snapshot};
use flamestore_model::{Fault, TenantId};
use flamestore_rpc::{Tenants, plain_response};
use serde::{Deserialize, Serialize};

use crate::admin::Admin;

#[derive(Debug, Serialize)]
pub struct BlockList {
    blocks: Vec<BlockRow>,
    lost: Vec<LostRow>,
    total: BlockTotals,
}

/// The sums of all live blocks, also of those beyond the limit.
#[derive(Debug, Serialize)]
struct BlockTotals {
    blocks: usize,
    profiles: u64,
    bytes: u64,
}

/// A block of the tenant. Times are Unix milliseconds.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct BlockRow {
    block: String,
    /// The version of its format.
    version: u32,
    level: u32,
    min_time_ms: i64,
    max_time_ms: i64,
    services: Vec<String>,
    series: u64,
    profiles: u64,
    samples: u64,
    bytes: u64,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    sources: Vec<String>,
    /// The reason why compaction skips the block.
    #[serde(skip_serializing_if = "Option::is_none")]
    quarantined: Option<String>,
}

/// A block with missing objects. Times are Unix milliseconds.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct LostRow {
    block: String,
    lost_at_ms: i64,
    /// Description of the missing objects.
    why: String,
    level: u32,
    min_time_ms: i64,
    max_time_ms: i64,
    profiles: u64,
    bytes: u64,
}

#[derive(Debug, Deserialize)]
pub(crate) struct ListParameters {
    limit: Option<usize>,
}

pub(crate) async fn list(
    State(admin): State<Arc<Admin>>,
    tenants: Tenants,
    parameters: Result<Query<ListParameters>, QueryRejection>,
) -> Response {
    let found = async {
        let Query(ListParameters { limit }) = parameters.map_err(|e| {
            Fault::invalid(format!("the limit of /api/v1/blocks must be a number of blocks: {}", e.body_text()))
        })?;
        admin.list_blocks(tenants.single()?, limit).await
    };
    match found.await {
        Ok(list) => Json(list).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

impl Admin {
    /// Without a limit, it lists the bucket and returns all blocks by id. With one, it returns the newest blocks of the index,
    /// and reads the `meta.json` of only those. Both include blocks with missing objects.
    pub async fn list_blocks(&self, tenant: &TenantId, limit: Option<usize>) -> Result<BlockList, Fault> {
        let index = self.index(tenant);
        let mut snapshot = match limit {
            Some(_) => self.view_for_plans(&index).await?.snapshot,
            None => self.view(&index).await?.snapshot,
        };
        let mut blocks = std::mem::take(&mut snapshot.blocks);
        let total = BlockTotals {
            blocks: blocks.len(),
            profiles: blocks.iter().map(|meta| meta.stats.profiles).sum(),
            bytes: blocks.iter().map(|meta| meta.stats.bytes).sum(),
        };
        if let Some(limit) = limit {
            blocks.sort_by_cached_key(|meta| Reverse(meta.max_time_nanos));
            blocks.truncate(limit);
        }
        let blocks = self.with_details(tenant, &blocks).await?.iter().map(|meta| row(meta, &snapshot)).collect();
        Ok(BlockList { blocks, lost: snapshot.lost.iter().map(lost_row).collect(), total })
    }
}

fn row(meta: &Meta, snapshot: &Snapshot) -> BlockRow {
    BlockRow {
        block: meta.ulid.to_string(),
        version: meta.version,
        level: meta.level,
        min_time_ms: meta.min_time_nanos / 1_000_000,
        max_time_ms: meta.max_time_nanos / 1_000_000,
        services: meta.datasets.iter().map(|d| d.service_name.clone()).collect(),
        series: meta.stats.series,
        profiles: meta.stats.profiles,
        samples: meta.stats.samples,
        bytes: meta.stats.bytes,
        sources: meta.sources.iter().map(ToString::to_string).collect(),
        quarantined: snapshot.quarantined.iter().find(|q| q.ulid == meta.ulid).map(|q| q.fault.clone()),
    }
}

fn lost_row(lost: &Lost) -> LostRow {
    LostRow {
        block: lost.ulid.to_string(),
        lost_at_ms: lost.lost_ms,
        why: lost.fault.clone(),
        level: lost.level,
        min_time_ms: lost.min_time_nanos / 1_000_000,
        max_time_ms: lost.max_time_nanos / 1_000_000,
        profiles: lost.profiles,
        bytes: lost.bytes,
    }
}
