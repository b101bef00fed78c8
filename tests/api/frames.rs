//! Tests frame filters in all queries and formats.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::{CPU, Client, Flame};
use flamestore_tests::protobuf::field;
use flamestore_tests::{Server, files};
use serde_json::{Value, json};

const STACKS: &str = "main;serve;json.Encode 5\nmain;serve;db.Query 7\nmain;gc 11\nidle 13\n";
/// Nanoseconds of a sample in a folded push.
const SAMPLE: i64 = 10_000_000;

fn request(now: i64, filter: &Value) -> Value {
    json!({
        "profileTypeID": CPU, "labelSelector": "{}", "start": (now - 60) * 1000, "end": (now + 60) * 1000,
        "stackTraceSelector": {"frameFilter": filter},
    })
}

/// Returns the filtered totals of the flame graph, the merged profile and the series.
fn totals(client: &Client, now: i64, filter: &Value) -> [i64; 3] {
    let ask = |method: &str, more: Value| {
        let mut body = request(now, filter);
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        client.call(&format!("querier.v1.QuerierService/{method}"), &body)
    };
    let number = |v: &Value| v.as_str().unwrap_or("0").parse::<i64>().unwrap();
    let graph = Flame::read(&ask("SelectMergeStacktraces", json!({}))["flamegraph"]);
    let profile = ask("SelectMergeProfile", json!({}));
    let samples = profile["sample"].as_array().into_iter().flatten();
    let series = ask("SelectSeries", json!({"step": 1}));
    let points = series["series"].as_array().into_iter().flatten().flat_map(|s| s["points"].as_array().unwrap());
    [
        graph.total / SAMPLE,
        samples.map(|s| number(&s["value"][0])).sum::<i64>() / SAMPLE,
        points.map(|p| p["value"].as_f64().unwrap()).sum::<f64>() as i64 / SAMPLE,
    ]
}

#[test]
fn filtered_queries_are_equal_before_and_after_a_restart() {
    let mut server = Server::start(&[]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    assert_eq!(server.client().push_folded("frames", now, STACKS).unwrap().0, 200);
    let cases = [
        (json!({}), 36),
        (json!({"include": ["serve"]}), 12),
        (json!({"include": ["json.Encode", "gc"]}), 0),
        (json!({"includeFunctionNames": ["main", "json.Encode"]}), 5),
        (json!({"includeFunctionNameRegexes": ["^json\\.", "erv"]}), 5),
        (json!({"includeFunctionNameRegexes": ["^(json\\.Encode|gc)$"]}), 16),
        (json!({"excludeFunctionNames": ["gc"], "excludeFunctionNameRegexes": ["^idle$"]}), 12),
        (json!({"exclude": ["gc", "idle"]}), 12),
        (json!({"include": ["main"], "exclude": ["db.Query"]}), 16),
        (json!({"includeRegex": ["^json\\."]}), 5),
        (json!({"include": ["serve"], "include_regex": ["^json\\."]}), 5),
        (json!({"excludeRegex": ["ma.n"]}), 13),
        (json!({"include": ["json.Encode[go.shape.int] (inline)", "json.Encode"]}), 5),
        (json!({"include": ["nowhere"]}), 0),
    ];
    for round in ["in memory", "in a block"] {
        for (filter, total) in &cases {
            assert_eq!(totals(&server.client(), now, filter), [*total; 3], "{round}: {filter}");
        }
        if round == "in memory" {
            server.stop();
            let flushed = files(&server.bucket()).iter().any(|f| f.ends_with("samples.parquet"));
            assert!(flushed, "the server must write a block when it stops");
            server.start_again();
        }
    }
}

#[test]
fn errors_name_the_field_with_an_invalid_expression() {
    let server = Server::start(&[]);
    let body = request(1_700_000_000, &json!({"includeRegex": ["("]})).to_string();
    let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
    let (status, text) = server.client().post(path, "application/json", &[], body.as_bytes()).unwrap();
    assert_eq!(status, 400, "{text}");
    assert!(text.contains("frame_filter.include_function_name_regexes"), "{text}");
    let body = request(1_700_000_000, &json!({"includeFunctions": ["main"]})).to_string();
    let (status, text) = server.client().post(path, "application/json", &[], body.as_bytes()).unwrap();
    assert_eq!(status, 400, "an invalid filter must not return unfiltered values: {text}");
    assert!(text.contains("includeFunctions"), "{text}");
}

#[test]
fn unknown_fields_of_filters_in_binary_messages_are_rejected() {
    let server = Server::start(&[]);
    // Field 7 of the request is the stack trace selector, and its field 3 is the frame filter.
    let request = |filter: &[u8]| [field(1, CPU.as_bytes()), field(2, b"{}"), field(7, &field(3, filter))].concat();
    let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
    let ask = |kind: &str, body: &[u8]| {
        let answer = server.client().exchange(path, kind, &[], body).unwrap();
        let status = answer.headers().get("grpc-status").map(|code| code.to_str().unwrap().to_owned());
        (answer.status().as_u16(), status, String::from_utf8_lossy(answer.body()).into_owned())
    };
    let known = [request(&field(1, b"main")), field(15, b"of the request")].concat();
    assert_ne!(ask("application/proto", &known).2.find("time range"), None, "only the time range must be missing");
    let unknown = request(&field(15, b"main"));
    let (status, _, text) = ask("application/proto", &unknown);
    assert!(status == 400 && text.contains("unknown field 15"), "{status} {text}");
    let prefixed = [&[0][..], &(unknown.len() as u32).to_be_bytes(), &unknown[..]].concat();
    let (_, status, text) = ask("application/grpc-web+proto", &prefixed);
    assert!(status.as_deref() == Some("3") || text.contains("grpc-status:3"), "{status:?} {text}");
}
