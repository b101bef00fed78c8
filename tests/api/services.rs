//! Tests recording rules, and the responses of disabled services.

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_pprof::profile::{Mapping, StrRef};
use flamestore_tests::Server;
use flamestore_tests::client::Client;
use serde_json::{Value, json};

/// Sends a Connect call. Returns the status and the body.
fn ask(client: &Client, method: &str, body: &Value) -> (u16, Value) {
    let body = body.to_string();
    let (status, text) =
        client.post(&format!("/{method}"), "application/json", &[], body.as_bytes()).expect("an answer");
    (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
}

#[test]
fn frames_without_symbols_show_binary_and_address() {
    let server = Server::start(&[]);
    let now = SystemClock::default().now_nanos();
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(now);
    let (file, build) = (writer.string("/usr/lib/libssl.so.3"), writer.string("abc"));
    let (filename, build_id) = (StrRef::default(), StrRef::default());
    let mapping = Mapping { memory_start: 0x1000, memory_limit: 0x9000, file_offset: 0, filename, build_id, flags: 0 };
    let mapping = writer.mapping(&mapping, file, build);
    let native = writer.location(mapping, 0x1f00, &[], false);
    let main = writer.frame("main");
    writer.sample(&[native, main], &[5], &[]);
    let pushed =
        server.client().post("/ingest?name=native&format=pprof", "application/octet-stream", &[], &writer.finish());
    assert_eq!(pushed.expect("an answer").0, 200);
    let now = now / 1_000_000_000;
    let seen = server.client().cpu("{service_name=\"native\"}", now - 60, now + 60);
    let native: Vec<_> = seen.self_values.into_iter().filter(|(_, value)| *value > 0).collect();
    assert_eq!(native.len(), 1, "{native:?}");
    assert!(native[0].0.starts_with("libssl.so.3+0x") && native[0].1 == 5, "{native:?}");
}

#[test]
fn fetching_source_code_is_not_supported() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    for method in ["GithubApp", "GithubLogin", "GithubRefresh", "GetFile", "GetCommit", "GetCommits"] {
        let method = format!("vcs.v1.VCSService/{method}");
        let (status, answer) = ask(&server.client().tenant("a"), &method, &json!({}));
        assert_eq!((status, &answer["code"]), (501, &json!("unimplemented")), "{method}");
        assert_eq!(ask(&server.client(), &method, &json!({})).0, 401, "{method}");
    }
}

/// Returns the state of the feature flag for recording rules.
fn rules_flag(client: &Client) -> bool {
    let flags = client.call("capabilities.v1.FeatureFlagsService/GetFeatureFlags", &json!({}));
    let flags = flags["featureFlags"].as_array().expect("flags").clone();
    let of_rules = flags.iter().find(|flag| flag["name"] == "pyroscopeRuler").expect("the flag");
    of_rules["enabled"] == true
}

const RULES: &str = "settings.v1.RecordingRulesService";

#[test]
fn recording_rules_must_be_enabled() {
    let server = Server::start(&[]);
    assert!(!rules_flag(&server.client()));
    for method in ["ListRecordingRules", "GetRecordingRule", "UpsertRecordingRule", "DeleteRecordingRule"] {
        assert_eq!(ask(&server.client(), &format!("{RULES}/{method}"), &json!({})).0, 404, "{method}");
    }
}

#[test]
fn recording_rules_survive_a_restart() {
    let file = tempfile::NamedTempFile::new().expect("a file");
    let provisioned = json!([{
        "id": "fromfile", "metric_name": "profiles_recorded_from_file",
        "matchers": ["{__profile_type__=\"memory:inuse_space:bytes:space:bytes\"}"],
    }]);
    let overrides =
        json!({ "overrides": { "anonymous": { "recording_rules": provisioned, "max_recording_rules": 1 } } });
    std::fs::write(file.path(), overrides.to_string()).expect("the file is written");
    let runtime = format!("-runtime-config.file={}", file.path().display());
    let mut server = Server::start(&["-tenant-settings.recording-rules.enabled=true", &runtime]);
    assert!(rules_flag(&server.client()));
    let upsert = format!("{RULES}/UpsertRecordingRule");
    let rule = json!({
        "metricName": "profiles_recorded_cpu", "groupBy": ["pod"],
        "matchers": ["{__profile_type__=\"process_cpu:cpu:nanoseconds:cpu:nanoseconds\", service_name=\"x\"}"],
        "externalLabels": [{ "name": "source", "value": "test" }],
        "stacktraceFilter": { "functionName": { "functionName": "main.work" } },
    });
    let made = server.client().call(&upsert, &rule)["rule"].clone();
    assert_eq!(made["generation"], "1", "{made}");
    assert_eq!(made["profileType"], "process_cpu:cpu:nanoseconds:cpu:nanoseconds", "{made}");

    server.stop();
    server.start_again();
    let client = server.client();
    let listed = client.call(&format!("{RULES}/ListRecordingRules"), &json!({}));
    let listed = listed["rules"].as_array().expect("rules").clone();
    assert_eq!(listed.len(), 2, "{listed:?}");
    assert_eq!((&listed[0]["id"], &listed[0]["provisioned"]), (&json!("fromfile"), &json!(true)));
    assert_eq!(listed[1], made);
    let id = json!({ "id": made["id"] });
    assert_eq!(client.call(&format!("{RULES}/GetRecordingRule"), &id)["rule"], made);

    let (status, answer) = ask(&client, &upsert, &rule);
    assert_eq!((status, &answer["code"]), (429, &json!("resource_exhausted")), "{answer}");
    let mut stale = rule.clone();
    stale["id"] = made["id"].clone();
    assert_eq!(ask(&client, &upsert, &stale).0, 409);
    let (status, answer) = ask(&client, &upsert, &json!({ "metricName": "cpu" }));
    assert_eq!(status, 400);
    assert!(
        answer["message"].as_str().is_some_and(|m| m.contains("invalid request") && m.contains("__profile_type__"))
    );
    assert_eq!(ask(&client, &format!("{RULES}/DeleteRecordingRule"), &json!({ "id": "fromfile" })).0, 400);
    assert_eq!(ask(&client, &format!("{RULES}/DeleteRecordingRule"), &id), (200, json!({})));
    assert_eq!(ask(&client, &format!("{RULES}/DeleteRecordingRule"), &id).0, 404);
    assert_eq!(ask(&client, &format!("{RULES}/GetRecordingRule"), &id).0, 404);
}
