//! Tests uploads of debug information, and downloads from debuginfod.

use std::fs;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::response::{IntoResponse, Redirect};
use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_pprof::profile::{Mapping, StrRef};
use flamestore_proto::debuginfo::v1alpha1::{FileMetadata, ShouldInitiateUploadRequest, ShouldInitiateUploadResponse};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::rpc::Rpc;
use flamestore_tests::run::run;
use flamestore_tests::{Client, Server, files, raw, until};
use http::{HeaderMap, StatusCode, Uri};
use serde_json::{Value, json};

const SERVICE: &str = "debuginfo.v1alpha1.DebuginfoService";
const IN_PROGRESS: &str =
    "A previous upload is still in-progress and not stale yet (only stale uploads can be retried).";
const ID: &str = "0123456789abcdef";
const OTHER_ID: &str = "fedcba9876543210";
/// The address of the only function of each program.
const TEXT: u64 = 0x50_0000;

fn program(build_id: &str, function: &str, flags: &[&str]) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("shop.c"), format!("void {function}(void) {{}}\n")).unwrap();
    let linker = format!("-Wl,--build-id=0x{build_id},--section-start=.text={TEXT:#x},-e,{function}");
    let mut cc = Command::new("cc");
    cc.current_dir(&dir).args(["-nostdlib", "-static", &linker, "-o", "shop", "shop.c"]).args(flags);
    run(&mut cc, Duration::from_secs(120));
    fs::read(dir.path().join("shop")).unwrap()
}

fn call(client: &Client, method: &str, body: &Value) -> (u16, Value) {
    let body = body.to_string();
    let (status, text) =
        client.post(&format!("/{SERVICE}/{method}"), "application/json", &[], body.as_bytes()).unwrap();
    (status, serde_json::from_str(&text).unwrap())
}

fn offer(client: &Client, build_id: &str) -> (u16, Value) {
    let file = json!({ "gnuBuildId": build_id, "name": "shop", "type": "TYPE_EXECUTABLE_FULL" });
    call(client, "ShouldInitiateUpload", &json!({ "file": file }))
}

/// Returns the status and the error id.
fn send(client: &Client, build_id: &str, file: &[u8]) -> (u16, String) {
    let response = client.exchange(&format!("/{SERVICE}/Upload/{build_id}"), "text/plain", &[], file).unwrap();
    let id = response.headers().get("x-flamestore-error").map_or("", |id| id.to_str().unwrap());
    (response.status().as_u16(), id.to_owned())
}

fn finish(client: &Client, build_id: &str) -> (u16, Value) {
    call(client, "UploadFinished", &json!({ "gnuBuildId": build_id }))
}

fn upload(client: &Client, build_id: &str, file: &[u8]) -> (u16, String) {
    assert_eq!(offer(client, build_id).1["shouldInitiateUpload"], true);
    send(client, build_id, file)
}

fn list(client: &Client) -> Value {
    client.call(&format!("{SERVICE}/ListDebuginfo"), &json!({}))["object"].clone()
}

/// Pushes a profile of the program [`ID`], with one address and no names.
fn push(client: &Client) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(SystemClock::default().now_nanos());
    let (file, build) = (writer.string("/bin/shop"), writer.string(ID));
    let (filename, build_id) = (StrRef::default(), StrRef::default());
    let mapping = Mapping { memory_start: 0, memory_limit: 0, file_offset: 0, filename, build_id, flags: 0 };
    let mapping = writer.mapping(&mapping, file, build);
    let location = writer.location(mapping, TEXT, &[], false);
    writer.sample(&[location], &[5], &[]);
    let pushed = client.post("/ingest?name=shop&format=pprof", "application/octet-stream", &[], &writer.finish());
    assert_eq!(pushed.unwrap().0, 200);
}

