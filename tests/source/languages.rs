//! Tests the recordings of five languages with a private repository in Gitea. README.md describes them.

use std::fs;
use std::path::{Path, PathBuf};

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::encode_profile;
use flamestore_tests::gitea::{File, Gitea};
use flamestore_tests::{Client, Server, files};
use serde_json::{Value, json};

use super::{absent, get, host_flags, start};
use crate::api::mcp::{call, has};
use crate::flamectl::run;

/// The lines that `v2` adds at the top of each file.
const ADDED_LINES: usize = 3;

/// The most expensive line of a function in `v1`, as it can be read from the program.
struct Expected {
    service: &'static str,
    function: &'static str,
    path: &'static str,
    line: usize,
    text: &'static str,
}

const EXPECTED: [Expected; 5] = [
    Expected {
        service: "cart",
        function: "example.org/cart/price.Total",
        path: "services/cart/price/price.go",
        line: 7,
        text: "discount := work(9 * items)",
    },
    Expected {
        service: "tax",
        function: "rate_of",
        path: "services/tax/rates/lookup.py",
        line: 6,
        text: "local = work(9 * regions)",
    },
    Expected {
        service: "stock",
        function: "org/example/stock/Count.items",
        path: "services/stock/src/main/java/org/example/stock/Count.java",
        line: 7,
        text: "long stored = work(9 * shelves);",
    },
    // The SDK for Node.js sends only the first line of a function.
    Expected {
        service: "web",
        function: "renderPage",
        path: "services/web/lib/render.js",
        line: 3,
        text: "function renderPage(rows) {",
    },
    Expected {
        service: "search",
        function: "search::rank::score",
        path: "services/search/src/rank.rs",
        line: 5,
        text: "let body = work(9 * words);",
    },
];

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("source")
}

fn shop(added_lines: usize) -> Vec<File> {
    let root = folder().join("shop");
    let read = |path: PathBuf| {
        let text = "\n".repeat(added_lines) + &fs::read_to_string(&path).unwrap();
        File::new(path.strip_prefix(&root).unwrap().to_str().unwrap(), text)
    };
    files(&root).into_iter().map(read).collect()
}

/// Each profiled file gets a namesake in another service.
fn other_files() -> Vec<File> {
    let namesake = |path: &str| File::new(&format!("services/bank/{path}"), "another service\n".repeat(30));
    let paths =
        ["price/price.go", "lookup.py", "src/main/java/org/example/bank/Count.java", "render.js", "src/rank.rs"];
    let mut all = Vec::from(paths.map(namesake));
    all.push(File::new("services/search/Cargo.toml", "[package]\nname = \"search\"\n"));
    all
}

fn push(client: &Client, service: &str, version: &str, labels: &str) {
    let recording = fs::read(folder().join(format!("recordings/{service}-{version}.pb.gz"))).unwrap();
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let mut profile = flamestore_pprof::decode(&recording, 0).unwrap();
    profile.time_nanos = (now - 60) * 1_000_000_000;
    let name = format!("{service}{{version={version},{labels}}}");
    let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
    let path = format!("/ingest?name={name}&format=pprof");
    let (status, text) = client.post(&path, "application/octet-stream", &[], &encode_profile(&profile)).unwrap();
    assert_eq!(status, 200, "{text}");
}

/// Asks for the source of the first file of a build, as the UI does.
fn source_of(client: &Client, function: &str, build: &Value) -> Value {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let parameters = [
        ("file", text(&build["files"][0]["file"])),
        ("function", function.to_owned()),
        ("repository", text(&build["repository"])),
        ("gitRef", text(&build["gitRef"])),
        ("rootPath", text(&build["rootPath"])),
    ];
    get(client, "source", &parameters.each_ref().map(|(name, value)| (*name, value.as_str())))
}

