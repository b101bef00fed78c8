//! Tests with recorded requests of Grafana's Pyroscope data source and Profiles Drilldown. They run against an open
//! server, and with a credential over TLS.

mod browser;
mod plugin;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::secured::{Secured, refusals, token};
use flamestore_tests::server::Server;
use flamestore_tests::{Client, base64, folded, raw};
use http::Response;

const TENANT: &str = "team-a";
const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
/// Nanoseconds of a sample of [`Shop`].
const SAMPLE_NANOS: i64 = 10_000_000;

const MULTITENANCY: &str = "-auth.multitenancy-enabled=true";

/// Lists the cases of a module as `CASES`, and makes a test with an open server of each.
macro_rules! cases {
    ($($case:ident),* $(,)?) => {
        pub(super) const CASES: &[fn(&Shop)] = &[$($case),*];

        mod open {
            $(
                #[test]
                fn $case() {
                    super::$case(&super::Shop::open());
                }
            )*
        }
    };
}
use cases;

enum Backend {
    Open(Box<Server>),
    Secured(Box<Secured>),
}

/// A multi-tenant server with one profile of the service `shop`.
struct Shop {
    backend: Backend,
    /// Time of the profile in milliseconds since the Unix epoch.
    at: i64,
}

impl Shop {
    fn open() -> Shop {
        let server = Server::start(&[MULTITENANCY]);
        Shop::with_profile(server.client(), Backend::Open(Box::new(server)))
    }

    fn secured(secured: Secured) -> Shop {
        Shop::with_profile(secured.client(secured.distributor(), "writer"), Backend::Secured(Box::new(secured)))
    }

    fn with_profile(writer: Client, backend: Backend) -> Shop {
        let at = SystemClock::default().now_nanos() / 1_000_000_000;
        let stacks = [folded(&["main", "work"], 30), folded(&["main", "idle"], 5)].concat();
        let path =
            format!("/ingest?name=shop.cpu%7Bregion%3Deu%2Ck8s.pod%3Dshop-1%7D&from={at}&until={at}&sampleRate=100");
        let client = writer.tenant(TENANT);
        let (status, answer) = client.post(&path, "text/plain", &[], stacks.as_bytes()).expect("an answer");
        assert_eq!(status, 200, "{answer}");
        Shop { backend, at: at * 1000 }
    }

    fn from(&self) -> i64 {
        self.at - 60_000
    }

    fn until(&self) -> i64 {
        self.at + 60_000
    }

    /// Sends a request with these header lines. A secured server must first refuse it without a credential.
    fn send(&self, verb: &str, path: &str, headers: &[&str], body: &[u8]) -> Response<Vec<u8>> {
        let secured = match &self.backend {
            Backend::Open(server) => return raw::exchange(server.http(), &request(server, verb, path, headers, body)),
            Backend::Secured(secured) => secured,
        };
        let server = secured.frontend();
        let send = |headers: &[&str]| {
            raw::exchange_over_tls(server.http(), &secured.ca.pem, &request(server, verb, path, headers, body))
        };
        let mut headers: Vec<&str> = headers.iter().copied().filter(|h| !h.starts_with("Authorization:")).collect();
        let before = refusals(server);
        let refused = send(&headers);
        assert_eq!(refused.status(), 401, "{path}: {}", text(&refused));
        assert_eq!(refusals(server), before + 1, "{path}");
        let credential = format!("Authorization: Basic {}", base64(format!("editor:{}", token("editor")).as_bytes()));
        headers.push(&credential);
        send(&headers)
    }

    fn run_all_cases(&self) {
        browser::CASES.iter().chain(plugin::CASES).for_each(|case| case(self));
    }
}

/// Returns a request with these header lines, and also `Host` and `Content-Length`.
fn request(server: &Server, verb: &str, path: &str, headers: &[&str], body: &[u8]) -> Vec<u8> {
    let mut request = format!("{verb} {path} HTTP/1.1\r\nHost: {}\r\n", server.http());
    if verb == "POST" {
        request += &format!("Content-Length: {}\r\n", body.len());
    }
    for header in headers {
        request += &format!("{header}\r\n");
    }
    [request.as_bytes(), b"\r\n", body].concat()
}

fn text(answer: &Response<Vec<u8>>) -> String {
    String::from_utf8_lossy(answer.body()).into_owned()
}

#[test]
fn a_secured_process_answers_only_with_a_credential() {
    Shop::secured(Secured::one_process(&[MULTITENANCY])).run_all_cases();
}

#[test]
fn a_secured_cluster_answers_only_with_a_credential() {
    Shop::secured(Secured::cluster(&[MULTITENANCY])).run_all_cases();
}
