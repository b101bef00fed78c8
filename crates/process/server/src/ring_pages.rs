//! Pages that list the members of the cluster and of each ring, with their health and share of the ring.
//!
//! `GET` returns HTML, or JSON if the request prefers it or has `?format=json`. `POST` with `forget=ID` removes a
//! member; the page asks for confirmation first. The router refuses forms from other sites.

use std::fmt::Write;
use std::sync::Arc;

use axum::Extension;
use axum::body::Bytes;
use axum::extract::{RawQuery, State};
use axum::response::{Html, IntoResponse, Redirect, Response};
use flamestore_clock::Clock;
use flamestore_config::Role;
use flamestore_model::{Fault, Kind};
use flamestore_ring::{Cluster, Member, TOKENS};
use flamestore_rpc::{Access, AuditDetail, HttpRoutes, html_text, plain_response};
use http::header::{ACCEPT, CONTENT_SECURITY_POLICY};
use http::{HeaderMap, HeaderValue};
use serde_json::{Value, json};

use crate::forget::Forgetting;

/// Forbids scripts, embedding in other sites, and forms that are sent to other sites.
const POLICY: HeaderValue = HeaderValue::from_static(
    "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'",
);

/// One page with its data sources.
#[derive(Clone)]
struct Page {
    cluster: Arc<Cluster>,
    forgetting: Forgetting,
    clock: Arc<dyn Clock>,
    title: &'static str,
    /// The role of the ring. `None` for the page with all members, which has no shares.
    role: Option<Role>,
}

/// One row of the table.
struct Row {
    member: Member,
    healthy: bool,
    /// Fraction of the ring's keys that the member owns, 0 to 1.
    share: Option<f64>,
}

/// Returns the routes of all rings and of `/memberlist`.
pub(crate) fn routes(forgetting: &Forgetting) -> HttpRoutes {
    let pages = [
        ("/ring", "Ingester ring", Some(Role::Ingester)),
        ("/distributor/ring", "Distributor ring", Some(Role::Distributor)),
        ("/store-gateway/ring", "Store-gateway ring", Some(Role::StoreGateway)),
        ("/compactor/ring", "Compactor ring", Some(Role::Compactor)),
        ("/memberlist", "Members", None),
    ];
    pages.into_iter().fold(HttpRoutes::new(), |routes, (path, title, role)| {
        let Forgetting { cluster, clock, .. } = forgetting.clone();
        let page = Page { cluster, clock, forgetting: forgetting.clone(), title, role };
        routes
            .merge(HttpRoutes::new().get(path, Access::Admin, show).post(path, Access::Admin, forget).with_state(page))
    })
}

async fn show(State(page): State<Page>, RawQuery(query): RawQuery, headers: HeaderMap) -> Response {
    let query = query.unwrap_or_default();
    if wants_json(&query, &headers) {
        return axum::Json(page.json()).into_response();
    }
    let html = match parameter(query.as_bytes(), "forget") {
        Some(id) => match page.cluster.member(&id) {
            Some(member) => page.confirmation(&member),
            None => return plain_response(unknown(&id)).into_response(),
        },
        None => page.table(),
    };
    ([(CONTENT_SECURITY_POLICY, POLICY)], Html(html)).into_response()
}

async fn forget(State(page): State<Page>, RawQuery(query): RawQuery, headers: HeaderMap, body: Bytes) -> Response {
    let Some(id) = parameter(&body, "forget") else {
        return plain_response(Fault::invalid("the form needs forget=ID of a member")).into_response();
    };
    match page.forgetting.forget(&id).await {
        Ok(true) => {}
        Ok(false) => return plain_response(unknown(&id)).into_response(),
        Err(fault) => return plain_response(fault).into_response(),
    }
    tracing::info!(member = id, "member forgotten on request");
    let detail = Extension(AuditDetail(format!("forget {id}")));
    match wants_json(&query.unwrap_or_default(), &headers) {
        true => (detail, axum::Json(page.json())).into_response(),
        // The target is relative, because a proxy may serve the page under another path.
        false => (detail, Redirect::to("?")).into_response(),
    }
}

fn unknown(id: &str) -> Fault {
    Fault::new(Kind::NotFound, format!("there is no member {id:?}"))
}

fn wants_json(query: &str, headers: &HeaderMap) -> bool {
    let accepted = headers.get(ACCEPT).and_then(|v| v.to_str().ok()).unwrap_or_default();
    let json_first = accepted.split(',').next().is_some_and(|first| first.trim().starts_with("application/json"));
    json_first || parameter(query.as_bytes(), "format").is_some_and(|format| format == "json")
}

fn parameter(form: &[u8], name: &str) -> Option<String> {
    form_urlencoded::parse(form).find(|(n, _)| n == name).map(|(_, value)| value.into_owned())
}

