//! Counts, logs and lists the requests that are refused access. Most SDKs drop a refused push silently, so only the
//! server can tell.

mod peers;

use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::Arc;

use flamestore_auth::Principal;
use flamestore_clock::Clock;
use flamestore_report::targets::RefusedPeer;
use flamestore_rpc::{Access, AccessObserver, RefusedRequest};
use flamestore_telemetry::metrics::metrics;
use parking_lot::Mutex;

pub(crate) use self::peers::MAX_PEERS;
use self::peers::{Added, RefusedPeers};

const MAX_USER_AGENT_BYTES: usize = 120;
/// Replaces every name that is not in the file. Such a name could be a secret in the wrong field.
const UNKNOWN: &str = "unknown";

metrics! {
    /// The values of the label `credential` come from the credentials file, never from a request.
    pub(crate) struct AccessMetrics("auth") {
        /// Admitted requests, by credential and the position of the secret in its list.
        requests_total: Counter["credential", "secret"] = "flamestore_auth_requests_total";
        /// Refused requests, by credential (`unknown` if it is not in the file), reason, and role of the route.
        refused_total: Counter["credential", "reason", "role"] = "flamestore_auth_refused_total";
    }
}

pub(crate) struct Refusals {
    metrics: Arc<AccessMetrics>,
    clock: Arc<dyn Clock>,
    peers: Mutex<RefusedPeers>,
}

impl Refusals {
    pub(crate) fn new(metrics: Arc<AccessMetrics>, clock: Arc<dyn Clock>) -> Self {
        Refusals { metrics, clock, peers: Mutex::default() }
    }

    pub(crate) fn peers(&self) -> Vec<RefusedPeer> {
        self.peers.lock().list(self.clock.now_millis())
    }

    fn count(&self, request: &RefusedRequest<'_>) {
        self.metrics.refused_total.with([credential(request), request.reason, request.access.as_str()]).inc();
    }

    fn list(&self, request: &RefusedRequest<'_>) -> Option<Added> {
        Some(self.peers.lock().add(request.address?.ip(), request, self.clock.now_millis()))
    }
}

impl AccessObserver for Refusals {
    fn admitted(&self, principal: &Principal) {
        self.metrics.requests_total.with([principal.name(), principal.secret()]).inc();
    }

    /// Only senders are listed, because other clients show their errors.
    fn refused(&self, request: &RefusedRequest<'_>) {
        self.count(request);
        if request.access == Access::Write {
            self.list(request);
        }
        log(request, None);
    }

    fn refused_peer(&self, request: &RefusedRequest<'_>) {
        self.count(request);
        let request = &RefusedRequest { detail: Some(request.message), ..*request };
        match self.list(request) {
            Some(Added::New) => log(request, request.address),
            Some(Added::Known) => {}
            Some(Added::ListIsFull) | None => log(request, None),
        }
    }
}

fn credential<'a>(request: &RefusedRequest<'a>) -> &'a str {
    request.credential.unwrap_or(UNKNOWN)
}

fn user_agent<'a>(request: &RefusedRequest<'a>) -> Option<Cow<'a, str>> {
    let agent = request.user_agent?.as_bytes();
    Some(String::from_utf8_lossy(agent.get(..MAX_USER_AGENT_BYTES).unwrap_or(agent)))
}

/// Refusals count as repetitions if they have the same credential and reason, unless they come from a new peer.
fn log(request: &RefusedRequest<'_>, new_peer: Option<SocketAddr>) {
    let address = request.address.map(|address| SocketAddr::new(address.ip().to_canonical(), address.port()));
    tracing::warn!(
        credential = credential(request),
        reason = request.reason,
        role = request.access.as_str(),
        route = request.route,
        address = address.map(display),
        user_agent = user_agent(request).as_deref(),
        detail = request.detail,
        repeat_key = ?(credential(request), request.reason, new_peer),
        "request refused"
    );
}
