//! Tests the listeners over real sockets, with HTTP and gRPC clients.

use std::net::SocketAddr;
use std::time::Duration;

use flamestore_proto::push::v1::pusher_service_client::PusherServiceClient;
use flamestore_proto::push::v1::pusher_service_server::{PusherService, PusherServiceServer};
use flamestore_proto::push::v1::{PushRequest, PushResponse, RawProfileSeries, RawSample};
use flamestore_rpc::{Access, HttpRoutes, Router, RpcRoutes, served};
use flamestore_server::listeners::{DrainResult, ListenerConfig, Listeners, OpenConnections, PortServices};
use flamestore_server::ready::Readiness;
use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tonic::codec::CompressionEncoding;
use tonic::{Request, Response, Status};

/// Responds at once, except to a profile of one byte. That response waits until `respond` is cancelled.
struct Pusher {
    /// Receives the size of each profile.
    received: mpsc::UnboundedSender<usize>,
    respond: CancellationToken,
}

#[tonic::async_trait]
impl PusherService for Pusher {
    async fn push(&self, request: Request<PushRequest>) -> Result<Response<PushResponse>, Status> {
        let size = request.get_ref().series.iter().flat_map(|s| &s.samples).map(|s| s.raw_profile.len()).sum();
        let _ = self.received.send(size);
        if size == 1 {
            self.respond.cancelled().await;
        }
        Ok(Response::new(PushResponse {}))
    }
}

struct Server {
    http: SocketAddr,
    grpc: SocketAddr,
    received: mpsc::UnboundedReceiver<usize>,
    respond: CancellationToken,
    stop: CancellationToken,
    open: OpenConnections,
    done: JoinHandle<DrainResult>,
}

async fn start(change: impl FnOnce(&mut ListenerConfig)) -> Server {
    let any = SocketAddr::from(([127, 0, 0, 1], 0));
    let mut config = ListenerConfig { http: any, grpc: Some(any), ..ListenerConfig::default() };
    change(&mut config);
    let (sender, received) = mpsc::unbounded_channel();
    let stop = CancellationToken::new();
    let respond = CancellationToken::new();
    let pusher = Pusher { received: sender, respond: respond.clone() };
    let readiness = Readiness::default();
    let plain = HttpRoutes::new().get("/ready", Access::Public, async move || readiness.page()).get(
        "/large",
        Access::Any,
        async || vec![7; LARGE],
    );
    let plain = plain.get("/close", Access::Any, async || [("connection", "close")]);
    let rpc = RpcRoutes::of(served!(PusherServiceServer::new(pusher)), Access::Write);
    let router = Router::new(rpc).plain(plain).build().unwrap();
    let listeners = Listeners::bind(config).await.unwrap();
    let http = listeners.http_addr();
    let grpc = listeners.grpc_addr().unwrap();
    let open = listeners.open();
    let services =
        PortServices { http: router.clone(), grpc: router.for_grpc_port(), extra: router.clone(), admin: router };
    let done = tokio::spawn(listeners.run(services, stop.clone()));
    Server { http, grpc, received, respond, stop, open, done }
}

/// Size of a response that does not fit into the buffers of a socket.
const LARGE: usize = 64 << 20;

fn push(size: usize) -> PushRequest {
    let samples = vec![RawSample { raw_profile: vec![7; size].into(), id: String::new() }];
    PushRequest { series: vec![RawProfileSeries { samples, ..Default::default() }] }
}

fn post(body: &[u8]) -> Vec<u8> {
    let head = format!(
        "POST /push.v1.PusherService/Push HTTP/1.1\r\nHost: x\r\nContent-Type: application/proto\r\nContent-Length: {}\r\n\r\n",
        body.len()
    );
    [head.as_bytes(), body].concat()
}

/// Reads the header of one response. The response must not have a body.
async fn read_response(stream: &mut TcpStream) -> String {
    let mut text = Vec::new();
    while !text.ends_with(b"\r\n\r\n") {
        let mut byte = [0];
        if stream.read(&mut byte).await.unwrap() == 0 {
            break;
        }
        text.push(byte[0]);
    }
    String::from_utf8(text).unwrap()
}

