//! Counts, logs and lists the requests that are refused access. Most SDKs drop a refused push silently, so only the
//! server can tell.

mod peers;

use std::borrow::Cow;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use flamestore_auth::Principal;
use flamestore_clock::Clock;
use flamestore_report::targets::RefusedPeer;
use flamestore_rpc::{Access, AccessObserver, RefusedRequest};
use flamestore_telemetry::metrics::metrics;
use parking_lot::Mutex;

pub(crate) use self::peers::MAX_PEERS;
use self::peers::{Added, RefusedPeers};

/// Minimum time between two log lines for the same credential and reason.
const LOG_PERIOD: Duration = Duration::from_secs(60);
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
    log: LogLimiter,
    peers: Mutex<RefusedPeers>,
}

impl Refusals {
    pub(crate) fn new(metrics: Arc<AccessMetrics>, clock: Arc<dyn Clock>) -> Self {
        let log = LogLimiter { clock: clock.clone(), lines: Mutex::default() };
        Refusals { metrics, clock, log, peers: Mutex::default() }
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

    fn log_now_and_then(&self, request: &RefusedRequest<'_>) {
        if let Some(suppressed) = self.log.admit(credential(request), request.reason) {
            log(request, suppressed);
        }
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
        self.log_now_and_then(request);
    }

    fn refused_peer(&self, request: &RefusedRequest<'_>) {
        self.count(request);
        let request = &RefusedRequest { detail: Some(request.message), ..*request };
        match self.list(request) {
            Some(Added::New) => log(request, 0),
            Some(Added::Known) => {}
            Some(Added::ListIsFull) | None => self.log_now_and_then(request),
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

fn log(request: &RefusedRequest<'_>, suppressed: u64) {
    let address = request.address.map(|address| SocketAddr::new(address.ip().to_canonical(), address.port()));
    tracing::warn!(
        credential = credential(request),
        reason = request.reason,
        role = request.access.as_str(),
        route = request.route,
        address = address.map(display),
        user_agent = user_agent(request).as_deref(),
        detail = request.detail,
        suppressed,
        "request refused"
    );
}

/// Limits the rate of log lines. The names in the credentials file bound its size.
struct LogLimiter {
    clock: Arc<dyn Clock>,
    lines: Mutex<HashMap<(String, &'static str), LastLine>>,
}

struct LastLine {
    at_nanos: u64,
    suppressed: u64,
}

impl LogLimiter {
    /// Returns the number of refusals since the last line, if it is time for another one.
    fn admit(&self, credential: &str, reason: &'static str) -> Option<u64> {
        let (key, mut lines) = ((credential.to_owned(), reason), self.lines.lock());
        if let Some(last) = lines.get_mut(&key).filter(|last| self.clock.since(last.at_nanos) < LOG_PERIOD) {
            last.suppressed += 1;
            return None;
        }
        let last = lines.insert(key, LastLine { at_nanos: self.clock.monotonic_nanos(), suppressed: 0 });
        Some(last.map_or(0, |last| last.suppressed))
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    #[test]
    fn each_credential_and_reason_is_logged_once_a_minute() {
        let clock = ManualClock::at_nanos(0);
        let log = LogLimiter { clock: clock.clone(), lines: Mutex::default() };
        assert_eq!([(); 3].map(|()| log.admit("a", "expired")), [Some(0), None, None]);
        assert_eq!([log.admit("b", "expired"), log.admit("a", "missing_role")], [Some(0), Some(0)]);
        clock.advance(Duration::from_secs(59));
        assert_eq!(log.admit("a", "expired"), None);
        clock.advance(Duration::from_secs(1));
        assert_eq!([(); 2].map(|()| log.admit("a", "expired")), [Some(3), None]);
    }
}
