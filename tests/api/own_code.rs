//! Tests own code and functions of one name, which only their source files reveal.

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Server;
use flamestore_tests::client::Client;
use serde_json::{Value, json};

/// A function and its file.
type Frame = (&'static str, &'static str);

const HANDLER: Frame = ("get_response", "/venv/lib/python3.12/site-packages/django/core/base.py");
const RENDER: Frame = ("Template.render", "/venv/lib/python3.12/site-packages/django/template/base.py");
const RATIO: Frame = ("SequenceMatcher.ratio", "/usr/lib/python3.12/difflib.py");
const REGEX_SEARCH: Frame = ("search", "/usr/lib/python3.12/re/__init__.py");
const SEARCH: Frame = ("search", "/app/shop/views.py");
const CART: Frame = ("cart", "/app/shop/views.py");
const CHECKOUT: Frame = ("checkout", "/app/shop/views.py");
const PROFILE_SECONDS: i64 = 300;

/// Pushes the samples of 10 ms of some stacks, which start at the root.
fn push(client: &Client, from: i64, stacks: &[(&[Frame], i64)]) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 10_000_000);
    for (stack, samples) in stacks {
        let mut locations = Vec::new();
        for (name, file) in stack.iter().rev() {
            let [name, file] = [name, file].map(|text| writer.string(text));
            let function = writer.function(name, name, file, 1);
            locations.push(writer.location(0, 0, &[(function, 2)], false));
        }
        writer.sample(&locations, &[samples * 10_000_000], &[]);
    }
    let path = format!("/ingest?name=shop&format=pprof&from={from}&until={}", from + PROFILE_SECONDS);
    assert_eq!(client.post(&path, "", &[], &writer.finish()).unwrap().0, 200);
}

/// Returns the functions that the first row of a comparison names.
fn first_cause(client: &Client, [start, middle, end]: [i64; 3]) -> Vec<String> {
    let side = |from: i64, until: i64| {
        let selector = r#"{service_name="shop"}"#;
        json!({"profileTypeID": "cpu", "labelSelector": selector, "start": from * 1000, "end": until * 1000})
    };
    let request = json!({"left": side(start, middle), "right": side(middle, end)}).to_string();
    let (status, body) = client.post("/api/v1/compare", "application/json", &[], request.as_bytes()).unwrap();
    assert_eq!(status, 200, "{body}");
    let row = &serde_json::from_str::<Value>(&body).unwrap()["rows"][0];
    assert_eq!(row["kind"], "slower", "{body}");
    ["caller", "name", "call"].iter().filter_map(|field| Some(row[*field].as_str()?.to_owned())).collect()
}

/// The view `search` calls the library for `ratio_samples(minute of the hour, is later side)`. Asks heads, and then blocks.
fn check_that_search_is_the_cause(regex_samples: i64, ratio_samples: impl Fn(i64, bool) -> i64) {
    let mut server = Server::start(&["-validation.reject-older-than=0"]);
    let end = SystemClock::default().now_millis() / 3_600_000 * 3600;
    let limits = [end - 12 * 3600, end - 6 * 3600, end];
    let client = server.client();
    for from in (limits[0]..end).step_by(PROFILE_SECONDS as usize) {
        let stacks: [(&[Frame], i64); 5] = [
            (&[HANDLER, SEARCH, RATIO], ratio_samples(from / 60 % 60, from >= limits[1])),
            (&[HANDLER, CART, REGEX_SEARCH], regex_samples),
            (&[HANDLER, CART, RENDER], 6001),
            (&[HANDLER, CHECKOUT, RENDER], 4500),
            (&[HANDLER], 1500),
        ];
        push(&client, from, &stacks);
    }
    let expected = [SEARCH.0, RATIO.0];
    let is_expected = |names: &[String]| expected.iter().all(|name| names.iter().any(|found| found == name));
    let of_heads = first_cause(&client, limits);
    assert!(is_expected(&of_heads), "{of_heads:?}");
    server.stop();
    server.start_again();
    assert_eq!(first_cause(&server.client(), limits), of_heads);
}

