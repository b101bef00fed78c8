//! Starts each documented installation, and tries all its ports and routes from another machine without a credential.

use std::fs;
use std::path::Path;
use std::process::Stdio;

use flamestore_tests::programs::binary;
use flamestore_tests::until;
use serde::Deserialize;
use serde_json::{Value, json};

use super::installations::Installation;
use super::network::{Machine, NEIGHBOUR, Process, SERVER};
use super::values::Rendered;
use super::{checkout, has, read};

const HTTP_PORT: u16 = 4040;
const GRPC_PORT: u16 = 9095;
const GOSSIP_PORT: u16 = 7946;
const STATUSES: &str = "%{http_code} %header{grpc-status}\n";
const INTERNAL_SERVICE: &str = "/flamestore.internal.v1.Store/";
/// The namespace has no object store and no DNS. Each process of a cluster runs alone, with a folder as its bucket.
const ALONE: [&str; 2] = ["-storage.backend=filesystem", "-memberlist.join=192.0.2.1:7946"];

#[derive(Deserialize)]
struct Route {
    method: String,
    path: String,
    role: String,
}

impl Route {
    fn may_answer(&self, has_credentials: bool) -> bool {
        // The routes without a role serve the login page and gRPC's health check, and have no data.
        self.path == "/ready" || (has_credentials && self.role == "none")
    }
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Refused,
    NoSuchRoute,
    NoResponse,
    Answered(String),
}

impl Outcome {
    /// Reads a line in the format `STATUSES`.
    fn of(statuses: &str) -> Outcome {
        let (http, grpc) = statuses.split_once(' ').unwrap();
        match (http, grpc.trim()) {
            ("401" | "403", _) | (_, "7" | "16") => Outcome::Refused,
            ("404", _) | (_, "12") => Outcome::NoSuchRoute,
            ("000", _) => Outcome::NoResponse,
            _ => Outcome::Answered(http.to_owned()),
        }
    }
}

fn internal_routes() -> Vec<Route> {
    let definition = read("proto/flamestore/internal/v1/store.proto");
    let names = definition.lines().filter_map(|line| line.trim().strip_prefix("rpc ")?.split('(').next());
    names
        .map(|name| Route { method: "RPC".into(), path: format!("{INTERNAL_SERVICE}{name}"), role: "member".into() })
        .collect()
}

fn start(machine: &Machine, installation: &Installation, args: &[String], log: &Path) -> Process {
    let log = fs::File::create(log).unwrap();
    let mut server = machine.command(binary());
    server.args(args).envs(&installation.environment).current_dir(installation.root());
    Process(server.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap())
}

/// The two machines, while a process of an installation runs.
struct Trial<'a> {
    server: &'a Machine,
    neighbour: &'a Machine,
    installation: &'a Installation,
}

impl Trial<'_> {
    fn log(&self) -> String {
        fs::read_to_string(self.installation.root().join("log")).unwrap()
    }

    /// Returns a page, as an administrator on the machine of the server sees it.
    fn page(&self, path: &str) -> String {
        let url = format!("http://127.0.0.1:{HTTP_PORT}{path}");
        match &self.installation.token {
            Some(token) => self.server.curl(&["--fail", "--oauth2-bearer", token, &url]),
            None => self.server.curl(&["--fail", &url]),
        }
    }

    fn declared_routes(&self) -> Vec<Route> {
        let listed: Value = until("the list of routes", || {
            serde_json::from_str(&self.page("/api/v1/status/routes")).map_err(|_| self.log())
        });
        Vec::deserialize(&listed["routes"]).unwrap()
    }

    /// Calls the routes from the neighbour, with one run of curl.
    fn call(&self, port: u16, routes: &[Route]) -> Vec<Outcome> {
        let mut args = Vec::new();
        for (index, route) in routes.iter().enumerate() {
            let options: &[&str] = match route.method.as_str() {
                "RPC" => &["--http2-prior-knowledge", "--header", "Content-Type: application/grpc", "--data", ""],
                method => &["--request", method],
            };
            args.extend(options.iter().map(ToString::to_string));
            args.extend(["--output", "/dev/null", "--write-out", STATUSES].map(String::from));
            // Curl 7.88 fails on a reused connection with prior knowledge of HTTP/2. Another range of ports gets a new one.
            args.extend(["--local-port".into(), format!("{}-30000", 20_000 + index)]);
            args.extend([format!("http://{SERVER}:{port}{}", route.path.replace(['{', '}'], "")), "--next".into()]);
        }
        args.pop();
        let outcomes: Vec<Outcome> = self.neighbour.curl(&args).lines().map(Outcome::of).collect();
        assert_eq!(outcomes.len(), routes.len());
        outcomes
    }

    /// Returns the routes that are not refused, although they should be.
    fn open_routes(&self) -> Vec<String> {
        let mut routes = self.declared_routes();
        assert!(routes.iter().any(|route| route.path == "/config"));
        routes.extend(internal_routes());
        routes.retain(|route| !route.may_answer(self.installation.token.is_some()));
        let ports = self.server.listening_ports();
        assert!(ports.contains(&HTTP_PORT) && ports.contains(&GRPC_PORT), "{ports:?}");
        let mut open = Vec::new();
        for port in ports.into_iter().filter(|port| *port != GOSSIP_PORT) {
            for (route, outcome) in routes.iter().zip(self.call(port, &routes)) {
                let may_lack_it = ![HTTP_PORT, GRPC_PORT].contains(&port) || route.path.starts_with(INTERNAL_SERVICE);
                match outcome {
                    Outcome::Refused => {}
                    Outcome::NoSuchRoute if may_lack_it => {}
                    outcome => open.push(format!("{} :{port}{}: {outcome:?}", route.method, route.path)),
                }
            }
        }
        open
    }

    fn check_probe(&self) {
        let probe = Route { method: "GET".into(), path: "/ready".into(), role: "none".into() };
        let outcome = self.call(HTTP_PORT, &[probe]).remove(0);
        // A role is not ready without the others.
        assert!(matches!(&outcome, Outcome::Answered(status) if status == "200" || status == "503"), "{outcome:?}");
    }

    /// Lets a process without the secret try to join. It has the label of the cluster, which is no secret.
    fn check_gossip(&self, args: &[String]) {
        let mut flags: Vec<String> = ALONE.map(String::from).into();
        flags.extend(["-target=query-frontend", "-auth.open=true"].map(String::from));
        flags.extend(args.iter().filter(|arg| arg.starts_with("-memberlist.cluster-label=")).cloned());
        let stranger = Installation::binary();
        let _process = start(self.neighbour, &stranger, &flags, &stranger.root().join("log"));
        until("the refusal of gossip", || if self.log().contains("refused gossip") { Ok(()) } else { Err(self.log()) });
        let members = self.page("/memberlist?format=json");
        assert!(members.contains(SERVER) && !members.contains(NEIGHBOUR), "{members}");
    }
}

