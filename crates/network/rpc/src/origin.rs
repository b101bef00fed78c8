//! Protects against pages of other sites in a user's browser: cross-site request forgery and DNS rebinding.

use flamestore_model::{Fault, Kind};
use http::header::{HOST, ORIGIN};
use http::request::Parts;
use http::uri::Authority;
use http::{HeaderMap, HeaderName};
use url::{Host, Url};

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
    /// Rejects a request for a foreign host.
    pub(crate) fn check_host(&self, request: &Parts) -> Result<(), Fault> {
        match host(request) {
            Some(host) if self.checks_host && !self.is_own_host(host) => Err(Fault::new(
                Kind::Forbidden,
                "the header Host has a name that is not in auth.origins: without credentials, list the address of a \
                 proxy there, or use localhost",
            )),
            _ => Ok(()),
        }
    }

    /// Rejects a request that a page of another site has sent.
    pub(crate) fn check_origin(&self, request: &Parts) -> Result<(), Fault> {
        if self.is_same_origin(host(request), &request.headers) {
            return Ok(());
        }
        let why = "cross-site requests with side effects are not allowed: send the request without a browser";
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
                let Ok(origin) = Url::parse(origin) else { return false };
                let requested = [host, forwarded].into_iter().flatten().map(|host| url_of(origin.scheme(), host));
                requested.flatten().chain(self.listed()).any(|own| own.origin() == origin.origin())
            }
        }
    }

    /// Another site can only point a name of its own domain at this server. Such a name has a dot, and a public
    /// suffix. Containers reach their machine as `host.docker.internal`.
    fn is_own_host(&self, host: &str) -> bool {
        let Some(url) = url_of("http", host) else { return false };
        let Some(Host::Domain(name)) = url.host() else { return true };
        let is_private = !name.contains('.') || name.ends_with(".localhost") || name.ends_with(".internal");
        is_private || self.listed().any(|own| own.host() == url.host())
    }

    fn listed(&self) -> impl Iterator<Item = Url> {
        let parse =
            |origin: &String| if origin.contains("://") { Url::parse(origin).ok() } else { url_of("http", origin) };
        self.origins.iter().filter_map(parse)
    }
}

fn host(request: &Parts) -> Option<&str> {
    request.uri.authority().map(Authority::as_str).or_else(|| text(&request.headers, &HOST))
}

fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or(""))
}

fn url_of(scheme: &str, host: &str) -> Option<Url> {
    Url::parse(&format!("{scheme}://{}", host.trim())).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passes(headers: &[(&'static str, &'static str)]) -> bool {
        passes_with(&OwnOrigins::default(), headers)
    }

    fn passes_with(own: &OwnOrigins, headers: &[(&'static str, &'static str)]) -> bool {
        let headers = headers.iter().map(|(name, value)| ((*name).parse().unwrap(), value.parse().unwrap()));
        let (mut request, ()) = http::Request::new(()).into_parts();
        request.headers = HeaderMap::from_iter(headers);
        own.check_host(&request).and(own.check_origin(&request)).is_ok()
    }

    #[test]
    fn configured_origins_count_as_the_own_host() {
        let own = OwnOrigins { origins: vec!["http://Profiles.example/".into()], checks_host: true };
        assert!(passes_with(&own, &[("host", "behind:4040"), ("origin", "http://profiles.example")]));
        assert!(!passes_with(&own, &[("host", "behind:4040"), ("origin", "http://other.example")]));
        for host in [
            "localhost:4040",
            "a.localhost",
            "host.docker.internal:4040",
            "127.0.0.1:4040",
            "[::1]:4040",
            "profiles.example:80",
        ] {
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
