//! Credentials, refusals, and the reloading of secrets.

use super::family::{CounterBy, GaugeBy};
use super::registrar::Registrar;

/// The values of the label `credential` come from the credentials file, never from a request.
#[derive(Debug)]
pub struct AuthMetrics {
    pub requests_total: CounterBy<2>,
    pub refused_total: CounterBy<3>,
    pub last_reload_successful: GaugeBy<1>,
    pub certificate_expiry: GaugeBy<1>,
}

impl AuthMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("auth");
        AuthMetrics {
            requests_total: r.counter_by(
                "flamestore_auth_requests_total",
                "Admitted requests, by credential and the position of the secret in its list",
                ["credential", "secret"],
            ),
            refused_total: r.counter_by(
                "flamestore_auth_refused_total",
                "Refused requests, by credential (`unknown` if it is not in the file), reason, and role of the route",
                ["credential", "reason", "role"],
            ),
            last_reload_successful: r.gauge_by(
                "flamestore_auth_last_reload_successful",
                "1 if the files of credentials, certificates or the cluster secret were valid at the last reload",
                ["source"],
            ),
            certificate_expiry: r.gauge_by(
                "flamestore_tls_certificate_expiry_timestamp_seconds",
                "Time at which the first certificate in the chain of a port or of calls to other members expires",
                ["source"],
            ),
        }
    }
}