/// Starts the processes one after another, with further flags. Returns the routes that answer the neighbour.
fn open_routes(installation: &Installation, flags: &[&str]) -> Option<Vec<String>> {
    let (server, neighbour) = Machine::pair()?;
    let trial = Trial { server: &server, neighbour: &neighbour, installation };
    assert!(!installation.processes.is_empty());
    let mut open = Vec::new();
    for own_args in &installation.processes {
        let args: Vec<String> = own_args.iter().cloned().chain(flags.iter().map(ToString::to_string)).collect();
        let _process = start(&server, installation, &args, &installation.root().join("log"));
        open.extend(trial.open_routes());
        trial.check_probe();
        if server.listening_ports().contains(&GOSSIP_PORT) {
            trial.check_gossip(&args);
        }
    }
    Some(open)
}

#[track_caller]
fn check_closed(installation: &Installation, flags: &[&str]) {
    if let Some(open) = open_routes(installation, flags) {
        assert!(open.is_empty(), "{open:#?}");
    }
}

fn chart(values_file: &str, values: &Value) -> Installation {
    let chart = checkout("helm/flamestore");
    let file = chart.join(values_file);
    Installation::chart(&Rendered::with_args(&chart, values, &["--values", file.to_str().unwrap()]).unwrap())
}

#[test]
#[ignore = "needs root and curl"]
fn the_binary_without_arguments_is_closed() {
    check_closed(&Installation::binary(), &[]);
}

#[test]
#[ignore = "needs root and curl"]
fn the_image_and_the_unit_are_closed_without_credentials() {
    check_closed(&Installation::image(), &[]);
    check_closed(&Installation::systemd(), &[]);
}

#[test]
#[ignore = "needs root and curl"]
fn the_archive_is_closed() {
    check_closed(&Installation::systemd_with_credentials(), &[]);
}

#[test]
#[ignore = "needs root and curl"]
fn compose_is_closed() {
    check_closed(&Installation::compose("compose.yaml"), &[]);
}

#[test]
#[ignore = "long: starts each role; needs root and curl"]
fn the_cluster_of_compose_is_closed() {
    check_closed(&Installation::compose("cluster.yaml"), &ALONE);
}

#[test]
#[ignore = "needs root, curl and Helm"]
fn the_chart_without_values_is_closed() {
    if has("helm") {
        check_closed(&Installation::chart(&Rendered::of(&json!({}))), &[]);
    }
}

#[test]
#[ignore = "needs root, curl and Helm"]
fn replicas_of_the_chart_with_a_port_for_otlp_are_closed() {
    if has("helm") {
        let mut installation = chart("ci/replicas-values.yaml", &json!({}));
        installation.environment.extend(["ACCESS_KEY_ID", "SECRET_ACCESS_KEY"].map(|name| (name.into(), "a".into())));
        check_closed(&installation, &ALONE);
    }
}

#[test]
#[ignore = "long: starts each role; needs root, curl and Helm"]
fn the_cluster_of_the_chart_is_closed() {
    if has("helm") {
        let bucket = json!({"pyroscope": {"structuredConfig": {"storage": {"backend": "s3"}}}});
        check_closed(&chart("values-cluster.yaml", &bucket), &ALONE);
    }
}

/// This also shows that the other tests would notice an open route.
#[test]
#[ignore = "needs root, curl and Helm"]
fn the_chart_with_auth_open_serves_the_neighbour() {
    if !has("helm") {
        return;
    }
    let installation = Installation::chart(&Rendered::of(&json!({"auth": {"open": true}})));
    let Some((server, neighbour)) = Machine::pair() else { return };
    let trial = Trial { server: &server, neighbour: &neighbour, installation: &installation };
    let _process = start(&server, &installation, &installation.processes[0], &installation.root().join("log"));
    let mut routes = trial.declared_routes();
    let paths = ["/config", "/ingest", "/querier.v1.QuerierService/LabelNames"];
    routes.retain(|route| paths.contains(&route.path.as_str()));
    assert!(routes.len() >= paths.len());
    for port in [HTTP_PORT, GRPC_PORT] {
        let outcomes = trial.call(port, &routes);
        assert!(outcomes.iter().all(|outcome| matches!(outcome, Outcome::Answered(_))), "{port}: {outcomes:?}");
    }
}