/// Returns the name of the pushed frame.
fn frame(client: &Client) -> String {
    let now = SystemClock::default().now_millis() / 1000;
    let graph = client.cpu("{service_name=\"shop\"}", now - 600, now + 60);
    graph.self_values.into_iter().filter(|(_, value)| *value > 0).map(|(name, _)| name).collect()
}

#[test]
fn the_protocol_has_the_answers_that_clients_expect() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    let (client, file) = (server.client().tenant("a"), program(ID, "checkout", &["-g"]));
    let delete = |id: &str| call(&client, "DeleteDebuginfo", &json!({ "gnuBuildId": id })).0;
    assert_eq!((send(&client, ID, &file).0, finish(&client, ID).0, delete(ID)), (412, 404, 404));
    assert_eq!(
        [offer(&client, "nope").0, send(&client, "nope", &file).0, finish(&client, "nope").0, delete("x")],
        [400; 4]
    );
    assert_eq!([offer(&server.client(), ID).0, send(&server.client(), ID, &file).0], [401; 2]);
    let (status, answer) = offer(&client, "");
    assert!(status == 200 && answer.get("shouldInitiateUpload").is_none(), "{answer}");

    assert_eq!(offer(&client, &ID.to_uppercase()).1["shouldInitiateUpload"], true);
    assert_eq!(offer(&client, ID), (200, json!({ "reason": IN_PROGRESS })));
    let (status, answer) = finish(&client, ID);
    assert_eq!((status, &answer["code"]), (400, &json!("failed_precondition")));
    assert_eq!((list(&client)[0].get("state"), &list(&client)[0]["file"]["name"]), (None, &json!("shop")));
    for bad in [&file[..file.len() / 2], b"MZ, which is not an ELF file", &program(OTHER_ID, "other", &["-g"])] {
        assert_eq!(send(&client, ID, bad), (400, "debug-file-unusable".into()));
        assert_eq!(offer(&client, ID).1["shouldInitiateUpload"], true);
    }

    // Alloy sends neither a length nor a type.
    let head = format!(
        "POST /{SERVICE}/Upload/{ID} HTTP/1.1\r\nHost: localhost\r\nX-Scope-OrgID: a\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n",
        file.len()
    );
    assert_eq!(raw::exchange(server.http(), &[head.as_bytes(), &file, b"\r\n0\r\n\r\n"].concat()).status(), 200);
    assert_eq!(finish(&client, ID), (200, json!({})));
    assert!(offer(&client, ID).1["reason"].as_str().unwrap().starts_with("Debuginfo already exists"));
    let listed = list(&client)[0].clone();
    assert_eq!(listed["file"], json!({ "gnuBuildId": ID, "name": "shop", "type": "TYPE_EXECUTABLE_FULL" }));
    assert_eq!([&listed["state"], &listed["quality"]], ["STATE_UPLOADED", "dwarf"]);
    assert_eq!(listed["sizeBytes"], file.len().to_string());
    assert!(listed["startedAt"].is_string() && listed["finishedAt"].is_string(), "{listed}");
    let metrics = server.client().get("/metrics").unwrap();
    for line in [r#"result="stored"} 1"#, r#"result="debug-file-unusable"} 3"#] {
        assert!(metrics.contains(&format!("flamestore_debuginfo_uploads_total{{tenant=\"a\",{line}")), "{line}");
    }
    assert_eq!((delete(ID), list(&client)), (200, Value::Null));
}

#[test]
fn uploads_can_be_disabled_and_every_protocol_tells_it() {
    let server = Server::start(&["-debug-info.enabled=false"]);
    for rpc in Rpc::all(&server) {
        let file = Some(FileMetadata { gnu_build_id: ID.into(), ..FileMetadata::default() });
        let answer: ShouldInitiateUploadResponse = rpc.call(
            "debuginfo.v1alpha1.DebuginfoService/ShouldInitiateUpload",
            ("debuginfo.v1alpha1.ShouldInitiateUploadRequest", "debuginfo.v1alpha1.ShouldInitiateUploadResponse"),
            ShouldInitiateUploadRequest { file, ..ShouldInitiateUploadRequest::default() },
        );
        assert_eq!(
            (answer.should_initiate_upload, &*answer.reason),
            (false, "DebugInfo upload disabled"),
            "{}",
            rpc.name()
        );
    }
    assert_eq!(send(&server.client(), ID, b"").0, 412);
}

