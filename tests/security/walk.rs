//! Calls every route that a process declares, with every protocol, role and kind of credential.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use flamestore_auth::token_sha256;
use flamestore_tests::certificates::TestCa;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::run::signal;
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

use super::support::{
    AuthFiles, ROLES, basic, bearer, cookie, credential, issuer, log_in, now, password, token, with_password,
};
use super::wire::{Headers, Protocol, Wire, header, refusal};

const RULES: &str = "-tenant-settings.recording-rules.enabled=true";

/// Returns the role that a route must require. This list is independent of the declarations in the server.
fn expected(port: &str, method: &str, path: &str) -> &'static str {
    let name = path.rsplit('/').next().unwrap();
    let is_below = |prefixes: &[&str]| prefixes.iter().any(|prefix| path.starts_with(prefix));
    match (method, path.strip_prefix("/pyroscope").unwrap_or(path)) {
        (_, "/ready" | "/api/v1/session" | "/" | "/ui" | "/icon.svg" | "/assets/{name}") => "none",
        ("GET", "/explore" | "/compare" | "/diff" | "/label-explorer" | "/request" | "/adhoc" | "/status") => "none",
        ("GET", "/regression" | "/comparison" | "/comparison-diff" | "/tag-explorer") => "none",
        ("GET", "/api/v1/login" | "/api/v1/login/callback") => "none",
        ("POST", "/api/v1/login/code" | "/api/v1/login/token") => "none",
        ("GET", "/.well-known/oauth-protected-resource/mcp") => "none",
        _ if is_below(&["/grpc.health."]) => "none",
        ("GET", "/version" | "/api/v1/status/buildinfo") => "any",
        _ if is_below(&["/version.v1.", "/capabilities.v1.", "/grpc.reflection."]) => "any",
        ("POST", "/ingest" | "/ingest/" | "/profiling/v1/input" | "/api/v2/profile") => "writer",
        _ if is_below(&["/push.v1.", "/opentelemetry.", "/v1development/"]) => "writer",
        _ if is_below(&["/debuginfo."]) => match name {
            "ListDebuginfo" => "reader",
            "DeleteDebuginfo" => "manager",
            _ => "uploader",
        },
        _ if is_below(&["/querier.v1.", "/vcs.v1."]) => "reader",
        ("GET", "/render" | "/render-diff" | "/labels" | "/label-values" | "/api/v1/query") => "reader",
        ("GET", "/api/v1/regressions" | "/api/v1/deploys" | "/api/v1/costs") => "reader",
        ("GET", "/api/v1/source" | "/api/v1/commits") => "reader",
        ("GET", "/api/v1/spans" | "/api/v1/query/parse" | "/api/v1/losses") => "reader",
        ("GET", "/api/v1/advice" | "/api/v1/endpoints" | "/api/v1/growth") => "reader",
        ("GET", "/api/v1/blocks" | "/api/v1/retention/plan" | "/api/v1/tenant_limits") => "reader",
        ("GET", "/api/v1/delete" | "/api/v1/delete/{id}") | ("POST", "/api/v1/compare") => "reader",
        _ if is_below(&["/settings.v1.", "/adhocprofiles.v1."]) => {
            if ["Get", "List", "Diff"].iter().any(|verb| name.starts_with(verb)) { "reader" } else { "editor" }
        }
        ("POST", "/mcp" | "/mcp/" | "/api/v1/export") => "reader",
        ("GET" | "POST", "/api/v1/lines" | "/api/v1/debuginfo/missing") => "reader",
        ("GET", "/api/v1/regressions/current" | "/api/v1/status/targets") => "reader",
        ("DELETE", "/api/v1/adhoc/{id}") | ("POST", "/api/v1/regressions/accept") => "editor",
        ("POST", "/api/v1/delete" | "/api/v1/delete/plan" | "/api/v1/blocks/{id}/release") => "manager",
        ("POST", "/api/v1/losses/accept") | ("DELETE", "/api/v1/demo") => "manager",
        ("POST", "/api/v1/demo" | "/api/v1/demo/findings") => "writer",
        ("GET", "/api/v1/demo") => "reader",
        _ if is_below(&["/metrics", "/debug/pprof/"]) && port == "admin" => "none",
        _ if is_below(&["/metrics", "/debug/pprof/"]) => "monitor",
        _ => "admin",
    }
}

