//! Recognises the requests of Grafana, and its version.

use http::HeaderMap;
use http::header::USER_AGENT;

/// The start of the user agent of Connect's library for Go, as in `connect-go/1.18.1 (go1.24.6)`.
const CONNECT_GO: &str = "connect-go/";
/// The first Grafana that divides by the step, and the versions of that library and of Go that it has.
const FIRST_DIVIDING: [u32; 3] = [12, 2, 0];
const FIRST_DIVIDING_CONNECT: [u32; 3] = [1, 18, 1];
const FIRST_DIVIDING_GO: [u32; 3] = [1, 24, 6];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Grafana {
    /// Whether its data source divides the series of the types that it takes for rates by the step.
    pub divides_by_step: bool,
    /// Whether the data source has the header `X-Flamestore-Client: grafana`.
    pub is_declared: bool,
}

impl Grafana {
    /// Grafana's proxy has its own user agent. Its data source has that of a library, but forwards the headers of a panel or of
    /// an alert rule.
    pub(crate) fn of(headers: &HeaderMap) -> Option<Grafana> {
        let agent = user_agent(headers);
        let is_declared =
            headers.get("x-flamestore-client").is_some_and(|name| name.as_bytes().eq_ignore_ascii_case(b"grafana"));
        let is_forwarded =
            |name: &str| name.starts_with("x-grafana-") || ["x-datasource-uid", "fromalert"].contains(&name);
        let has_sent =
            is_declared || agent.starts_with("Grafana/") || headers.keys().any(|name| is_forwarded(name.as_str()));
        has_sent.then(|| Grafana { divides_by_step: divides_by_step(agent).unwrap_or(true), is_declared })
    }
}

pub(crate) fn user_agent(headers: &HeaderMap) -> &str {
    headers.get(USER_AGENT).and_then(|agent| agent.to_str().ok()).unwrap_or_default()
}

pub(crate) fn is_connect_go(headers: &HeaderMap) -> bool {
    user_agent(headers).starts_with(CONNECT_GO)
}

/// Returns `None` if the user agent tells no version.
fn divides_by_step(agent: &str) -> Option<bool> {
    if let Some(grafana) = agent.strip_prefix("Grafana/") {
        return Some(version(grafana)? >= FIRST_DIVIDING);
    }
    let (connect, go) = agent.strip_prefix(CONNECT_GO)?.split_once(" (go")?;
    Some(version(connect)? >= FIRST_DIVIDING_CONNECT && version(go)? >= FIRST_DIVIDING_GO)
}

/// Reads the start of a text such as `12.2.0-pre` or `1.25)`.
fn version(text: &str) -> Option<[u32; 3]> {
    let digits = text.split(|c: char| c != '.' && !c.is_ascii_digit()).next()?;
    let mut numbers = digits.split('.').map_while(|number| number.parse().ok());
    Some([numbers.next()?, numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(headers: &[(&str, &str)]) -> Option<Grafana> {
        Grafana::of(&headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect())
    }

    #[test]
    fn the_user_agent_tells_whether_grafana_divides_by_the_step() {
        for (agent, divides) in [
            ("connect-go/1.17.0 (go1.23.7)", false),
            ("connect-go/1.17.0 (go1.25.5)", false),
            ("connect-go/1.18.1 (go1.24.4)", false),
            ("connect-go/1.18.1 (go1.24.6)", true),
            ("connect-go/1.19.1 (go1.25)", true),
            ("connect-go/1.21.1 (go1.26.8)", true),
            ("Grafana/9.5.21", false),
            ("Grafana/12.1.10+security-01", false),
            ("Grafana/12.2.0-pre", true),
            ("Grafana/13.0.0 (linux; amd64)", true),
            ("Grafana/", true),
            ("connect-go/x (go)", true),
            ("a proxy", true),
        ] {
            let found = of(&[("user-agent", agent), ("x-grafana-org-id", "1")]);
            assert_eq!(found, Some(Grafana { divides_by_step: divides, is_declared: false }), "{agent}");
        }
    }

    #[test]
    fn the_library_alone_is_not_grafana() {
        let library = ("user-agent", "connect-go/1.21.1 (go1.26.8)");
        assert_eq!(of(&[library]), None);
        assert!(of(&[library, ("FromAlert", "true")]).is_some());
    }
}