#[test]
fn names_stay_with_their_tenant_are_replaced_and_survive_a_restart() {
    let mut server = Server::start(&["-auth.multitenancy-enabled=true", "-debug-info.max-files=1"]);
    let [a, b] = ["a", "b"].map(|tenant| server.client().tenant(tenant));
    push(&a);
    push(&b);
    assert_eq!(upload(&a, ID, &program(ID, "stripped", &[])).0, 200);
    assert_eq!(frame(&a), "stripped");
    assert!(frame(&b).starts_with("shop+0x") && list(&b).is_null(), "{}", frame(&b));
    let (status, answer) = offer(&a, OTHER_ID);
    assert!(status == 429 && answer["message"].as_str().unwrap().contains("too-many-debug-files"), "{answer}");

    let better = json!({ "file": { "gnuBuildId": ID }, "quality": "dwarf" });
    assert_eq!(call(&a, "ShouldInitiateUpload", &better).1["shouldInitiateUpload"], true);
    assert_eq!(send(&a, ID, &program(ID, "checkout", &["-g"])).0, 200);
    assert_eq!(upload(&b, ID, &program(ID, "of_b", &["-g"])).0, 200);
    assert_eq!([frame(&a), frame(&b)], ["checkout", "of_b"]);

    server.stop();
    server.start_again();
    assert_eq!(["a", "b"].map(|tenant| frame(&server.client().tenant(tenant))), ["checkout", "of_b"]);
    until("the sweep", || {
        let metrics = server.client().get("/metrics")?;
        metrics.contains("\nflamestore_debuginfo_files 2\n").then_some(()).ok_or_else(String::new)
    });
}

#[test]
fn a_file_is_not_held_in_memory_and_its_size_is_limited() {
    let server = Server::start(&["-debug-info.max-upload-size=100000000"]);
    let (client, mut file) = (server.client(), program(ID, "checkout", &["-g"]));
    file.resize(100_000_000, 0);
    let before = server.memory_bytes("VmHWM");
    assert_eq!(upload(&client, ID, &file).0, 200);
    let grown = server.memory_bytes("VmHWM").saturating_sub(before);
    assert!(grown < 50_000_000, "{grown} bytes");
    let metrics = until("the peak of the conversion", || {
        let has_peak = |line: &str| line.contains("peak_bytes{part=\"debug_conversion\"}") && !line.ends_with(" 0");
        Some(client.get("/metrics")?).filter(|metrics| metrics.lines().any(has_peak)).ok_or_else(String::new)
    });
    let of_bodies =
        metrics.lines().find_map(|line| line.strip_prefix("flamestore_memory_peak_bytes{part=\"bodies\"} "));
    assert!(of_bodies.unwrap().parse::<u64>().unwrap() < 64 << 10, "a file must not take the memory of pushes");
    assert!(files(&server.local().join("scratch")).is_empty());

    assert_eq!(offer(&client, OTHER_ID).0, 200);
    let request =
        format!("POST /{SERVICE}/Upload/{OTHER_ID} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000001\r\n\r\n");
    let refused = raw::exchange(server.http(), request.as_bytes());
    assert!(
        refused.status() == 413 && refused.headers()["x-flamestore-error"] == "debug-file-too-large",
        "{refused:?}"
    );
}

