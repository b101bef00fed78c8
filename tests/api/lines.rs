//! Tests `/api/v1/lines` and `/api/v1/debuginfo/missing`.

mod languages;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_pprof::{Mapping, StrRef};
use flamestore_tests::Server;
use flamestore_tests::client::{CPU, Client};
use serde_json::{Value, json};

const LINES: &str = "/api/v1/lines";
const MISSING: &str = "/api/v1/debuginfo/missing";
const SPAN: &str = "00000000000000a7";

fn now() -> i64 {
    SystemClock::default().now_nanos() / 1_000_000_000
}

fn encoded(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

fn cpu_profile() -> PprofWriter {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos((now() - 60) * 1_000_000_000);
    writer
}

fn mapping(writer: &mut PprofWriter, path: &str, build_id: &str) -> u64 {
    let (filename, build_id, none) = (writer.string(path), writer.string(build_id), StrRef::default());
    let row =
        Mapping { memory_start: 0, memory_limit: 1 << 20, file_offset: 0, filename: none, build_id: none, flags: 0 };
    writer.mapping(&row, filename, build_id)
}

#[track_caller]
fn push(client: &Client, name: &str, format: &str, body: &[u8]) {
    let path = format!("/ingest?name={}&format={format}&from={}", encoded(name), now() - 60);
    let (status, text) = client.post(&path, "application/octet-stream", &[], body).expect("a response");
    assert_eq!(status, 200, "{text}");
}

/// Pushes a profile of `cart.Add`, which starts at line `first`. Its next line takes 1 itself, and 2 in an inlined
/// `sort.Ints`. The line after that calls `cart.Add` twice in a row, which then takes 4. `main.main` takes 3 itself.
pub(crate) fn push_cart(client: &Client, name: &str, build_id: &str, first: i64, factor: i64) {
    let mut writer = cpu_profile();
    let binary = mapping(&mut writer, "/app/shop", build_id);
    let functions =
        [("main.main", "/app/main.go", 3), ("cart.Add", "/app/cart/cart.go", first), ("sort.Ints", "sort/sort.go", 9)];
    let [main, add, sort] = functions.map(|(name, file, start_line)| {
        let (name, file) = (writer.string(name), writer.string(file));
        writer.function(name, name, file, start_line)
    });
    let [main, own, inlined, again] =
        [&[(main, 4)][..], &[(add, first + 1)], &[(sort, 10), (add, first + 1)], &[(add, first + 2)]]
            .map(|lines| writer.location(binary, 0, lines, false));
    writer.sample(&[own, main], &[factor], &[]);
    writer.sample(&[inlined, main], &[2 * factor], &[EncodedLabel::Text { key: "span_id", text: SPAN }]);
    writer.sample(&[own, again, again, main], &[4 * factor], &[]);
    writer.sample(&[main], &[3 * factor], &[]);
    push(client, name, "pprof", &writer.finish());
}

/// Pushes 10 in `main`, 60 in `shop` with the build id, 25 in a library that it calls, and 5 in a binary without an id.
pub(crate) fn push_addresses(client: &Client, name: &str, build_id: &str) {
    let mut writer = cpu_profile();
    let main = writer.frame("main");
    let binaries = [("/app/shop", build_id), ("/lib/libc.so.6", "C0FFEE"), ("/bin/old", "")];
    let [shop, libc, old] = binaries.map(|(path, build_id)| mapping(&mut writer, path, build_id));
    let [outer, inner, libc, old] = [(shop, 0xf0010), (shop, 0xf0020), (libc, 0x30), (old, 0x40)]
        .map(|(binary, address)| writer.location(binary, address, &[], false));
    writer.sample(&[main, outer], &[10], &[]);
    writer.sample(&[inner, outer], &[60], &[]);
    writer.sample(&[libc, inner, outer], &[25], &[]);
    writer.sample(&[old], &[5], &[]);
    writer.sample(&[main], &[100], &[]);
    push(client, name, "pprof", &writer.finish());
}

#[track_caller]
fn get(client: &Client, path: &str) -> Value {
    serde_json::from_str(&client.get(path).unwrap()).expect("JSON")
}

#[track_caller]
fn lines(client: &Client, query: &str, function: &str) -> Value {
    get(client, &format!("{LINES}?query={}&function={}", encoded(query), encoded(function)))
}

fn list(value: &Value) -> &[Value] {
    value.as_array().unwrap_or_else(|| panic!("{value} is not a list"))
}

/// Returns the number, the self value and the total of each line of a build.
fn rows(build: &Value) -> Vec<[i64; 3]> {
    let all = list(&build["files"]).iter().flat_map(|file| list(&file["lines"]));
    all.map(|line| ["line", "self", "total"].map(|field| line[field].as_i64().expect("a number"))).collect()
}

#[test]
fn lines_have_inlined_calls_recursion_and_links_in_heads_and_blocks() {
    let mut server = Server::start(&[r#"-query-frontend.source-hosts={"git.example.org":"gitlab"}"#]);
    let name = "shop{version=1.5,service_git_ref=0a1b2c3,service_repository=ci:secret@git.example.org:acme/shop.git}";
    push_cart(&server.client(), name, "abcd", 20, 1);
    let url = |line: i64| format!("https://git.example.org/acme/shop/-/blob/0a1b2c3/cart/cart.go#L{line}");
    let expected = json!({
        "function": "cart.Add", "unit": "nanoseconds", "total": 10, "versionLabel": "version",
        "omittedBuilds": 0, "hasLines": true, "functionsOnly": false,
        "builds": [{
            "service": "shop", "version": "1.5", "buildIds": ["abcd"], "repository": "git.example.org/acme/shop",
            "gitRef": "0a1b2c3", "self": 5, "total": 7, "omittedLines": 0,
            "files": [{
                "file": "/app/cart/cart.go", "path": "cart/cart.go", "external": false, "startLine": 20, "url": url(20),
                "self": 5, "total": 7,
                "lines": [
                    {"line": 21, "self": 5, "total": 7, "url": url(21)},
                    {"line": 22, "self": 0, "total": 4, "url": url(22)},
                ],
            }],
        }],
    });
    assert_eq!(lines(&server.client(), "shop", "cart.Add"), expected);
    server.stop();
    server.start_again();
    let client = server.client();
    assert_eq!(lines(&client, "shop", "cart.Add"), expected);
    let sort = &lines(&client, "shop", "sort.Ints")["builds"][0];
    assert_eq!((rows(sort), &sort["files"][0]["external"]), (vec![[10, 2, 2]], &json!(true)));
    assert!(!sort["files"].to_string().contains("url"), "{sort}");
    let unknown = lines(&client, "shop", "cart");
    assert_eq!((&unknown["builds"], &unknown["total"]), (&json!([]), &json!(10)));
}

#[test]
fn builds_are_never_added_up_and_the_cheapest_are_counted() {
    let server = Server::start(&[]);
    let client = server.client();
    push_cart(&client, "shop{version=1,pod=a}", "aa", 10, 2);
    push_cart(&client, "shop{version=1,pod=b}", "aa", 10, 3);
    push_cart(&client, "shop{version=1,pod=c}", "not/a-gnu-id", 20, 4);
    push_cart(&client, "shop{version=2}", "", 30, 3);
    push_cart(&client, "shop{version=2,service_git_ref=fix}", "", 40, 2);
    push_cart(&client, "shop{}", "", 50, 1);
    let report = lines(&client, "shop", "cart.Add");
    let facts = |build: &Value| json!([build["version"], build["gitRef"], build["buildIds"], rows(build)[0]]);
    let expected = json!([
        ["1", null, ["aa"], [11, 25, 35]],
        ["1", null, ["not/a-gnu-id"], [21, 20, 28]],
        ["2", null, [], [31, 15, 21]],
        ["2", "fix", [], [41, 10, 14]],
        [null, null, [], [51, 5, 7]],
    ]);
    assert_eq!(
        (list(&report["builds"]).iter().map(facts).collect::<Value>(), &report["total"]),
        (expected, &json!(150))
    );

    (1..=10).for_each(|n| push_cart(&client, &format!("many{{commit=c{n}}}"), "", 10, n));
    // The most expensive build lacks the function, so it is neither read nor counted.
    push(&client, "many.cpu{commit=other}", "folded", b"cart.AddAll 1\n");
    let report = lines(&client, "many", "cart.Add");
    let versions: Vec<_> = list(&report["builds"]).iter().map(|build| build["version"].as_str().unwrap()).collect();
    assert_eq!(versions, ["c10", "c9", "c8", "c7", "c6", "c5", "c4", "c3"]);
    assert_eq!((&report["omittedBuilds"], &report["total"]), (&json!(2), &json!(10_000_550)));

    let largest = |service: &str| {
        let (start, end, selector) = ((now() - 600) * 1000, now() * 1000, format!("{{service_name={service:?}}}"));
        let selection = json!({"profileTypeID": CPU, "labelSelector": selector, "start": start, "end": end});
        let body = json!({"selection": selection, "function": "cart.Add", "onlyLargest": true}).to_string();
        serde_json::from_str::<Value>(&client.post(LINES, "application/json", &[], body.as_bytes()).unwrap().1).unwrap()
    };
    let one = largest("many");
    assert_eq!(list(&one["builds"]), &list(&report["builds"])[..1]);
    let unread = |build: &Value| json!({"version": build["version"], "total": build["total"]});
    assert_eq!(one["unreadVersions"], list(&report["builds"])[1..].iter().map(unread).collect::<Value>());
    assert_eq!((&one["omittedBuilds"], &one["total"]), (&json!(2), &report["total"]));
    // A version does not tell these builds apart.
    assert_eq!(list(&largest("shop")["builds"]).len(), 5);
}

#[test]
fn a_post_selects_stacks_and_spans_and_bad_requests_are_explained() {
    let server = Server::start(&[]);
    let client = server.client();
    push_cart(&client, "shop{}", "", 20, 1);
    let post =
        |path: &str, body: Value| client.post(path, "application/json", &[], body.to_string().as_bytes()).unwrap();
    let selection = |field: &str, value: Value| {
        let (start, end) = ((now() - 600) * 1000, now() * 1000);
        json!({"profileTypeID": CPU, "labelSelector": "{}", "start": start, "end": end, field: value})
    };
    let without_sort = json!({"frameFilter": {"exclude": ["sort.Ints"]}});
    for (field, value, total, expected) in [
        ("spanSelector", json!([SPAN]), 2, &[[21, 0, 2]][..]),
        ("stackTraceSelector", without_sort, 8, &[[21, 5, 5], [22, 0, 4]]),
    ] {
        let (_, text) = post(LINES, json!({"selection": selection(field, value), "function": "cart.Add"}));
        let report: Value = serde_json::from_str(&text).unwrap();
        assert_eq!((&report["total"], &rows(&report["builds"][0])[..]), (&json!(total), expected), "{field}");
    }
    let all = || selection("spanSelector", json!([]));
    for ((status, text), words) in [
        (post(LINES, json!({"selection": all()})), "is required"),
        (post(LINES, json!({"function": "f"})), "with selection"),
        (post(MISSING, json!({"selection": selection("selector", json!("{}"))})), "selection: "),
        (post(MISSING, json!({"selection": all(), "function": "f"})), "no such parameter"),
        (client.try_get(&format!("{LINES}?query=shop&fn=f")).unwrap(), "no such parameter"),
        (client.try_get(&format!("{LINES}?query=a+vs+b&function=f")).unwrap(), "a comparison"),
    ] {
        assert!(status == 400 && text.contains(words), "{words}: {status} {text}");
    }
}

#[test]
fn a_response_has_the_most_expensive_lines_or_says_that_the_merge_lost_them() {
    let push_long = |client: &Client, count: i64| {
        let mut writer = cpu_profile();
        let (name, file) = (writer.string("long"), writer.string("long.c"));
        let function = writer.function(name, name, file, 1);
        let unnamed = writer.location(0, 0x10, &[], false);
        for line in 1..=count {
            let location = writer.location(0, 0, &[(function, line)], false);
            writer.sample(&[location, unnamed], &[line], &[]);
        }
        push(client, "long{}", "pprof", &writer.finish());
    };
    let server = Server::start(&[]);
    push_long(&server.client(), 600);
    let build = &lines(&server.client(), "long", "long")["builds"][0];
    assert_eq!(rows(build), (101..=600).map(|line| [line; 3]).collect::<Vec<_>>());
    assert_eq!((&build["omittedLines"], &build["total"]), (&json!(100), &json!(180_300)));

    let server = Server::start(&["-querier.max-query-bytes=262144"]);
    push_long(&server.client(), 12_000);
    let report = lines(&server.client(), "long", "long");
    assert_eq!((&report["functionsOnly"], &report["hasLines"]), (&json!(true), &json!(false)));
    assert_eq!(report["builds"][0]["self"], 72_006_000);
    let missing = get(&server.client(), &format!("{MISSING}?query=long"));
    assert_eq!((&missing["functionsOnly"], &missing["unnamedTotal"]), (&json!(true), &json!(72_006_000)));
}

#[test]
fn binaries_without_names_are_listed_by_cost_whatever_their_source_version() {
    let server = Server::start(&[]);
    let client = server.client();
    push_addresses(&client, "shop{}", "abcd");
    push_addresses(&client, "shop{service_git_ref=main}", "abcd");
    let expected = json!({
        "unit": "nanoseconds", "total": 400, "unnamedSelf": 180, "unnamedTotal": 200, "uploadsEnabled": true,
        "functionsOnly": false, "omittedBinaries": 0,
        "binaries": [
            {"buildId": "abcd", "name": "shop", "self": 120, "total": 190},
            {"buildId": "c0ffee", "name": "libc.so.6", "self": 50, "total": 50},
            {"name": "old", "self": 10, "total": 10},
        ],
    });
    assert_eq!(get(&client, &format!("{MISSING}?query=shop")), expected);
    assert_eq!(get(&client, &format!("{MISSING}?query=nobody"))["binaries"], json!([]));
}
