//! Tests uploaded files of the ad hoc API.

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::client::Client;
use flamestore_tests::{Server, base64};
use serde_json::{Value, json};

const SERVICE: &str = "adhocprofiles.v1.AdHocProfileService";

/// Uploads a file. Returns the status and the response.
fn upload(client: &Client, name: &str, file: &[u8]) -> (u16, Value) {
    let body = json!({ "name": name, "profile": base64(file) }).to_string();
    let path = format!("/{SERVICE}/Upload");
    let (status, text) = client.post(&path, "application/json", &[], body.as_bytes()).expect("an answer");
    (status, serde_json::from_str(&text).expect("JSON"))
}

/// Returns the flame graph of a response.
fn shown(answer: &Value) -> Value {
    serde_json::from_str(answer["flamebearerProfile"].as_str().expect("a flame graph")).expect("JSON")
}

const SCRIPT: &str = "\
server 12/34 [001] 100.25: 250000 cycles:u:
\t  401136 work+0x10 (/usr/bin/server)
\t  401000 main (/usr/bin/server)

server 12/34 [001] 100.50: 250000 cycles:u:
\t  401000 main+0x8 (/usr/bin/server)

";

#[test]
fn files_of_every_format_are_shown_listed_and_compared() {
    let mut server = Server::start(&[]);
    let client = server.client();
    let (status, folded) = upload(&client, "x.folded", b"server;main;work 1\nserver;main 1\n");
    assert_eq!((status, &folded["profileTypes"]), (200, &json!(["x.folded"])));
    let (status, script) = upload(&client, "perf.txt", SCRIPT.as_bytes());
    assert_eq!((status, &script["profileTypes"]), (200, &json!(["cycles:u"])), "{script}");
    assert_eq!(shown(&script)["flamebearer"], shown(&folded)["flamebearer"]);

    // A returned flame graph can be uploaded again.
    let kept = script["flamebearerProfile"].as_str().expect("a flame graph");
    let (status, again) = upload(&client, "kept.json", kept.as_bytes());
    assert_eq!((status, &again["profileTypes"]), (200, &json!(["cycles:u"])), "{again}");
    assert_eq!(shown(&again), shown(&script));

    let mut writer = PprofWriter::new();
    writer.sample_type("samples", "count");
    writer.sample_type("cpu", "nanoseconds");
    let main = writer.frame("main");
    writer.sample(&[main], &[2, 20], &[]);
    let (status, pprof) = upload(&client, "cpu.pb", &writer.finish());
    assert_eq!((status, &pprof["profileTypes"]), (200, &json!(["samples", "cpu"])), "{pprof}");

    server.stop();
    server.start_again();
    let client = server.client();
    let listed = client.call(&format!("{SERVICE}/List"), &json!({}));
    let names: Vec<_> = listed["profiles"].as_array().expect("a list").iter().map(|p| p["name"].clone()).collect();
    assert_eq!(names.len(), 4, "{listed}");
    for name in ["x.folded", "perf.txt", "kept.json", "cpu.pb"] {
        assert!(names.contains(&json!(name)), "{name} in {listed}");
    }
    let get = client.call(&format!("{SERVICE}/Get"), &json!({ "id": pprof["id"], "profileType": "cpu" }));
    assert_eq!(shown(&get)["flamebearer"]["numTicks"], 20, "{get}");
    let both = json!({ "leftId": script["id"], "rightId": again["id"] });
    let diff = client.call(&format!("{SERVICE}/Diff"), &both);
    assert_eq!(diff["profileTypes"], json!(["cycles:u"]));
    assert_eq!((&shown(&diff)["leftTicks"], &shown(&diff)["rightTicks"]), (&json!(2), &json!(2)));
}

#[test]
fn files_in_different_units_are_not_compared() {
    let server = Server::start(&[]);
    let client = server.client();
    let [left, right] = ["nanoseconds", "milliseconds"].map(|unit| {
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", unit);
        let main = writer.frame("main");
        writer.sample(&[main], &[2000], &[]);
        upload(&client, "cpu.pb", &writer.finish()).1["id"].take()
    });
    let both = json!({ "leftId": left, "rightId": right }).to_string();
    let (status, text) = client.post(&format!("/{SERVICE}/Diff"), "application/json", &[], both.as_bytes()).unwrap();
    assert!(status == 400 && text.contains("nanoseconds and milliseconds"), "{status} {text}");
}

