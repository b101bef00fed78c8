//! Settings of TLS. An incomplete section is refused.

mod keys;

use std::path::PathBuf;

use crate::key::Key;
use crate::setting::{Secret, Section};
use crate::values::ConfigValues;

const HTTP: &str = "server.http_tls_config";
const GRPC: &str = "server.grpc_tls_config";
const CLIENT: &str = "ingester_client.grpc_client_config";

/// `None` = no TLS.
#[derive(Debug, Clone)]
pub struct TlsSection {
    /// Also for the ports of OTLP.
    pub http: Option<PortTlsSection>,
    pub grpc: Option<PortTlsSection>,
    /// For calls to other members.
    pub client: Option<ClientTlsSection>,
}

#[derive(Debug, Clone)]
pub struct PortTlsSection {
    pub key_pair: KeyPairSource,
    /// `None` = clients are not asked for a certificate.
    pub client_ca: Option<TextSource>,
    pub requires_client_certificate: bool,
    pub allows_plaintext: bool,
    pub protocols: TlsProtocols,
}

#[derive(Debug, Clone)]
pub struct ClientTlsSection {
    pub key_pair: Option<KeyPairSource>,
    /// `None` = the CAs of the system.
    pub ca: Option<TextSource>,
    /// Empty = the host in the member's address.
    pub server_name: String,
    pub skips_verification: bool,
    pub protocols: TlsProtocols,
}

#[derive(Debug, Clone)]
pub struct KeyPairSource {
    pub certificate: TextSource,
    pub key: TextSource,
}

/// A text in a file or in the configuration itself.
#[derive(Debug, Clone)]
pub struct TextSource {
    /// The configuration key, for messages.
    pub config_key: String,
    pub place: TextPlace,
}

#[derive(Debug, Clone)]
pub enum TextPlace {
    File(PathBuf),
    Inline(Secret),
}

#[derive(Debug, Clone)]
pub struct TlsProtocols {
    pub allows_tls12: bool,
    /// Suites of TLS 1.2. Empty = all.
    pub cipher_suites: Vec<String>,
    /// The configuration key of the suites, for messages.
    pub cipher_suites_key: String,
}

impl Section for TlsSection {
    fn keys() -> Vec<Key> {
        keys::KEYS.to_vec()
    }

    fn read(values: &ConfigValues, problems: &mut Vec<String>) -> Self {
        TlsSection {
            http: port(values, HTTP).unwrap_or_else(|problem| refuse(problems, problem)),
            grpc: port(values, GRPC).unwrap_or_else(|problem| refuse(problems, problem)),
            client: client(values).unwrap_or_else(|problem| refuse(problems, problem)),
        }
    }
}

fn refuse<T>(problems: &mut Vec<String>, problem: String) -> Option<T> {
    if !problems.contains(&problem) {
        problems.push(problem);
    }
    None
}

impl TlsSection {
    /// Returns the reason why members with these settings could not call each other.
    pub(crate) fn between_members(&self) -> Option<String> {
        let enabled = path(CLIENT, "tls_enabled");
        match (&self.grpc, &self.client) {
            (None, Some(_)) => Some(missing(&path(GRPC, "cert_file"), &enabled)),
            (Some(port), None) if !port.allows_plaintext => Some(format!(
                "{}, or {GRPC}.allow_plaintext: members call each other on the gRPC port",
                missing(&enabled, &port.key_pair.certificate.config_key)
            )),
            (Some(port), Some(client)) if port.requires_client_certificate && client.key_pair.is_none() => {
                Some(missing(&path(CLIENT, "tls_cert_path"), &path(GRPC, "client_auth_type")))
            }
            _ => None,
        }
    }
}

