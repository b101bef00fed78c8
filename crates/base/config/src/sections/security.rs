//! Settings of credentials, the secret of a cluster and the admin port.

use std::path::PathBuf;
use std::time::Duration;

use crate::key::{active, ours};
use crate::setting::{positive, section};

section! {
    pub struct AuthSection {
        /// File with credentials, their roles and tenants. Without it, the ports serve only loopback.
        file: Option<PathBuf> = "", ours("auth.file", "auth.file");
        /// Trusts the network. Without `auth.file`, every machine may then push, read and delete profiles. Without
        /// `cluster.secret_file`, every process may join the cluster.
        open: bool = "false", ours("auth.open", "auth.open");
        /// Reload interval of credentials, certificates and the cluster secret. SIGHUP reloads them too.
        reload_period: Duration = "10s", ours("auth.reload_period", "auth.reload-period"), positive;
        /// Origins under which a proxy serves this server, such as `https://profiles.example.org`. Their pages may send
        /// changes, and a server without credentials accepts their names in the header `Host`.
        origins: Vec<String> = "", ours("auth.origins", "auth.origins");
        /// File with an additional key for session cookies, the same in all processes.
        session_key_file: Option<PathBuf> = "", ours("auth.session_key_file", "auth.session-key-file");
    }
}

section! {
    pub struct ClusterSection {
        /// File with the secrets of the cluster, one per line, for internal calls and gossip. The first is used, all
        /// are accepted. Without it, only processes on loopback can join.
        secret_file: Option<PathBuf> = "", ours("cluster.secret_file", "cluster.secret-file");
        /// Only `require` refuses processes without the secret. A running cluster goes through `accept` and `send`
        /// first.
        secret_mode: SecretMode = "require", ours("cluster.secret_mode", "cluster.secret-mode")
            .one_of(&["accept", "send", "require"]), secret_mode;
    }
}

section! {
    pub struct AdminServerSection {
        /// `additional` also serves metrics, profiles of the process and operators' pages on the admin port,
        /// `exclusive` only there.
        mode: AdminMode = "disabled", active("admin_server.mode", "admin-server.mode"), admin_mode;
        /// Listen address of the admin port, which has no TLS; empty = all interfaces.
        http_listen_address: String = "localhost",
            active("admin_server.http_listen_address", "admin-server.http-listen-address");
        /// The admin port.
        http_listen_port: u16 = "4042", active("admin_server.http_listen_port", "admin-server.http-listen-port");
    }
}

/// The stages in which a running cluster starts to use a secret. Each works together with the one before.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum SecretMode {
    /// Understands members that use the secret, but does not use it.
    Accept,
    /// Uses the secret, and accepts members without it.
    Send,
    #[default]
    Require,
}

fn secret_mode(name: String) -> Result<SecretMode, String> {
    Ok(match name.as_str() {
        "accept" => SecretMode::Accept,
        "send" => SecretMode::Send,
        _ => SecretMode::Require,
    })
}

/// The ports that serve metrics and operators' pages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum AdminMode {
    /// The public port.
    #[default]
    Disabled,
    /// The public port and the admin port.
    Additional,
    /// The admin port.
    Exclusive,
}

fn admin_mode(name: String) -> Result<AdminMode, String> {
    match name.as_str() {
        "" | "disabled" => Ok(AdminMode::Disabled),
        "additional" => Ok(AdminMode::Additional),
        "exclusive" => Ok(AdminMode::Exclusive),
        other => Err(format!("{other:?} is not one of disabled, additional, exclusive")),
    }
}
