//! Logs logins and administrative changes with their credential.

use std::net::SocketAddr;

use axum::body::Body;
use flamestore_auth::Principal;
use http::request::Parts;
use http::{Method, Response};

use crate::errors::ERROR_HEADER;
use crate::tenant::Tenants;

/// A response extension that says in the audit log what was changed, if the path does not.
#[derive(Debug, Clone)]
pub struct AuditDetail(pub String);

/// `grants` are known only at the end of a login at a provider.
pub(super) fn log_login(principal: &Principal, client: &str, grants: Option<&str>, address: Option<SocketAddr>) {
    tracing::info!(
        credential = principal.name(),
        user = principal.user().map(|user| &*user.name),
        subject = principal.subject(),
        client,
        grants,
        address = address.map(display),
        "logged in"
    );
}

/// A change in progress. It is logged on drop, because it may take effect even if the client disconnects.
pub(super) struct Audit {
    principal: Principal,
    tenant: Option<String>,
    method: Method,
    path: String,
    address: Option<SocketAddr>,
    detail: Option<String>,
    result: String,
}

impl Audit {
    pub(super) fn start(
        principal: &Principal,
        tenants: Option<&Tenants>,
        parts: &Parts,
        address: Option<SocketAddr>,
    ) -> Self {
        let names = |tenants: &Tenants| tenants.all().iter().map(|id| id.as_str()).collect::<Vec<_>>().join("|");
        Audit {
            principal: principal.clone(),
            tenant: tenants.map(names),
            method: parts.method.clone(),
            path: parts.uri.path().to_owned(),
            address,
            detail: None,
            result: "aborted".into(),
        }
    }

    pub(super) fn finish(mut self, response: &Response<Body>) {
        self.detail = response.extensions().get::<AuditDetail>().map(|detail| detail.0.clone());
        // Errors of gRPC have the status 200, and an error id like those of all other protocols.
        self.result = match response.headers().get(ERROR_HEADER).and_then(|id| id.to_str().ok()) {
            Some(id) => id.into(),
            None if response.status().as_u16() < 400 => "ok".into(),
            None => response.status().as_str().into(),
        };
    }
}

impl Drop for Audit {
    fn drop(&mut self) {
        tracing::info!(
            credential = self.principal.name(),
            user = self.principal.user().map(|user| &*user.name),
            subject = self.principal.subject(),
            tenant = self.tenant.as_deref(),
            method = self.method.as_str(),
            path = self.path.as_str(),
            detail = self.detail.as_deref(),
            address = self.address.map(display),
            result = self.result.as_str(),
            "administrative change"
        );
    }
}
