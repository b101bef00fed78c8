//! `/api/v1/losses` lists the times of lost profiles, and the holes in summaries. An operator can accept them, so that answers are no longer partial.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{RawQuery, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use flamestore_index::{Loss, LostPart, Snapshot};
use flamestore_model::{Fault, Hole, TimeRange};
use flamestore_rpc::{AuditDetail, Tenants, plain_response};
use serde::Serialize;

use crate::admin::Admin;

#[derive(Serialize)]
struct Losses {
    losses: Vec<LossRow>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct LossRow {
    kind: &'static str,
    /// The id of the block or of the ingester, or the cause of a hole or of a deletion for space.
    name: String,
    from_ms: i64,
    until_ms: i64,
    /// Empty if any service may be affected.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    services: BTreeSet<String>,
}

impl Losses {
    fn of(snapshot: &Snapshot) -> Self {
        let mut holes = Vec::from_iter(snapshot.holes.iter().filter(|hole| !hole.is_accepted));
        holes.sort_by_key(|hole| (hole.cause, &hole.services));
        let continues = |before: &&Hole, hole: &&Hole| {
            (before.cause, &before.services) == (hole.cause, &hole.services)
                && before.range.to_nanos.saturating_add(1) == hole.range.from_nanos
        };
        let of_holes = holes.chunk_by(continues).map(LossRow::of_holes);
        let mut losses = Vec::from_iter(snapshot.losses.iter().map(LossRow::of_loss).chain(of_holes));
        losses.sort_by_key(|row| row.from_ms);
        Losses { losses }
    }
}

impl LossRow {
    fn new(kind: &'static str, name: String, range: TimeRange) -> Self {
        let from_ms = range.from_nanos / 1_000_000;
        LossRow { kind, name, from_ms, until_ms: range.to_nanos / 1_000_000, services: BTreeSet::new() }
    }

    fn of_loss(Loss { part, range }: &Loss) -> Self {
        match part {
            &LostPart::DISK => LossRow::new("space", "disk".into(), *range),
            &LostPart::SIZE => LossRow::new("space", "size".into(), *range),
            LostPart::Block(block) => LossRow::new("block", block.to_string(), *range),
            LostPart::Log(ingester) => LossRow::new("log", ingester.clone(), *range),
            LostPart::DamagedRecords(ingester) => LossRow::new("log", format!("{ingester} (damaged)"), *range),
        }
    }

    /// Takes consecutive hours with the same cause and services.
    fn of_holes(hours: &[&Hole]) -> Self {
        let first = hours[0];
        let range = first.range.span(hours[hours.len() - 1].range);
        LossRow { services: first.services.clone(), ..LossRow::new("hole", first.cause.as_str().to_owned(), range) }
    }
}

pub(crate) async fn list(State(admin): State<Arc<Admin>>, tenants: Tenants) -> Response {
    match async { admin.view_for_plans(&admin.index(tenants.single()?)).await }.await {
        Ok(view) => Json(Losses::of(&view.snapshot)).into_response(),
        Err(fault) => plain_response(fault).into_response(),
    }
}

pub(crate) async fn accept(State(admin): State<Arc<Admin>>, tenants: Tenants, RawQuery(query): RawQuery) -> Response {
    let accepted = async {
        let tenant = tenants.single()?;
        if query.is_some_and(|query| !query.is_empty()) {
            return Err(Fault::invalid("this route has no parameters: it accepts all losses of the tenant"));
        }
        let index = admin.index(tenant);
        let view = admin.view(&index).await?;
        let known = &view.snapshot;
        let listed = Losses::of(known);
        if !listed.losses.is_empty() {
            let forget = |snapshot: &mut Snapshot| {
                snapshot.losses.retain(|loss| !known.losses.contains(loss));
                for hole in &mut snapshot.holes {
                    hole.is_accepted |= known.holes.contains(hole);
                }
                Ok(())
            };
            admin.edit(&index, &view, forget).await?;
            admin.parts.peers.refresh_queriers(tenant).await;
        }
        Ok(listed)
    };
    match accepted.await {
        Ok(accepted) => {
            let detail = AuditDetail(format!("{} losses accepted", accepted.losses.len()));
            (Extension(detail), Json(accepted)).into_response()
        }
        Err(fault) => plain_response(fault).into_response(),
    }
}
