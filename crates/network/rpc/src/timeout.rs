//! The timeout of a request, and the message if it is exceeded.

use std::time::Duration;

use http::HeaderMap;

use crate::grafana::Grafana;

const USUAL_ADVICE: &str =
    "ask for a shorter range or fewer series, or raise querier.timeout and the timeout of the client";

/// Grafana waits for 30 s without saying so. An error that comes later reaches nobody.
const GRAFANA_TIMEOUT: Duration = Duration::from_secs(28);
const GRAFANA_ADVICE: &str = "ask for a shorter range or fewer series, or raise the timeout of Grafana's data source and \
                              send it in the header Connect-Timeout-Ms";

/// Returns the timeout of a request. `asked` is the one that its client has declared.
pub(crate) fn of_request(max: Option<Duration>, asked: Option<Duration>, headers: &HeaderMap) -> Option<Duration> {
    let of_client = asked.or_else(|| Grafana::of(headers).map(|_| GRAFANA_TIMEOUT));
    max.into_iter().chain(of_client).min()
}

pub(crate) fn timeout_message(limit: Duration) -> String {
    let advice = if limit == GRAFANA_TIMEOUT { GRAFANA_ADVICE } else { USUAL_ADVICE };
    format!("timeout after {} ms: {advice}", limit.as_millis())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_grafana_gets_less_time_unless_it_declares_its_timeout() {
        let seconds = |name: &str, value: &str, asked: Option<u64>| {
            let headers = HeaderMap::from_iter([(name.parse().unwrap(), value.parse().unwrap())]);
            of_request(Some(Duration::from_secs(60)), asked.map(Duration::from_secs), &headers).unwrap().as_secs()
        };
        for (name, value) in [
            ("user-agent", "Grafana/13.0.0"),
            ("x-grafana-org-id", "1"),
            ("x-datasource-uid", "a"),
            ("x-flamestore-client", "Grafana"),
        ] {
            assert_eq!([None, Some(50), Some(90)].map(|asked| seconds(name, value, asked)), [28, 50, 60], "{name}");
        }
        for agent in ["GrafanaAgent/v0.44.2", "Alloy/v1.18.0", "connect-go/1.21.1", "curl/8.5.0"] {
            assert_eq!(seconds("user-agent", agent, None), 60, "{agent}");
        }
    }
}
