//! Tests GitHub and GitLab with mocks, which answer the routes as the manuals of both describe them.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use axum::response::{IntoResponse, Redirect, Response};
use flamestore_tests::Server;
use http::{HeaderMap, StatusCode, Uri};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::{absent, get, start};
use crate::api::mcp::{has, now, push};
use crate::flamectl::run;

const COMMIT: &str = "0123456789abcdef0123456789abcdef01234567";
const TOKEN: &str = "token-of-the-host";

struct Request {
    /// The path and the query, with `COMMIT` in place of the hash.
    target: String,
    accept: String,
    authorization: String,
}

struct Mock {
    address: SocketAddr,
    requests: Arc<Mutex<Vec<Request>>>,
    _runtime: tokio::runtime::Runtime,
}

impl Mock {
    fn start(answer: impl Fn(&Request) -> Response + Clone + Send + Sync + 'static) -> Mock {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = listener.local_addr().unwrap();
        let requests = Arc::new(Mutex::new(Vec::new()));
        let seen = requests.clone();
        let handle = move |uri: Uri, headers: HeaderMap| async move {
            let header = |name| headers.get(name).map_or("", |value| value.to_str().unwrap()).to_owned();
            let target = uri.to_string().replace(COMMIT, "COMMIT");
            let request = Request { target, accept: header("accept"), authorization: header("authorization") };
            let response = answer(&request);
            seen.lock().unwrap().push(request);
            response
        };
        runtime.spawn(async move { axum::serve(listener, axum::Router::new().fallback(handle)).await });
        Mock { address, requests, _runtime: runtime }
    }

    fn count(&self) -> usize {
        self.requests.lock().unwrap().len()
    }

    /// Starts a server that takes this mock for the API of a host, and may read all of `acme` there.
    fn server(&self, host: &str, api: &str, token: &NamedTempFile, cache_bytes: u64) -> Server {
        std::fs::write(token, TOKEN).unwrap();
        start(&[
            format!("-query-frontend.source-repositories={}", json!([format!("https://{host}/acme/*")])),
            format!("-source.api-urls={host} http://{}{api}", self.address),
            format!("-outbound.credentials-files=http://{} {}", self.address, token.path().display()),
            format!("-source.cache-bytes={cache_bytes}"),
        ])
    }
}

fn entry(kind: &str, path: &str) -> Value {
    json!({"type": kind, "path": path, "mode": if kind == "tree" { "040000" } else { "100644" }, "sha": format!("of-{path}")})
}

fn tree(entries: &[Value], truncated: bool) -> Response {
    axum::Json(json!({"tree": entries, "truncated": truncated})).into_response()
}

