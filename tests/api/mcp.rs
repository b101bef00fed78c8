//! Tests the tools for agents at `/mcp`, with values that are computed by hand.

mod access;
mod lines;
mod sizes;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;
use flamestore_tests::client::Client;
use serde_json::{Value, json};

pub(crate) const MINUTE: i64 = 60;

/// Returns the start of the current minute, in seconds.
pub(crate) fn now() -> i64 {
    SystemClock::default().now_nanos() / 1_000_000_000 / MINUTE * MINUTE
}

/// Pushes a CPU profile of one minute. A stack with 100 takes one core.
pub(crate) fn push(client: &Client, name: &str, from: i64, stacks: &[(&str, i64)]) {
    let body: String = stacks.iter().map(|(stack, percent)| format!("{stack} {}\n", percent * MINUTE)).collect();
    let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
    let path = format!("/ingest?name={name}&format=folded&from={from}&until={}&sampleRate=100", from + MINUTE);
    let (status, text) = client.post(&path, "text/plain", &[], body.as_bytes()).expect("a response");
    assert_eq!(status, 200, "{text}");
}

/// Pushes three pods of `shop` with one core each, and then three of version 1.1, in which `xml.Encode` takes 0.35 cores
/// instead of 0.1. Returns the time of the deploy. The data ends now.
pub(crate) fn deploy(client: &Client, minutes: [i64; 2]) -> i64 {
    let deployed = now() - minutes[1] * MINUTE;
    for minute in -minutes[0]..minutes[1] {
        let (version, encode) = if minute < 0 { ("1.0", 10) } else { ("1.1", 35) };
        let stacks = [
            ("main;handle;xml.Encode", encode),
            ("main;handle;json.Marshal", 20),
            ("main;handle;db.Query", 40),
            ("main;handle", 5),
            ("main;gc", 25),
        ];
        for pod in 0..3 {
            let name = format!("shop.cpu{{version={version},pod=p{version}-{pod}}}");
            push(client, &name, deployed + minute * MINUTE, &stacks);
        }
    }
    deployed
}

fn request(tool: &str, arguments: &Value) -> String {
    json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": tool, "arguments": arguments}})
        .to_string()
}

#[track_caller]
fn send(client: &Client, message: &str) -> Value {
    let (status, text) = client.post("/mcp", "application/json", &[], message.as_bytes()).expect("a response");
    assert_eq!(status, 200, "{text}");
    serde_json::from_str(&text).expect("JSON")
}

#[track_caller]
fn result(client: &Client, tool: &str, arguments: &Value, is_error: bool) -> String {
    let reply = send(client, &request(tool, arguments));
    let text = reply["result"]["content"][0]["text"].as_str().unwrap_or_else(|| panic!("{reply}"));
    assert_eq!(reply["result"]["isError"], is_error, "{text}");
    assert!(text.len() <= 8_000 || arguments.get("max_bytes").is_some(), "{} bytes: {text}", text.len());
    text.to_owned()
}

#[track_caller]
pub(crate) fn call(client: &Client, tool: &str, arguments: Value) -> String {
    result(client, tool, &arguments, false)
}

/// Sends the call with which an answer ends.
#[track_caller]
pub(crate) fn follow(client: &Client, answer: &str) -> String {
    let next = answer.lines().find_map(|line| line.strip_prefix("Next: ")?.split_once(' ')).expect("a next call");
    call(client, next.0, serde_json::from_str(next.1).unwrap_or_else(|e| panic!("{e}: {answer}")))
}

/// Checks that an answer has some texts in this order. The padding of cells is ignored.
#[track_caller]
pub(crate) fn has(answer: &str, texts: &[&str]) {
    let lines: Vec<String> = answer.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
    let joined = lines.join("\n");
    let mut rest = joined.as_str();
    for text in texts {
        rest = rest.split_once(text).unwrap_or_else(|| panic!("{text:?} is missing in:\n{answer}")).1;
    }
}

