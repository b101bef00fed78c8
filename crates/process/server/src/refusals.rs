//! Counts and logs the decisions about credentials. Most SDKs drop a refused push silently, so only the server can tell.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_auth::Principal;
use flamestore_clock::Clock;
use flamestore_rpc::{AccessObserver, RefusedRequest};
use flamestore_telemetry::metrics::metrics;
use parking_lot::Mutex;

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
    log: LogLimiter,
}

impl Refusals {
    pub(crate) fn new(metrics: Arc<AccessMetrics>, clock: Arc<dyn Clock>) -> Self {
        Refusals { metrics, log: LogLimiter { clock, lines: Mutex::default() } }
    }
}

impl AccessObserver for Refusals {
    fn admitted(&self, principal: &Principal) {
        self.metrics.requests_total.with([principal.name(), principal.secret()]).inc();
    }

    fn refused(&self, request: &RefusedRequest<'_>) {
        let (credential, reason, role) =
            (request.credential.unwrap_or(UNKNOWN), request.reason, request.access.as_str());
        self.metrics.refused_total.with([credential, reason, role]).inc();
        let Some(suppressed) = self.log.admit(credential, reason) else { return };
        let user_agent = request.user_agent.map(|agent| {
            String::from_utf8_lossy(agent.as_bytes().get(..MAX_USER_AGENT_BYTES).unwrap_or(agent.as_bytes()))
        });
        tracing::warn!(
            credential,
            reason,
            role,
            route = request.route,
            address = request.address.map(display),
            user_agent = user_agent.as_deref(),
            detail = request.detail,
            suppressed,
            "request refused"
        );
    }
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
