//! Tests that a rejected request has the same error id, message and retry delay in every protocol.

use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};

use flamestore_clock::{Clock, SystemClock};
use flamestore_proto::codec::Codec;
use flamestore_proto::opentelemetry::proto::collector::profiles::v1development as collector;
use flamestore_proto::push::v1::{PushRequest, PushResponse};
use flamestore_tests::client::Client;
use flamestore_tests::gzip::gzip;
use flamestore_tests::{Server, until};
use http::uri::PathAndQuery;
use prost::Message;
use serde_json::{Value, json};
use tonic::client::Grpc;
use tonic::transport::Endpoint;
use tonic::{Code, Request, Status};

mod listed;

use super::limits::{PUSH, push_of};
use super::otlp;

const LONG: &str = "a_service_with_a_long_name";

/// An error response of one protocol.
#[derive(Debug)]
struct Refused {
    #[expect(dead_code, reason = "shows the protocol if an assertion fails")]
    by: &'static str,
    /// The HTTP status or the gRPC code.
    status: u32,
    id: String,
    retry_after: Option<String>,
    said: String,
}

/// Pushes over all protocols and endpoints. All pushes must be rejected.
fn push_everywhere(server: &Server, tenant: &str, service: &str) -> Vec<Refused> {
    let client = server.client().tenant(tenant);
    let push = push_of(&json!({"labels": {"service_name": service}}));
    let request = PushRequest::decode(&push[..]).expect("a push");
    let export = otlp::request(service, SystemClock::default().now_nanos());
    let folded = format!("/ingest?name={service}.cpu&format=folded");
    let as_json = json!({"series": [{
        "labels": [{"name": "__name__", "value": "process_cpu"}, {"name": "service_name", "value": service}],
        "samples": [{"rawProfile": base64(&request.series[0].samples[0].raw_profile)}],
    }]});
    let mut framed = vec![0];
    framed.extend((push.len() as u32).to_be_bytes());
    framed.extend(&push);
    let http = |by, path: &str, kind: &str, body: &[u8]| over_http(&client, by, path, kind, body);
    vec![
        http("connect-proto", PUSH, "application/proto", &push),
        http("connect-json", PUSH, "application/json", as_json.to_string().as_bytes()),
        http("grpc-web", PUSH, "application/grpc-web+proto", &framed),
        http("ingest", &folded, "text/plain", b"main;work 3\n"),
        http("otlp-http", otlp::HTTP_PATH, "application/x-protobuf", &export.encode_to_vec()),
        over_grpc::<_, PushResponse>("grpc", server.http(), tenant, PUSH, request.clone()),
        over_grpc::<_, PushResponse>("grpc-port", server.grpc(), tenant, PUSH, request),
        over_grpc::<_, collector::ExportProfilesServiceResponse>(
            "otlp-grpc",
            server.grpc(),
            tenant,
            otlp::EXPORT,
            export,
        ),
    ]
}

fn over_http(client: &Client, by: &'static str, path: &str, kind: &str, body: &[u8]) -> Refused {
    let answer = client.exchange(path, kind, &[], body).expect("an answer");
    let header = |name: &str| answer.headers().get(name).and_then(|v| v.to_str().ok()).map(str::to_owned);
    let text = String::from_utf8_lossy(answer.body()).into_owned();
    Refused {
        by,
        // gRPC-web responses always have status 200. The code is in a header.
        status: header("grpc-status").map_or(answer.status().as_u16().into(), |code| code.parse().expect("a code")),
        id: header("x-flamestore-error").unwrap_or_default(),
        retry_after: header("retry-after"),
        said: header("grpc-message").map_or(text, |said| said.replace("%20", " ")),
    }
}

