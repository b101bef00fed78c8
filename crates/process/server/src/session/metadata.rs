//! The metadata of RFC 9728, by which a client of `/mcp` finds the providers whose JWTs are accepted.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use flamestore_rpc::Gate;
use http::request::Parts;
use serde_json::{Value, json};

use super::Sessions;
use crate::own_url::own_url;

pub(super) async fn show(State(sessions): State<Arc<Sessions>>, parts: Parts) -> Json<Value> {
    let mut metadata = json!({
        "resource": format!("{}/mcp", own_url(&sessions.context.config, &parts)),
        "resource_name": "Flamestore",
        "bearer_methods_supported": ["header"],
    });
    let servers = sessions.gate.as_ref().map(Gate::authorization_servers).unwrap_or_default();
    if !servers.is_empty() {
        metadata["authorization_servers"] = servers.into();
    }
    Json(metadata)
}
