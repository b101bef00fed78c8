//! HTTP API for operators. `/api/v1/retention/plan` lists the next deletions,
//! `/api/v1/delete` deletes profiles, and `/api/v1/tenants` removes tenants.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::rejection::QueryRejection;
use axum::extract::{Path, Query, RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use flamestore_block::{Meta, Ulid};
use flamestore_compaction::expired;
use flamestore_index::{Dead, Snapshot};
use flamestore_model::{Fault, Kind, TenantId, time_text};
use flamestore_rpc::{Access, AuditDetail, HttpRoutes, Tenants, plain_response};
use serde::{Deserialize, Serialize};

use crate::admin::Admin;
use crate::{blocks, losses};

impl Admin {
    /// The routes. They require the tenant that the rpc layer reads from the request.
    pub fn routes(self: Arc<Self>) -> HttpRoutes {
        HttpRoutes::new()
            .get("/api/v1/blocks", Access::Read, blocks::list)
            .post("/api/v1/blocks/{id}/release", Access::Manage, release)
            .get("/api/v1/losses", Access::Read, losses::list)
            .post("/api/v1/losses/accept", Access::Manage, losses::accept)
            .get("/api/v1/retention/plan", Access::Read, retention_plan)
            .get("/api/v1/delete", Access::Read, deletions)
            .post("/api/v1/delete", Access::Manage, delete)
            .post("/api/v1/delete/plan", Access::Manage, plan_deletion)
            .get("/api/v1/delete/{id}", Access::Read, deletion)
            .post("/api/v1/tenants/{tenant}/remove", Access::Admin, remove_tenant)
            .with_state(self)
    }
}

/// A block that will be deleted.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct ExpiringRow {
    block: String,
    why: &'static str,
    bytes: u64,
    /// Time of its last profile. Absent if the block is already marked.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_time_ms: Option<i64>,
    /// Time from which queries no longer read it. Absent if that is in the past.
    #[serde(skip_serializing_if = "Option::is_none")]
    hidden_at_ms: Option<i64>,
    /// Time from which its objects can be deleted. The next cleanup after it deletes them.
    deleted_at_ms: i64,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct Plan {
    now_ms: i64,
    enabled: bool,
    /// Retention period in seconds. Absent if profiles are kept forever.
    #[serde(skip_serializing_if = "Option::is_none")]
    retention_seconds: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_bytes: Option<u64>,
    deletion_delay_seconds: u64,
    cleanup_interval_seconds: u64,
    total_bytes: u64,
    /// Expired blocks. The next cleanup marks them.
    due: Vec<ExpiringRow>,
    /// Marked blocks whose objects still exist.
    marked: Vec<ExpiringRow>,
    /// The remaining blocks, oldest first, with the times at which they expire. At most [`MAX_NEXT`].
    next: Vec<ExpiringRow>,
}

/// Maximum number of future deletions in the retention plan.
const MAX_NEXT: usize = 100;

async fn release(State(admin): State<Arc<Admin>>, tenants: Tenants, Path(id): Path<String>) -> Response {
    match async { admin.release_block(tenants.single()?, &id).await }.await {
        Ok(()) => Json(serde_json::json!({ "released": id })).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

/// The parameters of a deletion: a selector, and a time range in the same formats as in queries. Others are refused,
/// because the client may expect that they restrict the deletion.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct DeleteParameters {
    query: String,
    from: String,
    until: String,
}

type AskedDeletion = Result<Query<DeleteParameters>, QueryRejection>;

/// Returns the selector and the range in milliseconds.
fn selection(admin: &Admin, parameters: AskedDeletion) -> Result<(String, i64, i64), Fault> {
    let Query(DeleteParameters { query, from, until }) = parameters.map_err(|e| {
        Fault::invalid(format!(
            "/api/v1/delete needs the parameters query (a selector), from and until (times): {}",
            e.body_text()
        ))
    })?;
    let now_nanos = admin.parts.clock.now_nanos();
    let time_ms = |name: &str, text: &str| {
        time_text::parse_parameter(name, text, now_nanos).map(|nanos| nanos.div_euclid(1_000_000))
    };
    Ok((query, time_ms("from", &from)?, time_ms("until", &until)?))
}

async fn plan_deletion(State(admin): State<Arc<Admin>>, tenants: Tenants, parameters: AskedDeletion) -> Response {
    let planned = async {
        let (query, from_ms, until_ms) = selection(&admin, parameters)?;
        admin.plan_deletion(tenants.single()?, &query, from_ms, until_ms).await
    };
    match planned.await {
        Ok(plan) => Json(plan).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn delete(State(admin): State<Arc<Admin>>, tenants: Tenants, parameters: AskedDeletion) -> Response {
    let done = async {
        let (query, from_ms, until_ms) = selection(&admin, parameters)?;
        admin.delete(tenants.single()?, &query, from_ms, until_ms).await
    };
    match done.await {
        Ok(receipt) => {
            let id = &receipt.id;
            let selector = &receipt.selector;
            let from_ms = receipt.from_ms;
            let until_ms = receipt.until_ms;
            let detail = AuditDetail(format!("deletion {id} of {selector} from {from_ms} ms until {until_ms} ms"));
            (StatusCode::ACCEPTED, Extension(detail), Json(receipt)).into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}

/// The path repeats the tenant of the request, so that a default tenant or a proxy cannot select another one.
async fn remove_tenant(
    State(admin): State<Arc<Admin>>,
    tenants: Tenants,
    Path(name): Path<String>,
    RawQuery(query): RawQuery,
) -> Response {
    let removed = async {
        let tenant = tenants.single()?;
        if query.is_some_and(|query| !query.is_empty()) {
            return Err(Fault::invalid(
                "the removal of a tenant has no parameters: /api/v1/delete deletes some profiles",
            ));
        }
        if tenant.as_str() != name {
            return Err(Fault::invalid(format!(
                "the path names the tenant {name:?}, but the request belongs to {tenant}: with multitenancy_enabled, \
                 send the same name in X-Scope-OrgID"
            )));
        }
        admin.remove_tenant(tenant).await
    };
    match removed.await {
        Ok(receipt) => {
            let detail = AuditDetail(format!("deletion {} of the whole tenant", receipt.id));
            (StatusCode::ACCEPTED, Extension(detail), Json(receipt)).into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn deletions(State(admin): State<Arc<Admin>>, tenants: Tenants) -> Response {
    match async { admin.deletions(tenants.single()?).await }.await {
        Ok(receipts) => Json(serde_json::json!({ "deletions": receipts })).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn deletion(State(admin): State<Arc<Admin>>, tenants: Tenants, Path(id): Path<String>) -> Response {
    let found = async {
        let all = admin.deletions(tenants.single()?).await?;
        all.into_iter().find(|r| r.id == id).ok_or_else(|| {
            Fault::new(
                Kind::NotFound,
                format!("there is no deletion {id:?}: GET /api/v1/delete lists the deletions of the last 30 days"),
            )
        })
    };
    match found.await {
        Ok(receipt) => Json(receipt).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

async fn retention_plan(State(admin): State<Arc<Admin>>, tenants: Tenants) -> Response {
    let planned = async { admin.retention_plan(tenants.single()?).await };
    match planned.await {
        Ok(plan) => Json(plan).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

impl Admin {
    /// Releases a block from quarantine, so that compaction reads it again.
    async fn release_block(&self, tenant: &TenantId, id: &str) -> Result<(), Fault> {
        let none = || {
            let message = format!("block {id:?} is not quarantined: GET /api/v1/blocks lists quarantined blocks");
            Fault::new(Kind::NotFound, message)
        };
        let block = Ulid::parse(id).ok_or_else(none)?;
        let index = self.index(tenant);
        let view = self.view(&index).await?;
        if !view.snapshot.is_quarantined(block) {
            return Err(none());
        }
        let release = |snapshot: &mut Snapshot| {
            snapshot.release(block);
            Ok(())
        };
        self.edit(&index, &view, release).await?;
        tracing::info!(target: "compactor", %tenant, %block, "compactor: a block was released from quarantine on request");
        Ok(())
    }

    async fn retention_plan(&self, tenant: &TenantId) -> Result<Plan, Fault> {
        let snapshot = self.view_for_plans(&self.index(tenant)).await?.snapshot;
        let limits = self.parts.overrides.of(tenant);
        let rules = self.rules(&limits);
        let now_ms = self.parts.clock.now_millis();
        let delay = millis(self.config.deletion_delay);
        let listed = &snapshot.blocks;
        let due = expired(listed, &rules);
        let due_ids: BTreeSet<Ulid> = due.iter().map(|g| g.ulid).collect();
        let retention = limits.retention();
        let mut rest: Vec<&Meta> = listed.iter().filter(|b| !due_ids.contains(&b.ulid)).collect();
        rest.sort_by_key(|b| (b.max_time_nanos, b.ulid));
        let next = retention.map(|keep| {
            rest.iter().take(MAX_NEXT).map(move |meta| {
                let hidden = (meta.max_time_nanos / 1_000_000).saturating_add(millis(keep));
                ExpiringRow {
                    block: meta.ulid.to_string(),
                    why: flamestore_index::Why::Retention.as_str(),
                    bytes: meta.stats.bytes,
                    max_time_ms: Some(meta.max_time_nanos / 1_000_000),
                    hidden_at_ms: Some(hidden),
                    deleted_at_ms: hidden.saturating_add(delay),
                }
            })
        });
        let marked = |dead: &Dead| ExpiringRow {
            block: dead.ulid.to_string(),
            why: dead.why.as_str(),
            bytes: dead.bytes,
            max_time_ms: None,
            hidden_at_ms: None,
            deleted_at_ms: dead.marked_ms.saturating_add(delay),
        };
        Ok(Plan {
            now_ms,
            enabled: self.config.cleanup_enabled,
            retention_seconds: retention.map(|d| d.as_secs()),
            max_bytes: rules.max_bytes,
            deletion_delay_seconds: self.config.deletion_delay.as_secs(),
            cleanup_interval_seconds: self.config.cleanup_interval.as_secs(),
            total_bytes: listed.iter().map(|b| b.stats.bytes).sum(),
            due: due
                .iter()
                .map(|g| ExpiringRow {
                    block: g.ulid.to_string(),
                    why: g.why.as_str(),
                    bytes: g.bytes,
                    max_time_ms: Some(g.max_time_nanos / 1_000_000),
                    hidden_at_ms: Some(now_ms),
                    deleted_at_ms: now_ms.saturating_add(delay),
                })
                .collect(),
            marked: snapshot.dead.iter().map(marked).collect(),
            next: next.into_iter().flatten().collect(),
        })
    }
}

fn millis(d: Duration) -> i64 {
    i64::try_from(d.as_millis()).unwrap_or(i64::MAX)
}
