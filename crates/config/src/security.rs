//! The sections for credentials, TLS, the secret of a cluster and the admin port. An incomplete one is refused.

use std::path::PathBuf;
use std::time::Duration;

use crate::config::Secret;
use crate::keys::registry;
use crate::read::Read;

const HTTP: &str = "server.http_tls_config";
const GRPC: &str = "server.grpc_tls_config";
const CLIENT: &str = "ingester_client.grpc_client_config";

#[derive(Debug, Clone)]
pub struct AuthSection {
    /// `None` = every request is allowed.
    pub file: Option<PathBuf>,
    /// Also for certificates and the secret of the cluster.
    pub reload_period: Duration,
    pub origins: Vec<String>,
    pub session_key_file: Option<PathBuf>,
}

#[derive(Debug, Clone)]
pub struct AdminServerSection {
    pub mode: AdminMode,
    /// Empty = all addresses.
    pub http_listen_address: String,
    pub http_listen_port: u16,
}

/// The ports that serve metrics and operators' pages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AdminMode {
    /// The public port.
    Disabled,
    /// The public port and the admin port.
    Additional,
    /// The admin port.
    Exclusive,
}

#[derive(Debug, Clone)]
pub struct ClusterSection {
    pub secret_file: Option<PathBuf>,
    pub secret_mode: SecretMode,
}

/// The stages in which a running cluster starts to use a secret. Each works together with the one before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SecretMode {
    /// Understands members that use the secret, but does not use it.
    Accept,
    /// Uses the secret, and accepts members without it.
    Send,
    Require,
}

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

pub(crate) fn auth(read: &Read) -> AuthSection {
    AuthSection {
        file: read.file("auth.file"),
        reload_period: read.duration("auth.reload_period"),
        origins: read.list("auth.origins"),
        session_key_file: read.file("auth.session_key_file"),
    }
}

pub(crate) fn admin_server(read: &Read, problems: &mut Vec<String>) -> AdminServerSection {
    let mode = match read.text("admin_server.mode").as_str() {
        "" | "disabled" => AdminMode::Disabled,
        "additional" => AdminMode::Additional,
        "exclusive" => AdminMode::Exclusive,
        other => {
            problems.push(format!("admin_server.mode: {other:?} is not one of disabled, additional, exclusive"));
            AdminMode::Disabled
        }
    };
    AdminServerSection {
        mode,
        http_listen_address: read.text("admin_server.http_listen_address"),
        http_listen_port: read.port("admin_server.http_listen_port"),
    }
}

pub(crate) fn cluster(read: &Read, problems: &mut Vec<String>) -> ClusterSection {
    let secret_file = read.file("cluster.secret_file");
    if secret_file.is_none() && read.text("cluster.secret_mode") != "require" {
        problems.push(missing("cluster.secret_file", "cluster.secret_mode"));
    }
    let secret_mode = match read.text("cluster.secret_mode").as_str() {
        "accept" => SecretMode::Accept,
        "send" => SecretMode::Send,
        _ => SecretMode::Require,
    };
    ClusterSection { secret_file, secret_mode }
}

pub(crate) fn tls(read: &Read, problems: &mut Vec<String>) -> TlsSection {
    TlsSection {
        http: port(read, HTTP).unwrap_or_else(|problem| refuse(problems, problem)),
        grpc: port(read, GRPC).unwrap_or_else(|problem| refuse(problems, problem)),
        client: client(read).unwrap_or_else(|problem| refuse(problems, problem)),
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

fn port(read: &Read, block: &str) -> Result<Option<PortTlsSection>, String> {
    let at = |name| path(block, name);
    let (certificate, key) = (at("cert_file"), at("key_file"));
    let key_pair =
        key_pair((&certificate, pem(read, &certificate, &at("cert"))?), (&key, pem(read, &key, &at("key"))?))?;
    let (client_ca, auth_type) = (pem(read, &at("client_ca_file"), &at("client_ca"))?, at("client_auth_type"));
    let (verifies, requires_client_certificate) = match read.text(&auth_type).as_str() {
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
        allows_plaintext: read.bool(&at("allow_plaintext")),
        protocols: protocols(read, "server")?,
    }))
}

/// The other keys have no effect without `tls_enabled`, so that they can be set one stage earlier.
fn client(read: &Read) -> Result<Option<ClientTlsSection>, String> {
    let at = |name| path(CLIENT, name);
    if !read.bool(&at("tls_enabled")) {
        return Ok(None);
    }
    let (certificate, key) = (at("tls_cert_path"), at("tls_key_path"));
    Ok(Some(ClientTlsSection {
        key_pair: key_pair((&certificate, pem_file(read, &certificate)), (&key, pem_file(read, &key)))?,
        ca: pem_file(read, &at("tls_ca_path")),
        server_name: read.text(&at("tls_server_name")),
        skips_verification: read.bool(&at("tls_insecure_skip_verify")),
        protocols: protocols(read, CLIENT)?,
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

fn pem(read: &Read, file_key: &str, inline_key: &str) -> Result<Option<TextSource>, String> {
    let text = read.secret(inline_key);
    match pem_file(read, file_key) {
        file if text.expose().is_empty() => Ok(file),
        None => Ok(Some(TextSource { config_key: inline_key.into(), place: TextPlace::Inline(text) })),
        Some(_) => Err(format!("{file_key}: set either this key or {inline_key}")),
    }
}

fn pem_file(read: &Read, config_key: &str) -> Option<TextSource> {
    read.file(config_key).map(|file| TextSource { config_key: config_key.into(), place: TextPlace::File(file) })
}

fn protocols(read: &Read, block: &str) -> Result<TlsProtocols, String> {
    let (version_key, cipher_suites_key) = (path(block, "tls_min_version"), path(block, "tls_cipher_suites"));
    let allows_tls12 = match read.text(&version_key).as_str() {
        "" | "VersionTLS10" | "VersionTLS11" | "VersionTLS12" => true,
        "VersionTLS13" => false,
        other => return Err(format!("{version_key}: {other:?} is not one of VersionTLS12, VersionTLS13")),
    };
    Ok(TlsProtocols { allows_tls12, cipher_suites: read.list(&cipher_suites_key), cipher_suites_key })
}

fn path(block: &str, name: &str) -> String {
    format!("{block}.{name}")
}

fn missing(absent: &str, given: &str) -> String {
    let flag = registry().by_path(absent).map_or("", |key| key.flag);
    format!("{absent} (flag -{flag}): must be set together with {given}")
}