fn check(client: &Client, expected: &Expected, commits: &[String; 2]) {
    let report = get(client, "lines", &[("query", expected.service), ("function", expected.function)]);
    let builds = report["builds"].as_array().unwrap();
    assert_eq!(builds.len(), 2, "{report}");
    for (index, version) in ["v1", "v2"].into_iter().enumerate() {
        let build = builds.iter().find(|build| build["version"] == version).unwrap();
        let lines = build["files"][0]["lines"].as_array().unwrap();
        let line = lines.iter().max_by_key(|line| line["total"].as_i64()).unwrap()["line"].as_u64().unwrap() as usize;
        let answer = source_of(client, expected.function, build);
        let source = &answer["source"];
        assert!(source["path"] == expected.path && source["commit"] == commits[index], "{answer}");
        let text = source["text"].as_str().unwrap().lines().nth(line - 1).unwrap().trim();
        assert_eq!((line, text), (expected.line + index * ADDED_LINES, expected.text), "{}", expected.service);
        println!("{version} {} -> {}:{line} {text}", build["files"][0]["file"], expected.path);
    }
}

fn check_other_clients(server: &Server, gitea: &Gitea, commits: &[String; 2]) {
    let origin = |index: usize| {
        format!("services/cart/price/price.go in {}/acme/shop at {}", gitea.host(), &commits[index][..10])
    };
    let listing = run(server, &["lines", "cart", "price.Total"]);
    has(listing.text(), &[&format!("(text of {})", origin(0)), "% 7 discount := work(9 * items)\n"]);
    has(listing.text(), &[&format!("(text of {})", origin(1)), "% 10 discount := work(9 * items)\n"]);
    has(run(server, &["lines", "tax", "work", "--keep", "rate_of"]).text(), &["with rate_of", "total += i % 7"]);
    let without = run(server, &["lines", "tax", "work", "--hide", "rate_of"]);
    without.failed(7, "without rate_of");

    let answer =
        call(&server.client(), "lines", json!({"service": "cart", "version": "v2", "function": "price.Total"}));
    has(&answer, &[&format!("Source of #1: {}", origin(1)), ". . 8 func Total(", "% 10 discount := work(9 * items)\n"]);
    let answer = call(&server.client(), "lines", json!({"service": "cart", "function": "runtime.main"}));
    has(&answer, &["No source of #1: ", "belongs to a library"]);
}

#[test]
#[ignore = "needs Gitea"]
fn recordings_of_five_languages_show_the_right_line_in_both_versions() {
    let Some(gitea) = Gitea::start() else { return };
    gitea.create("shop");
    let first: Vec<File> = shop(0).into_iter().chain(other_files()).collect();
    let commits = [gitea.commit("shop", "v1", &first), gitea.commit("shop", "v2", &shop(ADDED_LINES))];
    let repository = format!("{}/acme/shop", gitea.url());
    let allowed = format!("-query-frontend.source-repositories={}", json!([repository]));
    let server = start(&[host_flags(&gitea), vec![allowed]].concat());
    let client = server.client();

    for expected in &EXPECTED {
        // Only the path of `cart` also fits another service.
        let root_path = if expected.service == "cart" { ",service_root_path=services/cart" } else { "" };
        for (version, git_ref) in [("v1", "v1"), ("v2", &commits[1][..8])] {
            let labels = format!("service_repository={repository}.git,service_git_ref={git_ref}{root_path}");
            push(&client, expected.service, version, &labels);
        }
        check(&client, expected, &commits);
    }
    check_other_clients(&server, &gitea, &commits);

    let build = |file: &str| json!({"files": [{"file": file}], "repository": repository, "gitRef": "v1"});
    let doubtful = source_of(&client, EXPECTED[0].function, &build("/tmp/build/1/price/price.go"));
    absent(&doubtful, "ambiguous", "services/bank/price/price.go or services/cart/price/price.go");
    absent(&source_of(&client, "tokio::main", &build("main.rs")), "external", "into the crate tokio");

    let sides = |left, right| get(&client, "commits", &[("leftQuery", left), ("rightQuery", right)])["commits"].clone();
    let between = sides(r#"{service_name="cart", version="v1"}"#, r#"{service_name="cart", version="v2"}"#);
    assert_eq!(between["url"], format!("{repository}/compare/v1...{}", &commits[1][..8]));
    assert_eq!(sides(r#"{service_name="cart"}"#, r#"{service_name="cart", version="v2"}"#), Value::Null);
}