#[test]
fn the_tools_are_read_only_and_refuse_what_they_do_not_declare() {
    let server = Server::start(&[]);
    let client = server.client();
    let reply = send(&client, r#"{"jsonrpc": "2.0", "id": 1, "method": "tools/list"}"#);
    let tools = reply["result"]["tools"].as_array().expect("tools");
    let names: Vec<_> = tools.iter().map(|tool| tool["name"].as_str().unwrap()).collect();
    assert_eq!(
        names,
        [
            "services",
            "regressions",
            "top_functions",
            "compare",
            "callers_callees",
            "lines",
            "series",
            "costs",
            "spans",
            "advice",
            "endpoints",
            "growth"
        ]
    );
    let manual = include_str!("../../docs/reference/analyses.md");
    for (tool, name) in tools.iter().zip(names) {
        assert_eq!(tool["annotations"]["readOnlyHint"], true);
        has(&result(&client, name, &json!({"servce": "a"}), true), &["has no parameter \"servce\": use", "until"]);
        for parameter in tool["inputSchema"]["properties"].as_object().unwrap().keys() {
            assert!(manual.contains(&format!("`{parameter}`")), "the manual lacks {parameter}");
        }
    }
    has(&result(&client, "services", &json!({}), true), &["there are no such profiles", "set an earlier from"]);
    assert_eq!(send(&client, &request("delete", &json!({})))["error"]["code"], -32602);
    has(&result(&client, "services", &json!({"max_rows": 10.0}), true), &["there are no such profiles"]);
    let message = request("services", &json!({}));
    assert_eq!(client.post("/mcp/", "application/json", &[], message.as_bytes()).unwrap().0, 200);
    // Clients take this for a server without a stream of events.
    assert_eq!(client.try_get("/mcp").unwrap().0, 405);
    assert_eq!(client.post("/mcp", "application/json", &[], &vec![b' '; 300_000]).unwrap().0, 413);
    assert!(!server.log().contains("serve finished"), "{}", server.log());
}

#[test]
fn tables_have_rates_and_shares_and_say_what_they_leave_out() {
    let server = Server::start(&[]);
    let client = server.client();
    let deployed = deploy(&client, [10, 10]);
    let old = |mut arguments: Value| {
        arguments["service"] = json!("shop");
        arguments["from"] = json!(deployed - 10 * MINUTE);
        arguments["until"] = json!(deployed);
        arguments
    };
    let top = call(&client, "top_functions", old(json!({"max_rows": 2})));
    has(&top, &["Total: 3.00 cores on average (3 instances with 1.00 cores each).\nData: not partial."]);
    has(&top, &["\n40.0% 1.20 cores 40.0% 1.20 cores db.Query\n25.0% 0.750 cores 25.0% 0.750 cores gc\n"]);
    has(&top, &["Left out: 4 of 6 functions, with 35.0% of the total", &format!("\nUI: {}/explore?", client.url())]);
    has(&follow(&client, &top), &["Function: db.Query", "\n100.0% 1.20 cores handle\n", "No callees."]);
    let by_total = call(&client, "top_functions", old(json!({"sort_by": "total", "name_filter": "^MAIN|handle"})));
    has(
        &by_total,
        &["hides 4 functions, with 95.0%", "100.0% 3.00 cores main\n5.0% 0.150 cores 75.0% 2.25 cores handle\n"],
    );
    let filtered =
        call(&client, "top_functions", old(json!({"stacks_with": "handle", "stacks_without": "db.Q|^nothing"})));
    has(
        &filtered,
        &["Total of the selected stacks: 1.05 cores", "\n57.1% 0.600 cores 57.1% 0.600 cores json.Marshal\n"],
    );

    let calls = call(&client, "callers_callees", old(json!({"function": "hand", "max_rows": "2"})));
    has(&calls, &["With callees: 2.25 cores (75.0% of the total). Self: 0.150 cores (5.0% of the total).\n"]);
    has(&calls, &["\n100.0% 2.25 cores main\n", "\n53.3% 1.20 cores db.Query\n26.7% 0.600 cores json.Marshal\n"]);
    has(&calls, &["Left out: 1 of 3 callees, with 13.3% of the function."]);

    let from = deployed - 10 * MINUTE;
    let until = deployed + 10 * MINUTE;
    let arguments =
        json!({"function": "xml.Encode", "group_by": "version", "from": from, "until": until, "max_rows": 2});
    let series = call(&client, "series", arguments);
    has(
        &series,
        &[
            "A step is the mean of 600 s.",
            "\n#1 77.8% 0.525 cores 0.350 cores",
            "1.1\n#2 22.2% 0.150 cores 0.100 cores",
        ],
    );
    has(&series, &["Z 0.300 cores 3.0 - 0.300 cores\n", "Z 1.05 cores 3.0 1.05 cores -\nLeft out: no steps."]);
    has(&follow(&client, &series), &["Total: 3.75 cores"]);
    let services = call(&client, "services", json!({"from": from, "until": deployed + 5 * MINUTE}));
    has(&services, &["\n100.0% 3.25 cores 3.0 1.0, 1.1 cpu shop\n"]);
    has(&follow(&client, &services), &["{service_name=\"shop\"}", "db.Query"]);
}

#[test]
fn a_comparison_names_the_cause_for_versions_labels_and_ranges() {
    let server = Server::start(&[]);
    let client = server.client();
    let deployed = deploy(&client, [10, 10]);
    for mut arguments in [
        json!({"version": "1.1", "baseline_version": "1.0"}),
        json!({"version": 1.1}),
        json!({"baseline_version": "1.0", "labels": null, "from": ""}),
        json!({"labels": "pod=~\"p1.1.*\"", "baseline_labels": "{pod=\"p1.0-0\"}"}),
        json!({"from": deployed, "until": deployed + 10 * MINUTE}),
        json!({"from": deployed, "baseline_from": deployed - 5 * MINUTE}),
    ] {
        arguments["service"] = json!("shop");
        let answer = call(&client, "compare", arguments);
        has(
            &answer,
            &[
                "cost per instance +25.0%",
                "(everything else) 0.90 cores to 0.90 cores, 0.00 cores.\n(all functions) 1.00 cores to 1.25 cores, +0.25 cores.",
                "function\nslower 0.10 cores 0.35 cores +0.25 cores xml.Encode\nLeft out: no",
            ],
        );
        has(&follow(&client, &answer), &["With callees: 1.05 cores (28.0% of the total)", "Function: xml.Encode"]);
    }
    let same = call(&client, "compare", json!({"from": deployed + 5 * MINUTE, "until": deployed + 10 * MINUTE}));
    has(&same, &["Verdict: no function changed beyond noise; total 0.0%", "No changed functions."]);
}

#[test]
fn a_leak_of_any_speed_is_the_first_row_of_a_comparison() {
    let server = Server::start(&["-validation.reject-older-than=0"]);
    let start = now() - 120 * MINUTE;
    let client = server.client();
    let constant: String = (0..20).map(|n| format!("main;load;f{n} {}\n", 10 << 20)).collect();
    for (mib, shown) in [(20, "20.0"), (100, "100"), (300, "300")] {
        for minute in (0..120).step_by(3) {
            let [from, until] = [minute, minute + 3].map(|minute| start + minute * MINUTE);
            let path = format!("/ingest?name=app{mib}.inuse_space&format=folded&units=bytes&from={from}&until={until}");
            let stacks = format!("{constant}main;serve;leak {}\n", (mib << 20) * minute / 60);
            assert_eq!(client.post(&path, "text/plain", &[], stacks.as_bytes()).expect("a response").0, 200);
        }
        let service = format!("app{mib}");
        let from = start + 60 * MINUTE;
        let until = start + 120 * MINUTE;
        let arguments = json!({"service": service, "profile_type": "inuse_space", "from": from, "until": until});
        has(
            &call(&client, "compare", arguments),
            &["function\ngrew", &format!("leak (+{shown} MiB an hour)\nLeft out: no")],
        );
    }
}

#[test]
fn costs_lead_from_a_library_to_its_services() {
    let server = Server::start(&[]);
    let client = server.client();
    push(&client, "shop.cpu", now() - 120, &[("main.main;encoding/xml.Marshal", 75), ("main.main", 25)]);
    let libraries = call(&client, "costs", json!({}));
    has(&libraries, &["75.0%", "standard library encoding/xml", "own code main"]);
    has(&follow(&client, &libraries), &["75.0%", " shop"]);
}

#[test]
fn errors_say_how_to_go_on() {
    let server = Server::start(&[]);
    let client = server.client();
    deploy(&client, [1, 1]);
    for (tool, arguments, words) in [
        ("top_functions", json!({"service": "shp"}), "did you mean shop"),
        ("regressions", json!({"service": "Shop"}), "did you mean shop"),
        ("services", json!({"name_filter": "cart"}), "there are shop"),
        (
            "top_functions",
            json!({"service": "shop", "labels": "{pod=\"p1.1\"}"}),
            "did you mean p1.1-0, p1.1-1, p1.1-2",
        ),
        ("top_functions", json!({"labels": "{verson=\"1.1\"}"}), "did you mean version"),
        ("top_functions", json!({"labels": "{pod=}"}), "labels: "),
        ("top_functions", json!({"profile_type": "memory"}), "use process_cpu:cpu:nanoseconds:cpu:nanoseconds"),
        ("top_functions", json!({"name_filter": "db.Qeury"}), "did you mean db.Query"),
        ("top_functions", json!({"stacks_with": "(*T"}), "change stacks_with"),
        ("top_functions", json!({"sort_by": "flat"}), "sort_by must be self or total"),
        ("top_functions", json!({"max_rows": 0}), "from 1 to 1000"),
        ("top_functions", json!({"from": "soon"}), "now-1h30m"),
        ("top_functions", json!({"from": "now", "until": "now-1h"}), "its start must be before its end"),
        ("top_functions", json!({"until": "now-3h"}), "set an earlier from"),
        ("compare", json!({"version": "1.1", "baseline_version": "v0.9.0"}), "there are 1.0, 1.1"),
        ("compare", json!({"service": "shop"}), "baseline: there are no such profiles"),
        ("callers_callees", json!({}), "needs the parameter function"),
        ("callers_callees", json!({"function": "xml.Encdoe"}), "did you mean xml.Encode"),
        ("series", json!({"group_by": "pods"}), "did you mean pod"),
    ] {
        has(&result(&client, tool, &arguments, true), &[words]);
    }
    push(&client, "cart.cpu{}", now() - MINUTE, &[("main", 1)]);
    let young = call(&client, "regressions", json!({"service": "cart"}));
    has(&young, &["Nothing could be examined.", "Too little data to judge: cart:cpu", "The search can miss"]);
}

#[test]
fn three_calls_lead_from_a_regression_to_the_callers_of_its_function() {
    let server = Server::start(&[]);
    let client = server.client();
    deploy(&client, [25, 20]);
    let found = call(&client, "regressions", json!({}));
    has(
        &found,
        &[
            "Examined: shop:cpu.",
            "\nopen +",
            " cores 10.0%±",
            " 28.0%±",
            " 3/3 ",
            "Z cpu shop 1.1 \"25 % more CPU\" xml.Encode\nLeft out: no",
        ],
    );
    has(&found, &[&format!("\nUI: {}/regression?", client.url())]);
    let compared = follow(&client, &found);
    has(&compared, &["function\nslower 0.10 cores 0.35 cores +0.25 cores", "xml.Encode\nLeft out: no"]);
    has(&follow(&client, &compared), &["Function: xml.Encode", "\n100.0% 1.05 cores handle\n"]);
}
