//! `/api/v1/status/targets`: gathers the targets of all distributors.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use flamestore_model::TenantId;
use flamestore_report::targets::TargetsReport;
use flamestore_ring::Role;
use flamestore_rpc::{Access, HttpRoutes, Requester};
use futures::future::join_all;

use crate::context::Context;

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
        all.problems.extend(report.problems.iter().map(|problem| format!("distributor {}: {problem}", member.id)));
        let new: Vec<String> = report.ignored.into_iter().filter(|it| !all.ignored.contains(it)).collect();
        all.ignored.extend(new);
    }
    all.targets.retain(|row| TenantId::parse(&row.tenant).is_ok_and(|tenant| requester.has_tenant(&tenant)));
    if !requester.may(Access::Admin) {
        // These texts can name the services and namespaces of other tenants.
        all.ignored.clear();
        if !all.problems.is_empty() {
            all.problems = vec!["targets may be missing: the role admin sees the reason here".to_owned()];
        }
    }
    Json(all)
}