#[tokio::test]
async fn the_public_port_serves_http_1_and_grpc() {
    let mut server = start(|_| ()).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    for size in [30_000, 0, 2] {
        stream.write_all(&post(&push(size).encode_to_vec())).await.unwrap();
        let response = read_response(&mut stream).await;
        assert!(response.starts_with("HTTP/1.1 200 OK\r\n") && response.contains("content-length: 0"), "{response}");
        assert_eq!(server.received.recv().await, Some(size));
    }
    for address in [server.http, server.grpc] {
        let channel = tonic::transport::Endpoint::new(format!("http://{address}")).unwrap().connect().await.unwrap();
        let mut plain = PusherServiceClient::new(channel.clone());
        let mut gzip = PusherServiceClient::new(channel)
            .send_compressed(CompressionEncoding::Gzip)
            .accept_compressed(CompressionEncoding::Gzip);
        for client in [&mut plain, &mut gzip] {
            client.push(push(5 << 20)).await.unwrap();
            assert_eq!(server.received.recv().await, Some(5 << 20));
        }
    }
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    stream.write_all(b"GET /ready HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).await.unwrap();
    assert!(text.starts_with("HTTP/1.1 200 OK") && text.ends_with("ready\n"), "{text}");
    server.stop.cancel();
    assert_eq!(server.done.await.unwrap(), DrainResult { aborted: 0 });
}

#[tokio::test]
async fn a_client_that_sends_a_whole_large_body_first_gets_its_refusal() {
    let server = start(|_| ()).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    stream.write_all(&post(&vec![0; 300 << 20])).await.unwrap();
    let response = read_response(&mut stream).await;
    assert!(response.contains("x-flamestore-error: too-large") && response.contains("connection: close"), "{response}");
}

#[tokio::test]
async fn a_stop_finishes_active_requests_and_refuses_new_connections() {
    let mut server = start(|_| ()).await;
    let mut active = TcpStream::connect(server.http).await.unwrap();
    active.write_all(&post(&push(1).encode_to_vec())).await.unwrap();
    server.received.recv().await;
    server.stop.cancel();
    // The port is closed while the request is still active.
    while TcpStream::connect(server.http).await.is_ok() {
        tokio::task::yield_now().await;
    }
    assert!(!server.done.is_finished());
    server.respond.cancel();
    assert!(read_response(&mut active).await.starts_with("HTTP/1.1 200 OK"));
    assert_eq!(server.done.await.unwrap(), DrainResult { aborted: 0 });
}

#[tokio::test]
async fn requests_that_do_not_finish_in_time_are_aborted() {
    let mut server = start(|c| c.drain = Duration::from_millis(20)).await;
    let mut active = TcpStream::connect(server.http).await.unwrap();
    active.write_all(&post(&push(1).encode_to_vec())).await.unwrap();
    server.received.recv().await;
    server.stop.cancel();
    assert_eq!(server.done.await.unwrap(), DrainResult { aborted: 1 });
    assert_eq!(read_response(&mut active).await, "");
}

#[tokio::test]
async fn incomplete_headers_time_out_and_idle_connections_stay_open() {
    let mut server = start(|c| c.header_read = Duration::from_secs(1)).await;
    let mut idle = TcpStream::connect(server.http).await.unwrap();
    idle.write_all(&post(b"")).await.unwrap();
    read_response(&mut idle).await;
    let mut slow = Vec::new();
    for start in [&b""[..], b"PRI * HT", b"POST /x HTT"] {
        let mut stream = TcpStream::connect(server.http).await.unwrap();
        stream.write_all(start).await.unwrap();
        slow.push(stream);
    }
    for mut stream in slow {
        let mut rest = Vec::new();
        let _ = stream.read_to_end(&mut rest).await;
        assert!(rest.is_empty() || rest.starts_with(b"HTTP/1.1 408"), "{:?}", String::from_utf8_lossy(&rest));
    }
    // The first connection was idle during that time.
    idle.write_all(&post(b"")).await.unwrap();
    assert!(read_response(&mut idle).await.starts_with("HTTP/1.1 200"));
    // An incomplete header times out on a reused connection, too.
    idle.write_all(b"POST /x HTT").await.unwrap();
    let _ = read_response(&mut idle).await;
    server.received.close();
    server.stop.cancel();
    server.done.await.unwrap();
}

#[tokio::test]
async fn the_write_timeout_closes_stalled_connections_but_not_slow_ones() {
    let server = start(|c| c.write_timeout = Duration::from_secs(2)).await;
    let request = async || {
        let mut stream = TcpStream::connect(server.http).await.unwrap();
        stream.write_all(b"GET /large HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n").await.unwrap();
        stream
    };
    let mut slow = request().await;
    let mut read = 0;
    let mut part = vec![0; LARGE / 20];
    for _ in 0..10 {
        // Each pause is shorter than the write timeout, but together they are longer.
        tokio::time::sleep(Duration::from_millis(300)).await;
        read += slow.read_exact(&mut part).await.unwrap();
    }
    read += slow.read_to_end(&mut Vec::new()).await.unwrap();
    assert!(read > LARGE, "{read}");
    let mut stalled = request().await;
    stalled.read_exact(&mut [0]).await.unwrap();
    while server.open.http() > 0 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let mut rest = Vec::new();
    let _ = stalled.read_to_end(&mut rest).await;
    assert!(rest.len() < LARGE, "{}", rest.len());
}

#[tokio::test]
async fn idle_http_2_connections_are_closed_and_active_ones_are_not() {
    let mut server = start(|c| (c.keep_alive, c.header_read) = (Duration::from_secs(1), Duration::from_secs(60))).await;
    let endpoint = tonic::transport::Endpoint::new(format!("http://{}", server.grpc)).unwrap();
    let mut client = PusherServiceClient::new(endpoint.connect().await.unwrap());
    let active = tokio::spawn(async move { client.push(push(1)).await });
    server.received.recv().await;
    // This client does not respond to pings either, but the ping timeout is one minute.
    let mut idle = TcpStream::connect(server.grpc).await.unwrap();
    let settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    idle.write_all(&[b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", &settings[..]].concat()).await.unwrap();
    let closed = tokio::time::timeout(Duration::from_secs(30), idle.read_to_end(&mut Vec::new())).await;
    assert!(closed.is_ok(), "the idle connection is still open");
    server.respond.cancel();
    active.await.unwrap().unwrap();
}

#[tokio::test]
async fn a_stalled_request_body_times_out() {
    let server = start(|c| c.body_idle = Duration::from_millis(50)).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    let request = post(&push(1000).encode_to_vec());
    stream.write_all(&request[..request.len() - 10]).await.unwrap();
    let mut text = String::new();
    stream.read_to_string(&mut text).await.unwrap();
    assert!(text.starts_with("HTTP/1.1 504") && text.contains("deadline_exceeded"), "{text}");
}

/// Creates a request that is refused because of its content type, before its body is read.
fn refused(size: usize) -> Vec<u8> {
    let head = format!(
        "POST /push.v1.PusherService/Push HTTP/1.1\r\nHost: x\r\nContent-Type: text/plain\r\nContent-Length: {size}\r\n\r\n"
    );
    [head.as_bytes(), &vec![7; size]].concat()
}

#[tokio::test]
async fn connections_stay_open_after_small_unread_bodies() {
    let mut server = start(|_| ()).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    for size in [1, 100_000, 1 << 20] {
        stream.write_all(&refused(size)).await.unwrap();
        let response = read_response(&mut stream).await;
        assert!(response.starts_with("HTTP/1.1 415") && !response.contains("connection: close"), "{response}");
    }
    // The last chunks of this body are sent after the response.
    let head = "POST /push.v1.PusherService/Push HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
    stream.write_all(head.as_bytes()).await.unwrap();
    stream.write_all(b"3\r\nabc\r\n").await.unwrap();
    assert!(read_response(&mut stream).await.starts_with("HTTP/1.1 415"));
    stream.write_all(b"2\r\nde\r\n0\r\n\r\n").await.unwrap();
    stream.write_all(&post(&push(2).encode_to_vec())).await.unwrap();
    assert!(read_response(&mut stream).await.starts_with("HTTP/1.1 200"));
    assert_eq!(server.received.recv().await, Some(2));
}

#[tokio::test]
async fn connections_are_closed_after_large_unread_bodies() {
    let server = start(|_| ()).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    let request = refused(64 << 20);
    // The rest is not sent, because clients stop sending when they receive the response.
    stream.write_all(&request[..10_000]).await.unwrap();
    let response = read_response(&mut stream).await;
    assert!(response.starts_with("HTTP/1.1 415") && response.contains("connection: close"), "{response}");
    assert_eq!(stream.read(&mut [0]).await.unwrap_or(0), 0);

    // A body without a length is read up to the limit.
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    let head = "POST /push.v1.PusherService/Push HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n";
    stream.write_all(head.as_bytes()).await.unwrap();
    assert!(read_response(&mut stream).await.starts_with("HTTP/1.1 415"));
    let chunk = [b"10000\r\n".to_vec(), vec![7; 0x10000], b"\r\n".to_vec()].concat();
    let mut sent = 0;
    while stream.write_all(&chunk).await.is_ok() {
        sent += 1;
        assert!(sent < 10_000, "the server reads a body without limit");
    }
}

#[tokio::test]
async fn refused_requests_get_no_100_continue() {
    let server = start(|_| ()).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    let request = String::from_utf8(refused(1000)).unwrap().replace("Host: x", "Host: x\r\nExpect: 100-continue");
    let head = request.split_inclusive("\r\n\r\n").next().unwrap();
    stream.write_all(head.as_bytes()).await.unwrap();
    assert!(read_response(&mut stream).await.starts_with("HTTP/1.1 415"));
}

async fn exchange(address: SocketAddr, request: &[u8]) -> (String, TcpStream) {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream.write_all(request).await.unwrap();
    (read_response(&mut stream).await, stream)
}

#[tokio::test]
async fn senders_above_the_limit_are_served_and_told_to_close() {
    let server = start(|config| config.max_connections = 20).await;
    let mut kept = Vec::new();
    for sender in 0..40 {
        let (response, mut stream) = exchange(server.http, &post(&push(2).encode_to_vec())).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
        assert_eq!(response.contains("connection: close"), sender >= 18, "{sender}");
        if sender >= 18 {
            assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
        }
        kept.push(stream);
    }
}

#[tokio::test]
async fn silent_connections_make_room() {
    let server = start(|config| {
        config.max_connections = 20;
        config.header_read = Duration::from_secs(3600);
    })
    .await;
    let mut silent = Vec::new();
    for _ in 0..30 {
        silent.push(TcpStream::connect(server.http).await.unwrap());
    }
    assert!(exchange(server.http, &post(&push(2).encode_to_vec())).await.0.starts_with("HTTP/1.1 200"));
}

#[tokio::test]
async fn stalled_http_2_connections_make_room() {
    let server = start(|config| {
        config.max_connections = 20;
        config.keep_alive = Duration::from_secs(3600);
    })
    .await;
    let mut stalled = Vec::new();
    for _ in 0..30 {
        let mut stream = TcpStream::connect(server.http).await.unwrap();
        stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await.unwrap();
        stalled.push(stream);
    }
    let ready = exchange(server.http, b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n");
    let (ready, _) = tokio::time::timeout(Duration::from_secs(60), ready).await.expect("a free slot");
    assert!(ready.starts_with("HTTP/1.1 200"), "{ready}");
}

#[tokio::test]
async fn busy_connections_leave_room_for_probes_and_for_a_refusal() {
    // Half of the files are reserved, and a fifth of the rest is for the gRPC port.
    let mut server = start(|config| config.max_open_files = Some(60)).await;
    let mut busy = Vec::new();
    for _ in 0..22 {
        let mut stream = TcpStream::connect(server.http).await.unwrap();
        stream.write_all(&post(&push(1).encode_to_vec())).await.unwrap();
        server.received.recv().await.unwrap();
        busy.push(stream);
    }
    let (refusal, _) = exchange(server.http, &post(&push(2).encode_to_vec())).await;
    assert!(refusal.starts_with("HTTP/1.1 503") && refusal.contains("x-flamestore-error: overloaded"), "{refusal}");
    let (ready, _) = exchange(server.http, b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert!(ready.starts_with("HTTP/1.1 200"), "{ready}");
    let report = server.open.take_reports()[0];
    assert_eq!((report.port, report.max_connections, report.refused_requests), ("http", 24, 1));
    server.respond.cancel();
    for stream in &mut busy {
        assert!(read_response(stream).await.starts_with("HTTP/1.1 200"));
    }
}

#[tokio::test]
async fn slow_requests_beside_idle_senders_leave_room_for_probes() {
    let mut server = start(|config| config.max_connections = 20).await;
    let mut open = Vec::new();
    for _ in 0..18 {
        open.push(exchange(server.http, b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n").await.1);
    }
    for _ in 0..4 {
        let mut stream = TcpStream::connect(server.http).await.unwrap();
        stream.write_all(&post(&push(1).encode_to_vec())).await.unwrap();
        server.received.recv().await.unwrap();
        open.push(stream);
    }
    let (ready, _) = exchange(server.http, b"GET /ready HTTP/1.1\r\nHost: x\r\n\r\n").await;
    assert!(ready.starts_with("HTTP/1.1 200"), "{ready}");
    server.respond.cancel();
}

#[tokio::test]
async fn old_http_1_connections_end_with_a_response() {
    let server = start(|config| config.max_age = Some(Duration::from_millis(1))).await;
    for (address, is_public) in [(server.http, true), (server.grpc, false)] {
        let mut stream = TcpStream::connect(address).await.unwrap();
        let request = post(b"");
        stream.write_all(&request[..10]).await.unwrap();
        tokio::time::sleep(Duration::from_millis(500)).await;
        stream.write_all(&request[10..]).await.unwrap();
        let response = read_response(&mut stream).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
        assert_eq!(response.contains("connection: close"), is_public, "{response}");
    }
}

#[tokio::test]
async fn old_http_2_connections_are_replaced_and_their_calls_finish() {
    let mut server = start(|config| config.max_age = Some(Duration::from_millis(200))).await;
    let endpoint = tonic::transport::Endpoint::new(format!("http://{}", server.http)).unwrap();
    let mut client = PusherServiceClient::new(endpoint.connect().await.unwrap());
    let mut waiting_client = client.clone();
    let waiting = tokio::spawn(async move { waiting_client.push(push(1)).await });
    server.received.recv().await;
    // The waiting call keeps the first connection open, so a second one shows that the client has moved.
    let moving = async {
        while server.open.http() < 2 {
            tokio::time::sleep(Duration::from_millis(500)).await;
            // tonic notices the end of a connection only with its next call, which it gives up unsent.
            let failure = client.push(push(2)).await.err();
            assert!(failure.as_ref().is_none_or(|status| status.code() == tonic::Code::Cancelled), "{failure:?}");
        }
    };
    tokio::time::timeout(Duration::from_secs(60), moving).await.expect("a second connection");
    server.respond.cancel();
    waiting.await.unwrap().unwrap();
}

#[tokio::test]
async fn a_response_that_ends_its_connection_does_so_over_http_2() {
    const GOAWAY: u8 = 7;
    let server = start(|config| config.keep_alive = Duration::from_secs(3600)).await;
    let mut stream = TcpStream::connect(server.http).await.unwrap();
    // The preface, empty settings, and the headers of `GET http://x/close` on stream 1.
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").await.unwrap();
    stream.write_all(b"\0\0\x0d\x01\x05\0\0\0\x01\x82\x86\x01\x01x\x04\x06/close").await.unwrap();
    let goaway = async {
        let mut head = [0; 9];
        while head[3] != GOAWAY {
            stream.read_exact(&mut head).await.unwrap();
            stream.read_exact(&mut vec![0; usize::from(u16::from_be_bytes([head[1], head[2]]))]).await.unwrap();
        }
    };
    tokio::time::timeout(Duration::from_secs(60), goaway).await.expect("a GOAWAY");
}