fn github(request: &Request, storage: SocketAddr) -> Response {
    let mappings = "source_code: {mappings: [{path: [{prefix: lib.org/x}], language: go, \
        source: {github: {owner: acme, repo: lib, ref: v9, path: go}}}]}";
    let route = request.target.strip_prefix("/repos/acme/").unwrap_or_default();
    match (route, request.accept.trim_start_matches("application/")) {
        ("shop/commits/tags/v1" | "lib/commits/tags/v9", "vnd.github.sha") => COMMIT.into_response(),
        ("shop/commits/tags/main", _) => StatusCode::UNPROCESSABLE_ENTITY.into_response(),
        // A branch with this name wins over the commits.
        ("shop/commits/abcdef12", _) => COMMIT.into_response(),
        ("shop" | "lib", _) => json!({"full_name": format!("Acme/{route}")}).to_string().into_response(),
        ("shop/git/trees/COMMIT?recursive=1", _) => tree(&[entry("blob", "bank/x/twin.go")], true),
        ("shop/git/trees/COMMIT", _) => tree(&[entry("tree", "bank"), entry("tree", "cart")], false),
        ("shop/git/trees/of-bank?recursive=1", _) => tree(&[entry("blob", "x/twin.go")], false),
        ("shop/git/trees/of-cart?recursive=1", _) => {
            tree(&["x/twin.go", "a b.go", "moved.go"].map(|path| entry("blob", path)), false)
        }
        ("shop/contents/.pyroscope.yaml?ref=COMMIT", "vnd.github.raw+json") => mappings.into_response(),
        ("shop/contents/cart/a%20b.go?ref=COMMIT", "vnd.github.raw+json") => "cart\n".into_response(),
        ("lib/contents/go/do.go?ref=COMMIT", "vnd.github.raw+json") => "library\n".into_response(),
        ("shop/contents/cart/moved.go?ref=COMMIT", _) => {
            Redirect::temporary(&format!("http://{storage}/file")).into_response()
        }
        ("busy/commits/tags/v1", _) => (StatusCode::FORBIDDEN, [("retry-after", "600")]).into_response(),
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

#[test]
fn github_has_truncated_trees_redirects_and_a_rate_limit() {
    let storage = Mock::start(|_| "moved\n".into_response());
    let storage_address = storage.address;
    let host = Mock::start(move |request| github(request, storage_address));
    let token = NamedTempFile::new().unwrap();
    let server = host.server("github.com", "", &token, 1 << 20);
    let ask = |name: &str, git_ref: &str, file: &str| {
        let repository = format!("git@github.com:acme/{name}.git");
        get(&server.client(), "source", &[("repository", &repository), ("gitRef", git_ref), ("file", file)])
    };

    let found = ask("shop", "v1", "/ci/cart/a b.go");
    assert_eq!(found["source"]["text"], "cart\n", "{found}");
    assert_eq!(found["source"]["url"], format!("https://github.com/acme/shop/blob/{COMMIT}/cart/a%20b.go"));
    let before = host.count();
    assert_eq!(ask("shop", "v1", "/ci/cart/a b.go"), found);
    absent(&ask("shop", "v1", "/ci/x/twin.go"), "ambiguous", "cart/x/twin.go");
    assert_eq!(host.count(), before, "the cache has the commit, the tree and the file");

    assert_eq!(ask("shop", "v1", "lib.org/x@v9.0.0/do.go")["source"]["text"], "library\n");
    absent(&ask("shop", "main", "a.go"), "unknown-revision", "a branch does not count");
    absent(&ask("shop", "abcdef12", "a.go"), "unknown-revision", "");
    assert_eq!(ask("shop", "v1", "/ci/cart/moved.go")["source"]["text"], "moved\n");
    assert!(host.requests.lock().unwrap().iter().all(|request| request.authorization == format!("Bearer {TOKEN}")));
    assert_eq!(storage.requests.lock().unwrap()[0].authorization, "");

    absent(&ask("busy", "v1", "a.go"), "rate-limited", "try again in ");
    let before = host.count();
    absent(&ask("other", "v1", "a.go"), "rate-limited", "github.com");
    assert_eq!(host.count(), before, "nothing is sent during the pause");
}

fn gitlab(request: &Request) -> Response {
    let page = |path: &str, next: &str| {
        let link =
            format!("<https://public.example/tree?id=7&{next}>; rel=\"next\", <https://public.example>; rel=\"first\"");
        ([("link", link)], axum::Json([entry("blob", path)])).into_response()
    };
    let target = request.target.strip_prefix("/api/v4/projects/acme%2Fteam%2F").unwrap_or_default();
    let target =
        target.replace("repository/", "").replace("?ref=COMMIT&recursive=true&per_page=100&pagination=keyset", "");
    match target.as_str() {
        "shop/tags/release%2F1" | "endless/tags/release%2F1" => {
            json!({"commit": {"id": COMMIT}}).to_string().into_response()
        }
        "shop" | "endless" => json!({"path_with_namespace": format!("acme/team/{target}")}).to_string().into_response(),
        "shop/commits/0123456?stats=false" => json!({"id": COMMIT}).to_string().into_response(),
        "shop/tree" => page("README.md", "page_token=a%3D"),
        "shop/tree&page_token=a%3D" => page("LICENSE", "page=3"),
        "shop/tree&page=3" | "endless/tree&path=cart" => axum::Json([entry("blob", "cart/main.go")]).into_response(),
        "endless/tree" | "endless/tree&page=2" => page("cart/main.go", "page=2"),
        "shop/files/cart%2Fmain.go/raw?ref=COMMIT" | "endless/files/cart%2Fmain.go/raw?ref=COMMIT" => {
            "cart\n".into_response()
        }
        "expired/tags/release%2F1" => (StatusCode::UNAUTHORIZED, format!("{TOKEN} has expired")).into_response(),
        "busy/tags/release%2F1" => (StatusCode::TOO_MANY_REQUESTS, [("retry-after", "60")]).into_response(),
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

#[test]
fn gitlab_has_groups_paged_trees_and_a_rate_limit() {
    let host = Mock::start(gitlab);
    let token = NamedTempFile::new().unwrap();
    let server = host.server("gitlab.com", "/api/v4", &token, 1);
    let ask = |name: &str, changes: &[(&str, &str)]| {
        let repository = format!("https://gitlab.com/acme/team/{name}");
        let usual = [("repository", &*repository), ("gitRef", "release/1"), ("file", "/ci/cart/main.go")];
        get(&server.client(), "source", &[changes, &usual].concat())
    };

    let found = ask("shop", &[]);
    assert_eq!(found["source"]["url"], format!("https://gitlab.com/acme/team/shop/-/blob/{COMMIT}/cart/main.go"));
    let first = host.count();
    assert_eq!(ask("shop", &[]), found);
    assert_eq!(host.count(), 2 * first, "the cache of this server has no room");
    assert_eq!(ask("shop", &[("gitRef", "0123456")]), found);

    absent(&ask("endless", &[]), "too-large", "too many files to list");
    let before = host.count();
    assert_eq!(ask("endless", &[("rootPath", "cart")])["source"]["text"], "cart\n");
    assert!(host.count() - before < 20, "the listing ends with the folder of the service");
    let expired = ask("expired", &[]);
    absent(&expired, "denied", "401");
    assert!(!expired.to_string().contains(TOKEN) && !server.log().contains(TOKEN));
    absent(&ask("busy", &[]), "rate-limited", "gitlab.com");
}

#[test]
fn a_silent_host_ends_at_the_time_limit() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = start(&[
        r#"-query-frontend.source-repositories=["https://github.com/acme/shop"]"#.into(),
        format!("-source.api-urls=github.com http://{}", silent.local_addr().unwrap()),
        "-source.timeout=200ms".into(),
    ]);
    let wanted = [("repository", "github.com/acme/shop"), ("gitRef", "v1"), ("file", "a.go")];
    absent(&get(&server.client(), "source", &wanted), "unavailable", "has not answered within 200ms");
}

#[test]
fn flamectl_asks_a_failing_host_once_and_then_reads_the_current_folder() {
    let host = Mock::start(|_| StatusCode::BAD_GATEWAY.into_response());
    let token = NamedTempFile::new().unwrap();
    let server = host.server("github.com", "", &token, 1);
    // Tests run in the folder of their package, which has these files.
    let stacks = [("f (tax/rates/lookup.py:6)", 2), ("f (tax/app.py:1)", 1)];
    push(&server.client(), "tax.cpu{service_repository=github.com/acme/shop,service_git_ref=v1}", now() - 60, &stacks);
    let ran = run(&server, &["lines", "tax", "f"]);
    has(ran.text(), &["6 local = work(9 * regions)", "(text of source/shop/services/tax/app.py)"]);
    has(&ran.err, &["is from the current folder, because github.com answers 502"]);
    assert_eq!(host.count(), 1);
}