fn over_grpc<Q, A>(by: &'static str, address: SocketAddr, tenant: &str, path: &'static str, message: Q) -> Refused
where
    Q: Message + 'static,
    A: Message + Default + 'static,
{
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    let status: Status = runtime.block_on(async {
        let endpoint = Endpoint::from_shared(format!("http://{address}")).expect("an address");
        let mut grpc = Grpc::new(endpoint.connect().await.expect("a connection"));
        grpc.ready().await.expect("a connection");
        let mut request = Request::new(message);
        request.metadata_mut().insert("x-scope-orgid", tenant.parse().expect("a tenant"));
        let answer = grpc.unary(request, PathAndQuery::from_static(path), Codec::<Q, A>::default()).await;
        answer.err().expect("a refusal")
    });
    let metadata = |name: &str| status.metadata().get(name).and_then(|v| v.to_str().ok()).map(str::to_owned);
    let id = metadata("x-flamestore-error").unwrap_or_default();
    let details = String::from_utf8_lossy(status.details()).into_owned();
    assert!(details.contains("google.rpc.ErrorInfo") && details.contains(&id), "{by}: {details:?}");
    let again = metadata("retry-after");
    assert_eq!(details.contains("google.rpc.RetryInfo"), again.is_some(), "{by}: {details:?}");
    Refused { by, status: status.code() as u32, id, retry_after: again, said: status.message().to_owned() }
}

fn base64(bytes: &[u8]) -> Value {
    const SIGNS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut text = String::new();
    for three in bytes.chunks(3) {
        let bits = three.iter().fold(0u32, |bits, byte| bits << 8 | u32::from(*byte)) << (8 * (3 - three.len()));
        let sign = |at: usize| char::from(SIGNS[(bits >> (18 - 6 * at) & 63) as usize]);
        text.extend((0..4).map(|at| if at <= three.len() { sign(at) } else { '=' }));
    }
    text.into()
}

#[test]
fn errors_have_the_same_id_in_every_protocol() {
    let overrides = json!({"overrides": {
        "short": {"max_label_value_length": 20},
        "used-up": {"ingestion_limit": {"period_type": "hour", "period_limit_mb": 5, "limit_reached": true}},
    }});
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("runtime.yaml");
    fs::write(&path, overrides.to_string()).expect("a runtime file");
    let file = format!("-runtime-config.file={}", path.display());
    let server = Server::start(&["-auth.multitenancy-enabled=true", &file]);

    for refused in push_everywhere(&server, "short", LONG) {
        assert_eq!(refused.id, "label-value-too-long", "{refused:?}");
        assert!(matches!(refused.status, 400) || refused.status == Code::InvalidArgument as u32, "{refused:?}");
        assert_eq!(refused.retry_after, None, "{refused:?}");
        for word in ["26 bytes", "limit 20", "limits.max_label_value_length", "(label-value-too-long)"] {
            assert!(refused.said.contains(word), "{word}: {refused:?}");
        }
    }
    for refused in push_everywhere(&server, "used-up", "svc") {
        assert_eq!(refused.id, "quota-reached", "{refused:?}");
        assert!(matches!(refused.status, 429) || refused.status == Code::ResourceExhausted as u32, "{refused:?}");
        assert_eq!(refused.retry_after.as_deref(), Some("1"), "{refused:?}");
        for word in ["limit of 5 MiB/hour", "limits.ingestion_limit", "(quota-reached)"] {
            assert!(refused.said.contains(word), "{word}: {refused:?}");
        }
    }
    let nobody = server.client();
    let refused = over_http(&nobody, "nobody", "/ingest?name=x", "text/plain", b"a 1\n");
    assert_eq!((refused.status, refused.id.as_str()), (401, "no-tenant"), "{refused:?}");
}