#[test]
fn a_view_with_the_name_of_a_library_function_is_own_code() {
    for regex_samples in [200, 12_000] {
        check_that_search_is_the_cause(regex_samples, |_, is_later| if is_later { 6000 } else { 2000 });
    }
}

#[test]
fn a_job_that_runs_only_early_in_each_hour_is_own_code() {
    check_that_search_is_the_cause(0, |minute, is_later| i64::from(minute < 30) * if is_later { 12_000 } else { 6000 });
}

fn ask(client: &Client, method: &str, [from, until]: [i64; 2], fields: Value) -> Value {
    let mut body = json!({"profileTypeID": "cpu", "labelSelector": "{}", "start": from * 1000, "end": until * 1000});
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    client.call(&format!("querier.v1.QuerierService/{method}"), &body)
}

/// Returns the samples in which functions themselves ran, the largest first.
fn self_samples(client: &Client, range: [i64; 2], mut fields: Value) -> Vec<(String, i64)> {
    fields["format"] = "PROFILE_FORMAT_FUNCTIONS".into();
    let table = ask(client, "SelectMergeStacktraces", range, fields);
    let row =
        |row: &Value| Some((row["name"].as_str()?.to_owned(), row["self"].as_str()?.parse::<i64>().ok()? / 10_000_000));
    table["functions"]["functions"].as_array().unwrap().iter().filter_map(row).collect()
}

#[test]
fn siblings_with_one_name_stay_apart_in_heads_and_in_blocks() {
    let mut server = Server::start(&["-validation.reject-older-than=0"]);
    let end = SystemClock::default().now_millis() / 3_600_000 * 3600 - 3 * 3600;
    let range = [end - 3600, end];
    for from in (range[0]..end).step_by(PROFILE_SECONDS as usize) {
        push(&server.client(), from, &[(&[HANDLER, SEARCH], 6), (&[HANDLER, REGEX_SEARCH], 4)]);
    }
    let check = |client: &Client| {
        let labelled = [("search (views.py)".to_owned(), 72), ("search (re/__init__.py)".to_owned(), 48)];
        assert_eq!(self_samples(client, range, json!({"withFiles": true})), labelled);
        assert_eq!(self_samples(client, range, json!({})), [("search".to_owned(), 120)]);
        for (name, samples) in labelled.into_iter().chain([("search".to_owned(), 120)]) {
            let filter = json!({"stackTraceSelector": {"frameFilter": {"include": [name]}}});
            assert_eq!(self_samples(client, range, filter.clone()), [("search".to_owned(), samples)]);
            let series = ask(
                client,
                "SelectSeries",
                range,
                json!({"step": 3600, "stackTraceSelector": filter["stackTraceSelector"]}),
            );
            let points = series["series"][0]["points"].as_array().unwrap();
            assert_eq!(points.iter().map(|point| point["value"].as_f64().unwrap()).sum::<f64>(), samples as f64 * 1e7);
        }
    };
    check(&server.client());
    server.stop();
    server.start_again();
    check(&server.client());
}

#[test]
fn the_series_of_a_function_in_mcp_keeps_a_label_in_stacks_with() {
    let server = Server::start(&["-validation.reject-older-than=0"]);
    let client = server.client();
    let end = SystemClock::default().now_millis() / 3_600_000 * 3600;
    push(&client, end - 600, &[(&[SEARCH, RENDER], 3000), (&[REGEX_SEARCH, RENDER], 6000)]);
    let arguments = json!({
        "service": "shop", "from": end - 3600, "until": end, "function": RENDER.0, "stacks_with": "search (views.py)",
    });
    let answer = super::mcp::call(&client, "series", arguments);
    assert!(answer.contains("0.100 cores") && !answer.contains("0.300 cores"), "{answer}");
}