#[test]
fn invalid_files_are_rejected_and_not_stored() {
    let server = Server::start(&[]);
    let client = server.client();
    for (name, file) in [
        ("garbage.bin", &b"\xff\xff\xff\xff"[..]),
        ("empty.txt", b""),
        ("words.txt", b"these are words\n"),
        ("cut.json", br#"{"version":1,"flamebearer":{"names":["total"],"levels":[[0,1"#),
        ("wrong.json", br#"{"version":1,"flamebearer":{"names":["total"],"levels":[[0,1,0,0],[0,2,2,9]]}}"#),
        ("diff.json", br#"{"flamebearer":{"names":[],"levels":[]},"metadata":{"format":"double"}}"#),
    ] {
        let (status, answer) = upload(&client, name, file);
        assert!((400..500).contains(&status), "{name}: {status} {answer}");
        assert!(answer["message"].as_str().is_some_and(|m| m.contains(name)), "{name}: {answer}");
    }
    let path = format!("/{SERVICE}/Upload");
    let (status, _) = client.post(&path, "application/json", &[], br#"{"name":"x","profile":"*"}"#).expect("an answer");
    assert_eq!(status, 400);
    assert_eq!(client.call(&format!("{SERVICE}/List"), &json!({})), json!({}));
}

#[test]
fn only_the_tenant_of_a_file_can_delete_it() {
    let server = Server::start(&["-auth.multitenancy-enabled"]);
    let (owner, other) = (server.client().tenant("owner"), server.client().tenant("other"));
    let (_, kept) = upload(&owner, "kept.folded", b"main;work 1\n");
    let (_, gone) = upload(&owner, "gone.folded", b"main;work 2\n");
    let path = |id: &Value| format!("/api/v1/adhoc/{}", id.as_str().expect("an id"));
    assert_eq!(other.delete(&path(&gone["id"])).expect("an answer").0, 404);
    assert_eq!(owner.delete(&path(&gone["id"])).expect("an answer").0, 204);
    assert_eq!(owner.delete(&path(&gone["id"])).expect("an answer").0, 404);
    assert_eq!(owner.delete("/api/v1/adhoc/..%2F..%2Fother").expect("an answer").0, 400);
    let listed = owner.call(&format!("{SERVICE}/List"), &json!({}));
    let ids: Vec<_> = listed["profiles"].as_array().expect("a list").iter().map(|p| &p["id"]).collect();
    assert_eq!(ids, [&kept["id"]]);
}

#[test]
fn concurrent_uploads_do_not_exceed_the_limit() {
    let server = Server::start(&["-ad-hoc-profiles.max-profiles=3"]);
    let client = server.client();
    let mut statuses: Vec<u16> = std::thread::scope(|scope| {
        let uploads: Vec<_> = (0..12).map(|_| scope.spawn(|| upload(&client, "a.folded", b"main 1\n").0)).collect();
        uploads.into_iter().map(|upload| upload.join().expect("an upload")).collect()
    });
    statuses.sort_unstable();
    assert_eq!(statuses, [&[200; 3][..], &[429; 9]].concat());
    assert_eq!(client.call(&format!("{SERVICE}/List"), &json!({}))["profiles"].as_array().map(Vec::len), Some(3));
}

#[test]
fn files_beyond_a_lowered_limit_can_be_read_and_deleted() {
    let mut server = Server::start(&[]);
    let ids = ["a.folded", "b.folded"].map(|name| upload(&server.client(), name, b"main 1\n").1["id"].clone());
    server.stop();
    server.set_flags(vec!["-ad-hoc-profiles.max-profiles=1".into()]);
    server.start_again();
    let client = server.client();
    assert_eq!(client.call(&format!("{SERVICE}/List"), &json!({}))["profiles"].as_array().map(Vec::len), Some(2));
    for id in ids {
        assert_eq!(upload(&client, "c.folded", b"main 1\n").0, 429);
        assert_eq!(client.call(&format!("{SERVICE}/Get"), &json!({ "id": id }))["id"], id);
        let path = format!("/api/v1/adhoc/{}", id.as_str().expect("an id"));
        assert_eq!(client.delete(&path).expect("an answer").0, 204);
    }
    assert_eq!(upload(&client, "c.folded", b"main 1\n").0, 200);
}
