//! `/api/v1/status/targets`: gathers the targets, the refused profiles and the refused peers of all distributors.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use flamestore_model::TenantId;
use flamestore_report::targets::{RefusalRow, RefusedPeer, TargetsReport};
use flamestore_ring::Role;
use flamestore_rpc::{Access, HttpRoutes, Requester};
use futures::future::join_all;

use crate::context::Context;
use crate::refusals::MAX_PEERS;

pub(crate) fn routes(context: Arc<Context>) -> HttpRoutes {
    HttpRoutes::new().get("/api/v1/status/targets", Access::Read, targets).with_state(context)
}

/// Lists the targets and the refusals of the caller's tenants.
async fn targets(State(context): State<Arc<Context>>, requester: Requester) -> Json<TargetsReport> {
    let distributors = context.cluster.healthy(Role::Distributor);
    let peers: Vec<_> = distributors.iter().map(|member| context.peers.of(member)).collect();
    let mut all = TargetsReport::default();
    for (member, report) in distributors.iter().zip(join_all(peers.iter().map(|peer| peer.targets())).await) {
        all.partial |= report.is_err();
        let report = report.unwrap_or_else(|fault| TargetsReport {
            problems: vec![format!("its targets and refusals are unknown: {fault}")],
            ..TargetsReport::default()
        });
        all.targets.extend(report.targets);
        all.refused.extend(report.refused);
        all.refusals.extend(report.refusals);
        all.problems.extend(report.problems.iter().map(|problem| format!("distributor {}: {problem}", member.id)));
        let new: Vec<String> = report.ignored.into_iter().filter(|it| !all.ignored.contains(it)).collect();
        all.ignored.extend(new);
    }
    if distributors.iter().all(|member| member.id != context.me().id) {
        all.refused.extend(context.refused_peers());
    }
    all.refused = each_once(all.refused);
    let is_own = |tenant: &str| TenantId::parse(tenant).is_ok_and(|tenant| requester.has_tenant(&tenant));
    all.targets.retain(|row| is_own(&row.tenant));
    all.refusals.retain(|row| is_own(&row.tenant) || (row.tenant.is_empty() && requester.may(Access::Admin)));
    all.refusals = added_up(all.refusals);
    if !requester.may(Access::Admin) {
        // These texts can name the services, namespaces and machines of other tenants.
        all.ignored.clear();
        all.refused.clear();
        if !all.problems.is_empty() {
            all.problems = vec!["targets may be missing: the role admin sees the reason here".to_owned()];
        }
    }
    Json(all)
}

/// Adds up the rows that several distributors have for one service and reason. Returns the latest first.
fn added_up(mut rows: Vec<RefusalRow>) -> Vec<RefusalRow> {
    rows.sort_by_key(|row| Reverse(row.last_ms));
    let mut sums = BTreeMap::<[String; 3], RefusalRow>::new();
    for row in rows {
        let key = [row.tenant.clone(), row.service.clone(), row.reason.clone()];
        sums.entry(key).and_modify(|latest| latest.profiles += row.profiles).or_insert(row);
    }
    let mut sums = Vec::from_iter(sums.into_values());
    sums.sort_by_key(|row| Reverse(row.last_ms));
    sums
}

/// Adds up the rows of a peer that several processes have refused. Returns the latest peers first.
fn each_once(rows: Vec<RefusedPeer>) -> Vec<RefusedPeer> {
    let mut peers = BTreeMap::<(String, String), RefusedPeer>::new();
    for row in rows {
        let peer = peers.entry((row.address.clone(), row.reason.clone()));
        peer.and_modify(|peer| {
            peer.requests += row.requests;
            peer.last_ms = peer.last_ms.max(row.last_ms);
        })
        .or_insert(row);
    }
    let mut peers = Vec::from_iter(peers.into_values());
    peers.sort_by_key(|peer| Reverse(peer.last_ms));
    peers.truncate(MAX_PEERS);
    peers
}
