//! One process or a cluster with credentials and TLS on every port.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use crate::certificates::TestCa;
use crate::client::Client;
use crate::member::{Member, shared_directory};
use crate::server::Server;

/// Each role has a credential of the same name, for all tenants.
const ROLES: [&str; 4] = ["writer", "reader", "editor", "monitor"];

/// Returns the token of the credential with this role.
pub fn token(role: &str) -> String {
    format!("token-of-the-{role}-in-tests")
}

/// Returns the number of requests that a process of [`Secured`] has refused because they had no credential.
pub fn refusals(server: &Server) -> u64 {
    let metrics = server.client().bearer(&token("monitor")).get("/metrics").expect("metrics");
    let counts = |line: &&str| line.starts_with("flamestore_auth_refused_total{") && line.contains("\"missing\"");
    let value = |line: &str| line.rsplit(' ').next().and_then(|value| value.parse::<u64>().ok()).expect("a count");
    metrics.lines().filter(counts).map(value).sum()
}

/// Running processes with their CA.
pub struct Secured {
    /// The last one accepts pushes, and the one before it, if any, accepts queries.
    servers: Vec<Server>,
    pub ca: TestCa,
    _dir: TempDir,
}

impl Secured {
    pub fn one_process(flags: &[&str]) -> Secured {
        let (dir, ca, flags) = prepare(flags);
        let server = Server::start(&flags.iter().map(String::as_str).collect::<Vec<_>>());
        Secured { servers: vec![server], ca, _dir: dir }
    }

    /// Starts a cluster whose members share a secret and call each other over TLS.
    pub fn cluster(flags: &[&str]) -> Secured {
        let (dir, ca, mut flags) = prepare(flags);
        let secret = dir.path().join("cluster-secret");
        fs::write(&secret, token("cluster")).expect("a file");
        flags.extend(shared_directory(&dir.path().join("bucket")));
        flags.extend([
            format!("-cluster.secret-file={}", secret.display()),
            "-ingester.client.tls-enabled=true".to_owned(),
            format!("-ingester.client.tls-ca-path={}", ca.path.display()),
            "-ingester.client.tls-server-name=localhost".to_owned(),
        ]);
        let mut members = Vec::new();
        for role in ["store-gateway", "ingester", "querier", "query-frontend", "distributor"] {
            members.push(Member::start(&format!("{role}-0"), role, &flags, &members));
        }
        Secured { servers: members.into_iter().map(|member| member.server).collect(), ca, _dir: dir }
    }

    pub fn distributor(&self) -> &Server {
        self.servers.last().expect("a process")
    }

    pub fn frontend(&self) -> &Server {
        &self.servers[self.servers.len().saturating_sub(2)]
    }

    /// Returns a client that verifies the server and has the credential of a role.
    pub fn client(&self, server: &Server, role: &str) -> Client {
        self.ca.client(server.http(), None).bearer(&token(role))
    }
}

/// Writes the credentials and certificates. Returns their directory, the CA, and `flags` with those that name them.
fn prepare(flags: &[&str]) -> (TempDir, TestCa, Vec<String>) {
    let (dir, ca) = (tempfile::tempdir().expect("a directory"), TestCa::new("secured"));
    let credentials = ROLES.map(|role| {
        fs::write(dir.path().join(role), token(role)).expect("a file");
        json!({ "name": role, "roles": [role], "all_tenants": role != "monitor", "secrets": [{ "file": role }] })
    });
    let file = dir.path().join("credentials.yaml");
    fs::write(&file, json!({ "credentials": credentials }).to_string()).expect("a file");
    let certificate = ca.server();
    let mut all = [certificate.flags("http"), certificate.flags("grpc")].concat();
    all.push(format!("-auth.file={}", file.display()));
    all.extend(flags.iter().map(|flag| (*flag).to_owned()));
    (dir, ca, all)
}