fn includes(held: &str, needed: &str) -> bool {
    let included = [("writer", "uploader"), ("editor", "reader"), ("manager", "reader"), ("manager", "editor")];
    held == needed || held == "admin" || needed == "any" || included.contains(&(held, needed))
}

struct Route {
    port: String,
    method: String,
    path: String,
    role: String,
}

impl Route {
    fn protocols(&self) -> Vec<Protocol> {
        match self.method.as_str() {
            // OTLP over HTTP has this path, and is listed with POST.
            "RPC" if self.path.starts_with("/opentelemetry.") => vec![Protocol::Grpc, Protocol::GrpcWeb],
            "RPC" => vec![Protocol::Grpc, Protocol::GrpcWeb, Protocol::ConnectPost, Protocol::ConnectGet],
            "GET" => vec![Protocol::Http("GET"), Protocol::Http("HEAD")],
            "POST" => vec![Protocol::Http("POST")],
            "DELETE" => vec![Protocol::Http("DELETE")],
            other => panic!("unknown method {other}"),
        }
    }

    fn example(&self) -> String {
        match self.path.split_once('{') {
            Some((before, rest)) => format!("{before}ab12{}", rest.split_once('}').unwrap().1),
            // A valid duration would delay the test.
            None if self.path == "/debug/pprof/profile" => format!("{}?seconds=x", self.path),
            None => self.path.clone(),
        }
    }
}

fn routes(client: Client) -> Vec<Route> {
    let listed: Value = serde_json::from_str(&client.get("/api/v1/status/routes").unwrap()).unwrap();
    let route = |row: &Value| {
        let [port, method, path, role] =
            ["port", "method", "path", "role"].map(|key| row[key].as_str().unwrap().into());
        Route { port, method, path, role }
    };
    listed["routes"].as_array().unwrap().iter().map(route).collect()
}

/// A way to present a credential.
#[derive(Debug, Default)]
struct Caller {
    /// `None` if the credential is missing or invalid.
    role: Option<&'static str>,
    headers: Headers,
    /// The name in the client certificate.
    certificate: Option<&'static str>,
    is_anonymous: bool,
    /// The tenant header names a tenant that the credential lacks.
    is_foreign: bool,
}

impl Caller {
    /// Returns the status of the refusal that a route with this role must answer, or 0.
    fn refusal(&self, needed: &str) -> u16 {
        match self.role {
            _ if needed == "none" => 0,
            Some(_) if self.is_foreign && needed != "monitor" => 403,
            Some(held) if includes(held, needed) => 0,
            Some(_) if !self.is_anonymous => 403,
            _ => 401,
        }
    }
}

/// A credential for each role, with all kinds of secrets, and ports that accept both TLS and plain HTTP.
struct Setup {
    files: AuthFiles,
    content: Value,
    ca: TestCa,
    flags: Vec<String>,
}

impl Setup {
    fn new() -> Setup {
        let entry = |role: &str| {
            let mut entry = with_password(credential(role, role, &["own"]));
            entry["certificates"] = json!([format!("{role}.example")]);
            let old = json!({ "sha256": token_sha256(&token(&format!("old-{role}"))), "expires": "2020-01-01" });
            entry["secrets"].as_array_mut().unwrap().push(old);
            entry
        };
        let credentials = ROLES.map(entry);
        let content = json!({ "issuers": [issuer("keys.json", &credentials)], "credentials": credentials });
        let files = AuthFiles::new(&content);
        let ca = TestCa::new("walk");
        let mut flags = files.flags();
        let certificate = ca.server();
        for port in ["http", "grpc"] {
            flags.extend(certificate.flags(port));
            flags.extend(ca.client_auth_flags(port, "VerifyClientCertIfGiven"));
            flags.push(format!("-server.{port}-tls-allow-plaintext=true"));
        }
        flags.extend([RULES, "-admin-server.mode=additional", "-admin-server.http-listen-port=0"].map(String::from));
        flags.push("-admin-server.http-listen-address=127.0.0.1".into());
        Setup { files, content, ca, flags }
    }

