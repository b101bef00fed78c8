//! `/api/v1/status/targets`: gathers the targets and the refused peers of all distributors.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use flamestore_model::TenantId;
use flamestore_report::targets::{RefusedPeer, TargetsReport};
use flamestore_ring::Role;
use flamestore_rpc::{Access, HttpRoutes, Requester};
use futures::future::join_all;

use crate::context::Context;
use crate::refusals::MAX_PEERS;

pub(crate) fn routes(context: Arc<Context>) -> HttpRoutes {
    HttpRoutes::new().get("/api/v1/status/targets", Access::Read, targets).with_state(context)
}

/// Lists the targets of the caller's tenants.
async fn targets(State(context): State<Arc<Context>>, requester: Requester) -> Json<TargetsReport> {
    let distributors = context.cluster.healthy(Role::Distributor);
    let peers: Vec<_> = distributors.iter().map(|member| context.peers.of(member)).collect();
    let mut all = TargetsReport::default();
    for (member, report) in distributors.iter().zip(join_all(peers.iter().map(|peer| peer.targets())).await) {
        all.partial |= report.is_err();
        let report = report.unwrap_or_else(|fault| TargetsReport {
            problems: vec![format!("its targets are unknown: {fault}")],
            ..TargetsReport::default()
        });
        all.targets.extend(report.targets);
        all.refused.extend(report.refused);
        all.problems.extend(report.problems.iter().map(|problem| format!("distributor {}: {problem}", member.id)));
        let new: Vec<String> = report.ignored.into_iter().filter(|it| !all.ignored.contains(it)).collect();
        all.ignored.extend(new);
    }
    if distributors.iter().all(|member| member.id != context.me().id) {
        all.refused.extend(context.refused_peers());
    }
    all.refused = each_once(all.refused);
    all.targets.retain(|row| TenantId::parse(&row.tenant).is_ok_and(|tenant| requester.has_tenant(&tenant)));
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