fn port(values: &ConfigValues, block: &str) -> Result<Option<PortTlsSection>, String> {
    let at = |name| path(block, name);
    let (certificate, key) = (at("cert_file"), at("key_file"));
    let key_pair =
        key_pair((&certificate, pem(values, &certificate, &at("cert"))?), (&key, pem(values, &key, &at("key"))?))?;
    let (client_ca, auth_type) = (pem(values, &at("client_ca_file"), &at("client_ca"))?, at("client_auth_type"));
    let (verifies, requires_client_certificate) = match values.setting::<String>(&auth_type).as_str() {
        "" | "NoClientCert" => (false, false),
        "VerifyClientCertIfGiven" => (true, false),
        "RequireAndVerifyClientCert" => (true, true),
        other => {
            let why = match other {
                "RequestClientCert" | "RequireAnyClientCert" => "does not verify certificates",
                _ => "is unknown",
            };
            let choices = "NoClientCert, VerifyClientCertIfGiven or RequireAndVerifyClientCert";
            return Err(format!("{auth_type}: {other:?} {why}: use {choices}"));
        }
    };
    match &client_ca {
        None if verifies => return Err(missing(&at("client_ca_file"), &auth_type)),
        Some(ca) if !verifies => {
            let choices = "VerifyClientCertIfGiven or RequireAndVerifyClientCert";
            return Err(format!("{}: use {choices}", missing(&auth_type, &ca.config_key)));
        }
        Some(ca) if key_pair.is_none() => return Err(missing(&certificate, &ca.config_key)),
        _ => {}
    }
    let Some(key_pair) = key_pair else { return Ok(None) };
    Ok(Some(PortTlsSection {
        key_pair,
        client_ca,
        requires_client_certificate,
        allows_plaintext: values.setting(&at("allow_plaintext")),
        protocols: protocols(values, "server")?,
    }))
}

/// The other keys have no effect without `tls_enabled`, so that they can be set one stage earlier.
fn client(values: &ConfigValues) -> Result<Option<ClientTlsSection>, String> {
    let at = |name| path(CLIENT, name);
    if !values.setting::<bool>(&at("tls_enabled")) {
        return Ok(None);
    }
    let (certificate, key) = (at("tls_cert_path"), at("tls_key_path"));
    Ok(Some(ClientTlsSection {
        key_pair: key_pair((&certificate, pem_file(values, &certificate)), (&key, pem_file(values, &key)))?,
        ca: pem_file(values, &at("tls_ca_path")),
        server_name: values.setting(&at("tls_server_name")),
        skips_verification: values.setting(&at("tls_insecure_skip_verify")),
        protocols: protocols(values, CLIENT)?,
    }))
}

/// Each argument is a configuration key and its value.
fn key_pair(
    certificate: (&str, Option<TextSource>),
    key: (&str, Option<TextSource>),
) -> Result<Option<KeyPairSource>, String> {
    match (certificate, key) {
        ((_, Some(certificate)), (_, Some(key))) => Ok(Some(KeyPairSource { certificate, key })),
        ((_, None), (_, None)) => Ok(None),
        ((_, Some(given)), (absent, None)) | ((absent, None), (_, Some(given))) => {
            Err(missing(absent, &given.config_key))
        }
    }
}

fn pem(values: &ConfigValues, file_key: &str, inline_key: &str) -> Result<Option<TextSource>, String> {
    let text = values.setting::<Secret>(inline_key);
    match pem_file(values, file_key) {
        file if text.expose().is_empty() => Ok(file),
        None => Ok(Some(TextSource { config_key: inline_key.into(), place: TextPlace::Inline(text) })),
        Some(_) => Err(format!("{file_key}: set either this key or {inline_key}")),
    }
}

fn pem_file(values: &ConfigValues, config_key: &str) -> Option<TextSource> {
    let file: Option<PathBuf> = values.setting(config_key);
    file.map(|file| TextSource { config_key: config_key.into(), place: TextPlace::File(file) })
}

fn protocols(values: &ConfigValues, block: &str) -> Result<TlsProtocols, String> {
    let (version_key, cipher_suites_key) = (path(block, "tls_min_version"), path(block, "tls_cipher_suites"));
    let allows_tls12 = match values.setting::<String>(&version_key).as_str() {
        "" | "VersionTLS10" | "VersionTLS11" | "VersionTLS12" => true,
        "VersionTLS13" => false,
        other => return Err(format!("{version_key}: {other:?} is not one of VersionTLS12, VersionTLS13")),
    };
    Ok(TlsProtocols { allows_tls12, cipher_suites: values.setting(&cipher_suites_key), cipher_suites_key })
}

fn path(block: &str, name: &str) -> String {
    format!("{block}.{name}")
}

fn missing(absent: &str, given: &str) -> String {
    let flag = keys::KEYS.iter().find(|key| key.path == absent).map_or("", |key| key.flag);
    format!("{absent} (flag -{flag}): must be set together with {given}")
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_key_is_read_by_its_block_and_its_name() {
        let is_named = |text: &str| include_str!("tls.rs").contains(&format!("\"{text}\""));
        for key in super::keys::KEYS {
            let (block, name) = key.path.rsplit_once('.').unwrap();
            assert!(is_named(block) && is_named(name), "{} is never read", key.path);
        }
    }
}
