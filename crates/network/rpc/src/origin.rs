//! Protects against pages of other sites in a user's browser: cross-site request forgery and DNS rebinding.

use std::net::IpAddr;

use flamestore_model::{Fault, Kind};
use http::header::{HOST, ORIGIN};
use http::uri::Authority;
use http::{HeaderMap, HeaderName, Uri};

const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");

/// The origins under which users open this server, in addition to the requested host.
#[derive(Debug, Clone, Default)]
pub struct OwnOrigins {
    /// Origins such as `https://profiles.example.org`.
    pub origins: Vec<String>,
    /// Whether requests for other public DNS names are refused.
    pub checks_host: bool,
}

impl OwnOrigins {
    /// Rejects a request for a foreign host, and one with side effects if a page of another site sent it.
    pub(crate) fn check(&self, uri: &Uri, headers: &HeaderMap, reads: bool) -> Result<(), Fault> {
        let host = || uri.authority().map(Authority::as_str).or_else(|| text(headers, &HOST));
        let why = if self.checks_host && host().is_some_and(|host| !self.is_own_host(host)) {
            "the header Host has a name that is not in auth.origins"
        } else if !reads && !self.is_same_origin(host(), headers) {
            "cross-site requests with side effects are not allowed: send the request without a browser"
        } else {
            return Ok(());
        };
        Err(Fault::new(Kind::Forbidden, why))
    }

    /// Only browsers declare the origin of a request. They send `Sec-Fetch-Site` only to HTTPS and loopback addresses.
    /// If it is missing, `Origin` must be configured or match the requested host, which is in `Host` or, behind a proxy,
    /// in `X-Forwarded-Host`.
    fn is_same_origin(&self, host: Option<&str>, headers: &HeaderMap) -> bool {
        match (text(headers, &FETCH_SITE), text(headers, &ORIGIN)) {
            (Some(site), _) => matches!(site, "same-origin" | "none"),
            (None, None) => true,
            (None, Some(origin)) => {
                let forwarded = text(headers, &FORWARDED_HOST).and_then(|hosts| hosts.split(',').next());
                let is_listed = |own: &String| own.trim_end_matches('/').eq_ignore_ascii_case(origin);
                is_origin_of(origin, host) || is_origin_of(origin, forwarded) || self.origins.iter().any(is_listed)
            }
        }
    }

    /// Another site can only point a name of its own domain at this server. Such a name has a dot.
    fn is_own_host(&self, host: &str) -> bool {
        let Ok(authority) = host.parse::<Authority>() else { return false };
        let name = authority.host().to_ascii_lowercase();
        let is_listed = |own: &String| {
            own.parse::<Uri>().is_ok_and(|own| own.host().is_some_and(|own| own.eq_ignore_ascii_case(&name)))
        };
        !name.contains('.')
            || name.ends_with(".localhost")
            || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
            || self.origins.iter().any(is_listed)
    }
}

fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or(""))
}

fn is_origin_of(origin: &str, host: Option<&str>) -> bool {
    let (Some((scheme, named)), Some(host)) = (origin.split_once("://"), host) else { return false };
    let port = if scheme == "https" { ":443" } else { ":80" };
    let plain = |host: &str| host.trim().strip_suffix(port).unwrap_or(host.trim()).to_ascii_lowercase();
    !named.is_empty() && plain(named) == plain(host)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passes(headers: &[(&'static str, &'static str)]) -> bool {
        passes_with(&OwnOrigins::default(), headers)
    }

    fn passes_with(own: &OwnOrigins, headers: &[(&'static str, &'static str)]) -> bool {
        let headers = headers.iter().map(|(name, value)| ((*name).parse().unwrap(), value.parse().unwrap()));
        own.check(&Uri::from_static("/api/v1/delete"), &HeaderMap::from_iter(headers), false).is_ok()
    }

    #[test]
    fn configured_origins_count_as_the_own_host() {
        let own = OwnOrigins { origins: vec!["http://Profiles.example/".into()], checks_host: true };
        assert!(passes_with(&own, &[("host", "behind:4040"), ("origin", "http://profiles.example")]));
        assert!(!passes_with(&own, &[("host", "behind:4040"), ("origin", "http://other.example")]));
        for host in ["localhost:4040", "a.localhost", "127.0.0.1:4040", "[::1]:4040", "profiles.example:80"] {
            assert!(passes_with(&own, &[("host", host)]), "{host}");
        }
        for host in ["other.example:4040", "localhost.other.example", "127.0.0.1.other.example", "other."] {
            assert!(!passes_with(&own, &[("host", host)]) && passes(&[("host", host)]), "{host}");
        }
    }

    #[test]
    fn only_cross_site_requests_are_rejected() {
        assert!(passes(&[]) && passes(&[("host", "a:4040")]), "SDKs and scripts send none of these headers");
        assert!(passes(&[("sec-fetch-site", "same-origin"), ("origin", "https://a"), ("host", "behind:4040")]));
        assert!(passes(&[("sec-fetch-site", "none")]), "a request that the user entered in the address bar");
        for site in ["cross-site", "same-site", "strange"] {
            assert!(!passes(&[("sec-fetch-site", site), ("host", "a:4040"), ("origin", "http://a:4040")]), "{site}");
        }
        assert!(passes(&[("host", "a:4040"), ("origin", "http://A:4040")]));
        assert!(passes(&[("host", "a"), ("origin", "http://a:80")]));
        assert!(passes(&[("host", "behind:4040"), ("x-forwarded-host", "a, b"), ("origin", "https://a")]));
        for origin in ["null", "http://evil", "http://a", "http://a:4041", "https://a:4040.evil", "", "http://"] {
            assert!(!passes(&[("host", "a:4040"), ("origin", origin)]), "{origin}");
        }
    }
}
