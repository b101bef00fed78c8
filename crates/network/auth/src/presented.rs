//! The credentials in a request.

use std::net::IpAddr;

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use rustls_pki_types::CertificateDer;
use webpki::EndEntityCert;

use crate::refusal::{AuthRefusal, RefusalReason};

/// The header in which Grafana forwards the ID token of its user.
pub const ID_TOKEN_HEADER: &str = "x-id-token";

/// The header in which Datadog's Agent and profilers send their token.
pub const DATADOG_KEY_HEADER: &str = "dd-api-key";

/// The parts of a request that can identify its sender.
#[derive(Clone, Copy)]
pub struct Presented<'a> {
    pub headers: &'a HeaderMap,
    /// The client's certificate in DER. The TLS handshake must have verified it.
    pub certificate: Option<&'a [u8]>,
    /// The value of the session cookie.
    pub session: Option<&'a str>,
    /// The client's address. Addresses take turns in the queue of password checks.
    pub address: Option<IpAddr>,
}

pub(crate) enum Authorization<'a> {
    Bearer(&'a [u8]),
    Basic { name: String, password: Vec<u8> },
}

impl<'a> Presented<'a> {
    pub(crate) fn authorization(&self) -> Result<Option<Authorization<'a>>, AuthRefusal> {
        let Some(value) = self.single(AUTHORIZATION.as_str(), "Authorization")? else {
            let key = self.single(DATADOG_KEY_HEADER, "DD-API-KEY")?;
            return Ok(key.filter(|key| !key.is_empty()).map(Authorization::Bearer));
        };
        if let Some(token) = after_scheme(value, "Bearer ") {
            return Ok(Some(Authorization::Bearer(token)));
        }
        let malformed = |message| RefusalReason::Malformed.because(message);
        let encoded = after_scheme(value, "Basic ").ok_or_else(|| {
            malformed("the Authorization header must be `Bearer TOKEN`, or Basic with a name and a password")
        })?;
        let basic = basic(encoded).ok_or_else(|| malformed("Basic authorization must be NAME:PASSWORD in base64"))?;
        Ok(Some(basic))
    }

    pub(crate) fn id_token(&self) -> Result<Option<&'a [u8]>, AuthRefusal> {
        let value = self.single(ID_TOKEN_HEADER, "X-Id-Token")?.filter(|value| !value.is_empty());
        Ok(value.map(|value| after_scheme(value, "Bearer ").unwrap_or(value)))
    }

    /// Returns the URIs of the certificate, and then its DNS names in lower case.
    pub(crate) fn certificate_names(&self) -> Vec<String> {
        let Some(der) = self.certificate.map(CertificateDer::from) else { return Vec::new() };
        let Ok(certificate) = EndEntityCert::try_from(&der) else { return Vec::new() };
        // A URI without a scheme must not pass as a DNS name, for which the CA may have stricter rules.
        let uris = certificate.valid_uri_names().filter(|uri| uri.contains(':')).map(str::to_owned);
        uris.chain(certificate.valid_dns_names().map(str::to_ascii_lowercase)).collect()
    }

    fn single(&self, header: &str, shown: &str) -> Result<Option<&'a [u8]>, AuthRefusal> {
        let mut values = self.headers.get_all(header).into_iter();
        match (values.next(), values.next()) {
            (first, None) => Ok(first.map(|value| value.as_bytes().trim_ascii())),
            _ => {
                Err(RefusalReason::SeveralHeaders.because(format!("the request has several {shown} headers: send one")))
            }
        }
    }
}

fn after_scheme<'a>(value: &'a [u8], scheme: &str) -> Option<&'a [u8]> {
    let (start, rest) = value.split_at_checked(scheme.len())?;
    start.eq_ignore_ascii_case(scheme.as_bytes()).then(|| rest.trim_ascii_start())
}

fn basic(encoded: &[u8]) -> Option<Authorization<'static>> {
    let mut name = BASE64_STANDARD_NO_PAD.decode(str::from_utf8(encoded).ok()?.trim_end_matches('=')).ok()?;
    let colon = name.iter().position(|byte| *byte == b':')?;
    let password = name.split_off(colon + 1);
    name.pop();
    Some(Authorization::Basic { name: String::from_utf8_lossy(&name).into_owned(), password })
}