#[test]
fn a_comparison_tells_namesakes_apart_in_a_build_with_another_path() {
    let server = Server::start(&["-validation.reject-older-than=0"]);
    let client = server.client();
    let end = SystemClock::default().now_millis() / 3_600_000 * 3600;
    let [start, middle] = [end - 7200, end - 3600];
    for from in (start..end).step_by(PROFILE_SECONDS as usize) {
        let (orders, users, samples) = if from < middle {
            ("/old/orders.py", "/old/users.py", 2000)
        } else {
            ("/new/orders.py", "/new/users.py", 6000)
        };
        let stacks: [(&[Frame], i64); 3] = [
            (&[HANDLER, ("load", orders)], 9001),
            (&[HANDLER, ("load", users)], samples),
            (&[HANDLER, RENDER], 30_000),
        ];
        push(&client, from, &stacks);
    }
    for (with_files, name) in [(false, "load"), (true, "load (users.py)")] {
        let file = with_files.then_some("users.py");
        let side = |from: i64, until: i64| json!({"profileTypeID": "cpu", "labelSelector": "{}", "start": from * 1000, "end": until * 1000, "withFiles": with_files});
        let request = json!({"left": side(start, middle), "right": side(middle, end)}).to_string();
        let (_, body) = client.post("/api/v1/compare", "application/json", &[], request.as_bytes()).unwrap();
        let report: Value = serde_json::from_str(&body).unwrap();
        let changed =
            report["rows"].as_array().unwrap().iter().filter(|row| row["kind"] != "noise" && row["kind"] != "follows");
        let found = Vec::from_iter(changed.map(|row| json!([row["kind"], row["name"], row["file"]])));
        assert_eq!(found, [json!(["slower", name, file])], "{body}");
        let rows = report["rows"].as_array().unwrap();
        assert_eq!(rows.iter().filter(|row| row["name"] == name).count(), 1, "{body}");
    }
}

#[test]
fn a_finding_has_the_bare_name_and_the_file_of_the_namesake_that_got_slower() {
    let server = Server::start(&["-validation.reject-older-than=0"]);
    let client = server.client();
    let end = SystemClock::default().now_millis() / 3_600_000 * 3600;
    let [start, middle] = [end - 8 * 3600, end - 2 * 3600];
    for from in (start..end).step_by(PROFILE_SECONDS as usize) {
        let samples = if from < middle { 2000 } else { 6000 };
        let stacks: [(&[Frame], i64); 3] = [
            (&[HANDLER, ("load", "/app/orders.py")], 9001),
            (&[HANDLER, ("load", "/app/users.py")], samples),
            (&[HANDLER, RENDER], 7000),
        ];
        push(&client, from, &stacks);
    }
    let body = client.get(&format!("/api/v1/regressions?from={}&until={end}", end - 4 * 3600)).unwrap();
    let report: Value = serde_json::from_str(&body).unwrap();
    let all = report["regressions"].as_array().unwrap().iter();
    let found = Vec::from_iter(all.map(|one| json!([one["function"], one["file"], one["cause"]])));
    assert_eq!(found, [json!(["load", "users.py", "load (users.py) does more work"])], "{body}");
}

#[test]
fn two_slower_namesakes_have_two_findings_with_their_own_ids() {
    let server = Server::start(&["-validation.reject-older-than=0"]);
    let client = server.client();
    let end = SystemClock::default().now_millis() / 3_600_000 * 3600;
    let [start, middle] = [end - 8 * 3600, end - 2 * 3600];
    for from in (start..end).step_by(PROFILE_SECONDS as usize) {
        let factor = if from < middle { 1 } else { 3 };
        let stacks: [(&[Frame], i64); 4] = [
            (&[HANDLER, CART, ("load", "/app/orders.py")], 1001 * factor),
            (&[HANDLER, CHECKOUT, ("load", "/app/users.py")], 2000 * factor),
            (&[HANDLER, SEARCH], 9000),
            (&[HANDLER, RENDER], 9000),
        ];
        push(&client, from, &stacks);
    }
    let body = client.get(&format!("/api/v1/regressions?from={}&until={end}", end - 4 * 3600)).unwrap();
    let report: Value = serde_json::from_str(&body).unwrap();
    let all = report["regressions"].as_array().unwrap();
    let found = Vec::from_iter(all.iter().map(|one| json!([one["function"], one["file"]])));
    assert_eq!(found, [json!(["load", "users.py"]), json!(["load", "orders.py"])], "{body}");
    assert_ne!(all[0]["id"], all[1]["id"]);
}