    /// Returns groups of callers. The callers of a group must get the same answers.
    fn callers(&self, server: &Server) -> Vec<Vec<Caller>> {
        let jwt = |role: &str| self.files.jwt(&[role], now() + 3600);
        let kinds = |role: &'static str| {
            let session = cookie(&log_in(&server.client(), role, &password(role)));
            let forwarded = [bearer("an-opaque-access-token"), vec![("x-id-token", jwt(role))]].concat();
            let by_header = [
                bearer(&token(role)),
                basic(role, &token(role)),
                basic(role, &password(role)),
                bearer(&jwt(role)),
                forwarded,
                vec![("cookie", session)],
            ];
            let callers = by_header.map(|headers| Caller { role: Some(role), headers, ..Caller::default() });
            let certificate = Caller { role: Some(role), certificate: Some(role), ..Caller::default() };
            callers.into_iter().chain([certificate]).collect::<Vec<_>>()
        };
        let mut groups: Vec<Vec<Caller>> = ROLES.map(kinds).into();
        let mut foreign = kinds("admin");
        for (caller, tenants) in foreign.iter_mut().zip(["other", "own|other"].iter().cycle()) {
            caller.headers.push(("x-scope-orgid", (*tenants).into()));
            caller.is_foreign = true;
        }
        let invalid = [
            bearer("a-wrong-token"),
            basic("admin", &token("reader")),
            bearer(&token("old-admin")),
            bearer(&self.files.jwt(&["admin"], now() - 3600)),
            bearer(&AuthFiles::new(&json!({})).jwt(&["admin"], now() + 3600)),
            vec![("cookie", "flamestore_session=wrong".into())],
        ];
        let mut invalid: Vec<Caller> = invalid.map(|headers| Caller { headers, ..Caller::default() }).into();
        invalid.push(Caller { certificate: Some("stranger"), ..Caller::default() });
        groups.extend([foreign, invalid, vec![Caller::default()]]);
        groups
    }

    /// Calls each route of the ports with each protocol and one caller of each group. The callers of a group take turns,
    /// so that every route meets every kind of credential. Returns the routes.
    fn walk(&self, server: &Server, groups: &[Vec<Caller>], ports: &[(&str, SocketAddr)]) -> Vec<Route> {
        let routes = routes(server.client().bearer(&token("admin")));
        let mut wrong = Vec::new();
        for (port, address) in ports {
            let mut wires = BTreeMap::new();
            let calls = routes.iter().filter(|route| route.port == *port);
            let calls: Vec<_> =
                calls.flat_map(|route| route.protocols().into_iter().map(move |p| (route, p))).collect();
            assert!(!calls.is_empty(), "{port} has no routes");
            for (turn, (route, protocol)) in calls.into_iter().enumerate() {
                let needed = expected(port, &route.method, &route.path);
                assert_eq!(route.role, needed, "{port}: {} {}", route.method, route.path);
                for (n, group) in groups.iter().enumerate() {
                    // The admin port has no TLS.
                    let usable: Vec<_> = group.iter().filter(|c| c.certificate.is_none() || *port != "admin").collect();
                    let caller = usable[(turn + n) % usable.len()];
                    let wire = wires.entry(caller.certificate).or_insert_with(|| match caller.certificate {
                        Some(name) => Wire::tls(*address, &self.ca, &self.ca.issue(&[&format!("{name}.example")])),
                        None => Wire::plain(*address),
                    });
                    // A logout would end the session that the later calls need.
                    let is_logout = route.method == "DELETE" && route.path == "/api/v1/session";
                    let headers = if is_logout { &Vec::new() } else { &caller.headers };
                    let response = wire.call(protocol, &route.example(), headers);
                    // A monitor has no tenant, and this method asks for one.
                    let lacks_tenant = caller.role == Some("monitor") && route.path.starts_with("/capabilities.");
                    let is_refusal = !lacks_tenant || header(&response, "x-flamestore-error") != "no-tenant";
                    let found = if is_refusal { refusal(protocol, &response) } else { 0 };
                    if found != caller.refusal(needed) {
                        wrong.push(format!("{port} {protocol:?} {}: {caller:?}: {response:?}", route.path));
                    }
                }
            }
        }
        assert!(wrong.is_empty(), "{} wrong answers:\n{}", wrong.len(), wrong[..wrong.len().min(10)].join("\n"));
        routes
    }
}