impl Page {
    fn rows(&self) -> Vec<Row> {
        let mut members = self.cluster.members();
        members.retain(|member| self.role.is_none_or(|role| member.has(role)));
        let ring = self.role.map(|role| self.cluster.ring(role));
        let shares = ring.as_ref().map(|ring| ring.shares());
        let share = |member: &Member| {
            let of_member = |shares: &Vec<(&Member, f64)>| shares.iter().find(|(m, _)| m.id == member.id).map(|s| s.1);
            shares.as_ref().map(|shares| of_member(shares).unwrap_or(0.0))
        };
        let row = |member: Member| Row { healthy: self.cluster.is_healthy(&member), share: share(&member), member };
        members.into_iter().map(row).collect()
    }

    /// Returns the members as JSON. Fields that Pyroscope has too have the same names.
    fn json(&self) -> Value {
        let shard = |row: Row| {
            let Row { member, healthy, share } = row;
            json!({
                "id": member.id,
                "state": if healthy { member.state.as_str() } else { "UNHEALTHY" },
                "member_state": member.state.as_str(),
                "healthy": healthy,
                "address": member.grpc_address,
                "http_address": member.http_address,
                "roles": member.roles.iter().map(|role| role.as_str()).collect::<Vec<_>>(),
                "zone": member.zone,
                "version": member.version,
                "started_ms": member.started_ms,
                "heartbeat_ms": member.heartbeat_ms,
                "clock_skew_ms": member.clock_skew_ms,
                "withdrawn": member.is_withdrawn,
                "lacks_bucket": member.lacks_bucket,
                "copied_lsn": member.copied_lsn,
                "share": share,
            })
        };
        json!({ "now_ms": self.clock.now_millis(), "shards": self.rows().into_iter().map(shard).collect::<Vec<_>>() })
    }

    fn table(&self) -> String {
        let rows = self.rows();
        let now = self.clock.now_millis();
        let mut html = head(self.title);
        let healthy = rows.iter().filter(|row| row.healthy).count();
        let _ = write!(html, "<p>{} members, {healthy} healthy.</p>", rows.len());
        let _ = write!(
            html,
            "<table><tr><th>Member<th>State<th>Roles<th>Zone<th>Address<th>Version<th>Running for<th>Last heartbeat{}<th>",
            if self.role.is_some() { "<th>Share of the ring" } else { "" },
        );
        for Row { member, healthy, share } in &rows {
            let roles: Vec<_> = member.roles.iter().map(|role| role.as_str()).collect();
            // An ingester that only the bucket knows has no version and no times.
            let is_known = !member.version.is_empty();
            let _ = write!(
                html,
                "<tr{}><td>{}<td>{}{}<td>{}<td>{}<td>{}<td>{}<td>{}<td>{}",
                if *healthy { "" } else { " class=bad" },
                html_text(&member.id),
                member.state,
                remark(member, *healthy),
                roles.join(", "),
                html_text(&member.zone),
                html_text(&member.grpc_address),
                html_text(&member.version),
                if is_known { span(now - member.started_ms) } else { String::new() },
                if is_known { format!("{} ago", span(member.silence.as_millis() as i64)) } else { "unknown".into() },
            );
            if let Some(share) = share {
                let _ = write!(html, "<td>{:.1} %", share * 100.0);
            }
            let id: String = form_urlencoded::byte_serialize(member.id.as_bytes()).collect();
            let _ = write!(html, "<td><a href=\"?forget={id}\">Forget…</a>");
        }
        let _ = write!(html, "</table><p>Each member has {TOKENS} tokens. <a href=\"?format=json\">JSON</a></p>");
        html
    }

    fn confirmation(&self, member: &Member) -> String {
        let id = html_text(&member.id);
        let mut html = head(self.title);
        let _ = write!(html, "<p>Remove <b>{id}</b> ({}) from all members' tables?", html_text(&member.grpc_address));
        if self.cluster.is_healthy(member) {
            html.push_str(" It is alive and comes back with its next heartbeat.");
        } else if member.has(Role::Ingester) {
            html.push_str(" Profiles that only its disk has are missing in answers until it is back.");
        }
        let _ = write!(
            html,
            "</p><form method=post action=\"?\"><input type=hidden name=forget value=\"{id}\">\
             <button>Forget {id}</button> <a href=\"?\">Cancel</a></form>"
        );
        html
    }
}

/// Returns the fault of a member, as an addition to its state.
fn remark(member: &Member, is_healthy: bool) -> &'static str {
    match member {
        _ if !is_healthy => ", unhealthy",
        Member { is_withdrawn: true, .. } => ", withdrawn",
        Member { lacks_bucket: true, .. } => ", no bucket",
        _ => "",
    }
}

fn head(title: &str) -> String {
    format!(
        "<!doctype html><meta charset=utf-8><title>{title} – Flamestore</title><style>body{{font:14px system-ui;margin:2em}}\
         td,th{{text-align:left;padding:.3em .8em;border-bottom:1px solid #ccc}}.bad{{color:#b00}}</style><h1>{title}</h1>"
    )
}

