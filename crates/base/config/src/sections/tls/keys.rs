//! The keys of TLS. They have no fields, because both ports and the client are read by the same code.

use crate::key::{Key, active, ours};
use crate::setting::keys;

pub(super) const KEYS: &[Key] = &keys![
    /// PEM file with the certificate chain of the HTTP and OTLP ports; turns TLS on.
    Text = "", active("server.http_tls_config.cert_file", "server.http-tls-cert-path");
    /// PEM file with the private key of the certificate.
    Text = "", active("server.http_tls_config.key_file", "server.http-tls-key-path");
    /// PEM file with the CAs of client certificates.
    Text = "", active("server.http_tls_config.client_ca_file", "server.http-tls-ca-path");
    /// `NoClientCert` (or empty), `VerifyClientCertIfGiven` or `RequireAndVerifyClientCert`.
    Text = "", active("server.http_tls_config.client_auth_type", "server.http-tls-client-auth");
    /// The content of cert_file, in its place.
    Text = "", active("server.http_tls_config.cert", "");
    /// The content of key_file, in its place.
    Secret = "", active("server.http_tls_config.key", "");
    /// The content of client_ca_file, in its place.
    Text = "", active("server.http_tls_config.client_ca", "");
    /// Also serves clients without TLS, while they are moved to it.
    Bool = "false", ours("server.http_tls_config.allow_plaintext", "server.http-tls-allow-plaintext");
    /// PEM file with the certificate chain of the gRPC port; turns TLS on.
    Text = "", active("server.grpc_tls_config.cert_file", "server.grpc-tls-cert-path");
    /// PEM file with the private key of the certificate.
    Text = "", active("server.grpc_tls_config.key_file", "server.grpc-tls-key-path");
    /// PEM file with the CAs of client certificates.
    Text = "", active("server.grpc_tls_config.client_ca_file", "server.grpc-tls-ca-path");
    /// `NoClientCert` (or empty), `VerifyClientCertIfGiven` or `RequireAndVerifyClientCert`.
    Text = "", active("server.grpc_tls_config.client_auth_type", "server.grpc-tls-client-auth");
    /// The content of cert_file, in its place.
    Text = "", active("server.grpc_tls_config.cert", "");
    /// The content of key_file, in its place.
    Secret = "", active("server.grpc_tls_config.key", "");
    /// The content of client_ca_file, in its place.
    Text = "", active("server.grpc_tls_config.client_ca", "");
    /// Also serves clients without TLS, while they are moved to it.
    Bool = "false", ours("server.grpc_tls_config.allow_plaintext", "server.grpc-tls-allow-plaintext");
    /// `VersionTLS12` (or empty) or `VersionTLS13`. Older versions count as 1.2.
    Text = "", active("server.tls_min_version", "server.tls-min-version");
    /// Cipher suites of TLS 1.2, by their IANA names; empty = all with ECDHE and GCM or ChaCha20.
    List = "", active("server.tls_cipher_suites", "server.tls-cipher-suites");
    /// Uses TLS for calls to other members, of any role.
    Bool = "false", active("ingester_client.grpc_client_config.tls_enabled", "ingester.client.tls-enabled");
    /// PEM file with the CAs of the members' gRPC certificates; empty = those of the system.
    Text = "", active("ingester_client.grpc_client_config.tls_ca_path", "ingester.client.tls-ca-path");
    /// Name that the members' certificates must have; empty = the address of each member.
    Text = "", active("ingester_client.grpc_client_config.tls_server_name", "ingester.client.tls-server-name");
    /// PEM file with the client certificate for calls to other members.
    Text = "", active("ingester_client.grpc_client_config.tls_cert_path", "ingester.client.tls-cert-path");
    /// PEM file with the private key of the client certificate.
    Text = "", active("ingester_client.grpc_client_config.tls_key_path", "ingester.client.tls-key-path");
    /// Accepts any certificate of a member.
    Bool = "false",
        active("ingester_client.grpc_client_config.tls_insecure_skip_verify",
            "ingester.client.tls-insecure-skip-verify");
    /// Like server.tls_min_version, for calls to other members.
    Text = "", active("ingester_client.grpc_client_config.tls_min_version", "ingester.client.tls-min-version");
    /// Like server.tls_cipher_suites, for calls to other members.
    List = "", active("ingester_client.grpc_client_config.tls_cipher_suites", "ingester.client.tls-cipher-suites");
];