#[test]
fn every_route_of_a_standalone_process_requires_its_role() {
    let mut setup = Setup::new();
    let otlp = ["-distributor.otlp-grpc-endpoint=127.0.0.1:0", "-distributor.otlp-http-endpoint=127.0.0.1:0"];
    let server = Server::start(&setup.flags.iter().map(String::as_str).chain(otlp).collect::<Vec<_>>());
    let mut ports = vec![("http", server.http()), ("http", server.grpc()), ("admin", server.admin().unwrap())];
    ports.extend(server.otlp().into_iter().map(|address| ("otlp", address)));
    assert_eq!(ports.len(), 5);
    let routes = setup.walk(&server, &setup.callers(&server), &ports);
    assert!(routes.len() > 120, "{} routes", routes.len());

    setup.content["anonymous"] = json!({ "roles": ["reader"], "tenants": ["own"] });
    setup.files.set(&setup.content);
    signal(server.pid(), "HUP");
    server.wait_for_log("msg=\"reloaded\" source=credentials");
    let anonymous = Caller { role: Some("reader"), is_anonymous: true, ..Caller::default() };
    let wrong = Caller { headers: bearer("a-wrong-token"), ..Caller::default() };
    setup.walk(&server, &[vec![anonymous], vec![wrong]], &ports);
}

#[test]
#[ignore = "long: takes a minute"]
fn every_route_of_each_program_requires_its_role() {
    let setup = Setup::new();
    let bucket = tempfile::tempdir().unwrap();
    let mut members = Vec::new();
    let flags = [setup.flags.clone(), shared_directory(bucket.path())].concat();
    for role in ["store-gateway", "ingester", "querier", "query-frontend", "distributor", "compactor"] {
        members.push(Member::start(role, role, &flags, &members));
    }
    // A session of one process is valid in all.
    let callers = setup.callers(&members[0].server);
    for (n, Member { server, .. }) in members.iter().enumerate() {
        // Both ports have the same routes.
        let address = if n % 2 == 0 { server.grpc() } else { server.http() };
        setup.walk(server, &callers, &[("http", address)]);
    }
}

#[test]
fn the_manual_lists_every_route_with_its_role() {
    let routes = routes(Server::start(&[RULES]).client());
    let mut table = String::from("| role | routes |\n|---|---|\n");
    for role in ["none", "any"].into_iter().chain(ROLES) {
        let mut http = BTreeMap::<&str, Vec<&str>>::new();
        let mut rpc = BTreeMap::<&str, BTreeSet<&str>>::new();
        for route in routes.iter().filter(|route| route.port == "http" && route.role == role) {
            match route.path[1..].split_once('/').filter(|_| route.method == "RPC") {
                Some((service, method)) => _ = rpc.entry(service).or_default().insert(method),
                None => http.entry(&route.method).or_default().push(&route.path),
            }
        }
        let http = http.iter().map(|(method, paths)| format!("{method} `{}`", paths.join("`, `")));
        let rpc = rpc.into_iter().map(|(service, names)| format!("`{service}`: {}", Vec::from_iter(names).join(", ")));
        table += &format!("| `{role}` | {} |\n", http.chain(rpc).collect::<Vec<_>>().join("<br>"));
    }
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/security.md");
    let page = std::fs::read_to_string(path).unwrap();
    let (before, rest) = page.split_once("<!-- routes -->\n").unwrap();
    let (found, after) = rest.split_once("<!-- /routes -->").unwrap();
    if std::env::var_os("FLAMESTORE_UPDATE_DOCS").is_some() {
        return std::fs::write(path, format!("{before}<!-- routes -->\n{table}<!-- /routes -->{after}")).unwrap();
    }
    assert_eq!(found, table, "run this test with FLAMESTORE_UPDATE_DOCS=1");
}