/// Formats a duration in its largest unit.
fn span(millis: i64) -> String {
    match millis.max(0) / 1000 {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7200 => format!("{} min", seconds / 60),
        seconds @ ..172_800 => format!("{} h", seconds / 3600),
        seconds => format!("{} d", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use flamestore_clock::ManualClock;
    use flamestore_objstore::Bucket;
    use flamestore_ring::{Gossip, MemberState, SimulatedNetwork};
    use flamestore_rpc::ProcessService;
    use http::header::{HOST, ORIGIN};
    use http::{Request, StatusCode};
    use std::time::Duration;

    fn member(id: &str) -> Member {
        Member {
            id: id.into(),
            roles: vec![Role::Ingester],
            grpc_address: "10.0.0.1:9095".into(),
            http_address: "10.0.0.1:4040".into(),
            zone: "a".into(),
            state: MemberState::Active,
            started_ms: 0,
            heartbeat_ms: 0,
            version: "1".into(),
            protocol: flamestore_ring::PROTOCOL,
            ..Member::default()
        }
    }

    /// Pages with two ingesters. `<two>` sent its last heartbeat two minutes ago.
    async fn pages() -> ProcessService {
        let clock = ManualClock::at_nanos(0);
        let network = SimulatedNetwork::new(clock.clone());
        let (one, two) = (network.node(), network.node());
        two.publish(member("<two>")).await;
        network.set_partitioned("<two>", true);
        clock.advance(Duration::from_secs(120));
        one.publish(member("one")).await;
        let cluster = Cluster::new(one, clock.clone(), Duration::from_secs(60));
        let pages = routes(&Forgetting {
            cluster: Arc::new(cluster),
            bucket: Arc::new(|| Ok(Bucket::in_memory())),
            clock,
            metrics: flamestore_telemetry::Metrics::default().get(),
        });
        flamestore_rpc::Router::new(flamestore_rpc::RpcRoutes::default()).plain(pages).build().unwrap()
    }

    async fn call(pages: &ProcessService, request: http::request::Builder, body: &'static str) -> (StatusCode, String) {
        let response = pages.answer(request.body(Body::from(body)).unwrap()).await;
        let status = response.status();
        let bytes = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        (status, String::from_utf8(bytes.to_vec()).unwrap())
    }

    #[tokio::test]
    async fn pages_and_json_show_health_and_share() {
        let pages = pages().await;
        let (status, html) = call(&pages, Request::get("/ring"), "").await;
        assert_eq!(status, StatusCode::OK);
        assert!(html.contains("&lt;two&gt;") && !html.contains("<two>") && html.contains("100.0 %"), "{html}");
        for request in [Request::get("/ring?format=json"), Request::get("/ring").header(ACCEPT, "application/json")] {
            let json: Value = serde_json::from_str(&call(&pages, request, "").await.1).unwrap();
            let seen: Vec<_> =
                json["shards"].as_array().unwrap().iter().map(|s| (&s["id"], &s["state"], &s["share"])).collect();
            assert_eq!(
                seen,
                [(&json!("<two>"), &json!("UNHEALTHY"), &json!(0.0)), (&json!("one"), &json!("ACTIVE"), &json!(1.0)),]
            );
        }
        for (path, members) in
            [("/distributor/ring", 0), ("/store-gateway/ring", 0), ("/compactor/ring", 0), ("/memberlist", 2)]
        {
            let json: Value =
                serde_json::from_str(&call(&pages, Request::get(format!("{path}?format=json")), "").await.1).unwrap();
            assert_eq!(json["shards"].as_array().unwrap().len(), members, "{path}");
        }
    }

    #[tokio::test]
    async fn members_can_be_removed_but_not_by_other_sites() {
        let pages = pages().await;
        let form = "forget=%3Ctwo%3E";
        let (_, html) = call(&pages, Request::get("/ring?forget=%3Ctwo%3E"), "").await;
        assert!(html.contains("<form method=post") && html.contains("value=\"&lt;two&gt;\""), "{html}");
        let refused = [
            Request::post("/ring").header("sec-fetch-site", "cross-site"),
            Request::post("/ring").header("sec-fetch-site", "same-site"),
            Request::post("/ring").header(HOST, "flamestore:4040").header(ORIGIN, "https://evil.example"),
            Request::post("/ring").header(HOST, "flamestore:4040").header(ORIGIN, "null"),
        ];
        for request in refused {
            assert_eq!(call(&pages, request, form).await.0, StatusCode::FORBIDDEN);
        }
        assert_eq!(call(&pages, Request::post("/ring"), "").await.0, StatusCode::BAD_REQUEST);
        assert_eq!(call(&pages, Request::post("/ring"), "forget=nobody").await.0, StatusCode::NOT_FOUND);
        let own = Request::post("/ring").header(HOST, "flamestore:4040").header(ORIGIN, "http://flamestore:4040");
        assert_eq!(call(&pages, own, form).await.0, StatusCode::SEE_OTHER);
        let (_, json) = call(&pages, Request::get("/ring?format=json"), "").await;
        assert!(!json.contains("two"), "{json}");
    }
}