#[test]
fn the_calls_of_one_upload_may_reach_different_processes() {
    let bucket = tempfile::tempdir().unwrap();
    let (flags, mut members) = (shared_directory(bucket.path()), Vec::new());
    for (name, roles) in
        [("all", "ingester,store-gateway,querier,query-frontend"), ("d-1", "distributor"), ("d-2", "distributor")]
    {
        members.push(Member::start(name, roles, &flags, &members));
    }
    let [frontend, first, second] = [0, 1, 2].map(|n| members[n].server.client());
    assert_eq!(offer(&first, ID).1["shouldInitiateUpload"], true);
    assert_eq!(offer(&frontend, ID).1["reason"], IN_PROGRESS);
    assert_eq!(send(&second, ID, &program(ID, "checkout", &["-g"])).0, 200);
    assert_eq!((finish(&first, ID).0, finish(&frontend, ID).0), (200, 200));
    push(&first);
    assert_eq!(frame(&frontend), "checkout");
}

/// A debuginfod server on loopback with one file. It records the path and the credentials of each request.
struct FakeDebuginfod {
    address: SocketAddr,
    requests: Arc<Mutex<Vec<String>>>,
    _runtime: tokio::runtime::Runtime,
}

impl FakeDebuginfod {
    fn start(file: Vec<u8>) -> Self {
        let (runtime, requests) = (tokio::runtime::Runtime::new().unwrap(), Arc::new(Mutex::new(Vec::new())));
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let (address, seen) = (listener.local_addr().unwrap(), requests.clone());
        let answer = move |uri: Uri, headers: HeaderMap| async move {
            let login = headers.get("authorization").map_or("", |login| login.to_str().unwrap());
            seen.lock().unwrap().push(format!("{uri} {login}"));
            match uri.path().split('/').nth(1) {
                Some("has") => ([("x-debuginfod-file", "/usr/lib/debug/shop.debug")], file).into_response(),
                Some("moved") if uri.path().ends_with("/executable") => Redirect::temporary("/has/it").into_response(),
                Some("moved") => StatusCode::FORBIDDEN.into_response(),
                Some("fails") => StatusCode::BAD_GATEWAY.into_response(),
                _ => StatusCode::NOT_FOUND.into_response(),
            }
        };
        runtime.spawn(async move { axum::serve(listener, axum::Router::new().fallback(answer)).await });
        FakeDebuginfod { address, requests, _runtime: runtime }
    }
}

#[test]
fn after_a_403_the_executable_is_fetched_through_a_redirect() {
    let debuginfod = FakeDebuginfod::start(program(ID, "checkout", &[]));
    let server = Server::start(&[&format!("-symbolizer.debuginfod-url=http://{}/moved", debuginfod.address)]);
    let client = server.client();
    push(&client);
    until("the name", || Some(frame(&client)).filter(|name| name == "checkout").ok_or_else(|| server.log()));
    let expected = format!("/moved/buildid/{ID}/debuginfo /moved/buildid/{ID}/executable /has/it ");
    assert_eq!(debuginfod.requests.lock().unwrap().concat(), expected);
}

#[test]
fn only_the_configured_debuginfod_servers_are_asked() {
    let debuginfod = FakeDebuginfod::start(program(ID, "checkout", &["-g"]));
    let at = debuginfod.address;
    let flag = format!("-symbolizer.debuginfod-url=http://{at}/fails,http://{at}/lacks/,http://u:hush@{at}/has");
    let server = Server::start_with(&[&flag], &[("DEBUGINFOD_URLS", &format!("http://{at}/variable"))]);
    let client = server.client();
    push(&client);
    until("the name", || Some(frame(&client)).filter(|name| name == "checkout").ok_or_else(|| server.log()));
    let expected = [("fails", ""), ("lacks", ""), ("has", "Basic dTpodXNo")];
    let expected = expected.map(|(server, login)| format!("/{server}/buildid/{ID}/debuginfo {login}"));
    assert_eq!(*debuginfod.requests.lock().unwrap(), expected);
    assert_eq!(list(&client)[0]["file"]["name"], "shop.debug");
    assert!(!server.log().contains("hush") && !client.get("/api/v1/status/config").unwrap().contains("hush"));
}