#[test]
fn overload_is_reported_as_unavailable_in_every_protocol() {
    let server = Server::start(&[
        "-auth.multitenancy-enabled=true",
        "-ingester.max-head-bytes=50000",
        "-distributor.max-inflight-bytes=50000",
        "-distributor.push.timeout=100ms",
    ]);
    // A file instead of the bucket directory makes all writes fail.
    fs::remove_dir_all(server.bucket()).expect("the bucket is removed");
    fs::write(server.bucket(), "no folder").expect("a file replaces the bucket");
    let client = server.client().tenant("busy");
    let push = |samples: u64| {
        let push = push_of(&json!({"samples": samples, "padding": 1000}));
        over_http(&client, "connect-proto", PUSH, "application/proto", &push)
    };
    // Large pushes first, and then minimal ones until the memory is exhausted for all pushes. A slow disk can
    // fail a push before that, because the timeout is short.
    let until_refused =
        |push: &dyn Fn() -> Refused| (0..2000).map(|_| push()).find(|answer| answer.id == "memory-full");
    until_refused(&|| push(400)).expect("a refusal");
    let smallest = || over_http(&client, "ingest", "/ingest?name=x&format=folded", "text/plain", b"a 1\n");
    let refused = until_refused(&smallest).expect("a refusal");
    assert_eq!((refused.status, refused.id.as_str()), (503, "memory-full"), "{refused:?}");

    for refused in push_everywhere(&server, "busy", "svc") {
        assert_eq!(refused.id, "memory-full", "{refused:?}");
        assert!(matches!(refused.status, 503) || refused.status == Code::Unavailable as u32, "{refused:?}");
        assert_eq!(refused.retry_after.as_deref(), Some("1"), "{refused:?}");
        assert!(refused.said.contains("ingester.max_head_bytes"), "{refused:?}");
    }
    assert!(listed::rows(&client).contains_key(&["busy", "svc", "memory-full"].map(str::to_owned)));
    fs::remove_file(server.bucket()).expect("the file is removed");
    fs::create_dir(server.bucket()).expect("the bucket is restored");
    until("a successful push", || (push(400).status == 200).then_some(()).ok_or_else(|| server.log()));
    let costs = client.get("/api/v1/costs?by=service&from=now-1h").expect("costs");
    assert!(costs.contains("refused-profiles"), "{costs}");
}

/// Starts an upload that stops after half of a large body.
fn stalled_upload(server: &Server) -> TcpStream {
    let mut stream = TcpStream::connect(server.http()).expect("a connection");
    let head = "POST /ingest?name=slow HTTP/1.1\r\nhost: x\r\ncontent-length: 1000000\r\n\r\n";
    stream.write_all(head.as_bytes()).expect("a head");
    stream.write_all(&vec![b'x'; 500_000]).expect("half a body");
    stream.set_nonblocking(true).expect("a non-blocking socket");
    stream
}

/// Whether the server still waits for the rest of the upload.
fn is_unanswered(upload: &TcpStream) -> bool {
    matches!(upload.peek(&mut [0]), Err(e) if e.kind() == ErrorKind::WouldBlock)
}

#[test]
fn a_stalled_upload_is_ended_when_another_needs_its_memory() {
    let server = Server::start(&["-distributor.max-inflight-bytes=100000"]);
    let client = server.client();
    let folded = "main;work 3\n".repeat(30_000);
    let mut stalled = stalled_upload(&server);
    until("the end of the stalled upload", || {
        let pushed = over_http(&client, "ingest", "/ingest?name=x", "text/plain", folded.as_bytes());
        assert_eq!(pushed.status, 200, "{pushed:?}");
        if is_unanswered(&stalled) { Err(server.log()) } else { Ok(()) }
    });
    stalled.set_nonblocking(false).expect("a blocking socket");
    let mut status = [0; 12];
    stalled.read_exact(&mut status).expect("a response");
    assert_eq!(&status, b"HTTP/1.1 503");
}

#[test]
fn what_exceeds_the_memory_names_the_memory_limit_in_every_protocol() {
    let server = Server::start(&["-memory-limit=134217728"]);
    let client = server.client();
    let request = PushRequest::decode(&push_of(&json!({}))[..]).expect("a push");
    let mut large = request.clone();
    large.series[0].samples[0].raw_profile = vec![0; 7 << 20].into();
    let mut inflating = request;
    inflating.series[0].samples[0].raw_profile = gzip(&vec![0; 5 << 20]).into();
    let (large_body, text) = (large.encode_to_vec(), "main 1\n".repeat(600_000));
    for refused in [
        over_http(&client, "connect-proto", PUSH, "application/proto", &large_body),
        over_http(&client, "connect-inflating", PUSH, "application/proto", &inflating.encode_to_vec()),
        over_http(&client, "ingest", "/ingest?name=x", "text/plain", &large_body),
        over_http(&client, "ingest-decoding", "/ingest?name=x", "text/plain", text.as_bytes()),
        over_http(&client, "otlp-http", otlp::HTTP_PATH, "application/x-protobuf", &large_body),
        over_grpc::<_, PushResponse>("grpc", server.http(), "anonymous", PUSH, large),
    ] {
        assert_eq!(refused.id, "too-large-for-memory", "{refused:?}");
        assert!(refused.said.contains("raise memory_limit") && !refused.said.contains("limits."), "{refused:?}");
    }
}
