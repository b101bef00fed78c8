//! Selects the versions and cipher suites of TLS.

use std::sync::Arc;

use flamestore_config::sections::TlsProtocols;
use flamestore_model::Fault;
use rustls::SupportedCipherSuite;
use rustls::crypto::CryptoProvider;

/// Returns a provider with only the allowed suites. Suites that `rustls` does not have are skipped, so that
/// lists for other servers work.
#[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
pub(crate) fn provider(protocols: &TlsProtocols) -> Result<Arc<CryptoProvider>, Fault> {
    let mut provider = rustls::crypto::ring::default_provider();
    let is_tls13 = |suite: &SupportedCipherSuite| suite.tls13().is_some();
    let name = |suite: &SupportedCipherSuite| suite.suite().as_str().unwrap_or_default();
    let is_listed = |suite: &SupportedCipherSuite| {
        // Go also has the names of the ChaCha20 suites without their hash.
        let is_named =
            |listed: &String| name(suite).strip_prefix(listed).is_some_and(|rest| matches!(rest, "" | "_SHA256"));
        protocols.cipher_suites.is_empty() || protocols.cipher_suites.iter().any(is_named)
    };
    if protocols.allows_tls12 && !provider.cipher_suites.iter().any(|suite| !is_tls13(suite) && is_listed(suite)) {
        let known: Vec<_> = provider.cipher_suites.iter().filter(|suite| !is_tls13(suite)).map(name).collect();
        let (key, known) = (&protocols.cipher_suites_key, known.join(", "));
        return Err(Fault::invalid(format!("{key}: needs at least one of {known}")));
    }
    provider.cipher_suites.retain(|suite| is_tls13(suite) || protocols.allows_tls12 && is_listed(suite));
    Ok(Arc::new(provider))
}

pub(crate) fn versions(protocols: &TlsProtocols) -> &'static [&'static rustls::SupportedProtocolVersion] {
    static ONLY_TLS13: &[&rustls::SupportedProtocolVersion] = &[&rustls::version::TLS13];
    if protocols.allows_tls12 { rustls::ALL_VERSIONS } else { ONLY_TLS13 }
}

pub(crate) fn unusable(error: impl std::error::Error + Send + Sync + 'static) -> Fault {
    Fault::invalid("the settings of TLS cannot be used").caused_by(error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_list_of_suites_limits_only_tls12() {
        let listed = ["TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305"].map(String::from);
        let tls13 = "TLS13_AES_256_GCM_SHA384 TLS13_AES_128_GCM_SHA256 TLS13_CHACHA20_POLY1305_SHA256";
        for (allows_tls12, tls12) in [(true, " TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256"), (false, "")] {
            let protocols =
                TlsProtocols { allows_tls12, cipher_suites: listed.to_vec(), cipher_suites_key: String::new() };
            let suites = provider(&protocols).unwrap().cipher_suites.clone();
            let names: Vec<_> = suites.iter().filter_map(|suite| suite.suite().as_str()).collect();
            assert_eq!(names.join(" "), format!("{tls13}{tls12}"));
        }
    }
}
