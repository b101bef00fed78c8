//! Annotations and responses that a pod's author may write, beside a pod that is right.

use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::{self, Sender};

use flamestore_tests::{Server, until};

use super::api_server::ApiServer;
use super::pods::{PodRecord, RunningPod, ip};
use super::{allocated, is_near, status, targets};

/// Answers by the path of the request, and reports the lines of the request.
fn misbehave(mut stream: TcpStream, elsewhere: &str, lines: &Sender<String>) {
    let request: Vec<String> =
        BufReader::new(&stream).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    request.iter().for_each(|line| drop(lines.send(line.to_lowercase())));
    let _ = match request.first().and_then(|line| line.split(' ').nth(1)) {
        Some("/redirect") => {
            write!(stream, "HTTP/1.1 302 Found\r\nLocation: http://{elsewhere}/\r\nContent-Length: 0\r\n\r\n")
        }
        Some("/endless") => write!(stream, "HTTP/1.1 200 OK\r\n\r\n")
            .and_then(|()| (0..100).try_for_each(|_| stream.write_all(&vec![0; 1 << 20]))),
        Some("/garbage") => write!(stream, "HTTP/1.1 200 OK\r\n\r\nno profile"),
        // Waits until the client leaves.
        _ => std::io::copy(&mut stream, &mut std::io::sink()).map(drop),
    };
}

#[test]
#[ignore = "long: takes over ten seconds; needs kube-apiserver, etcd, Helm and Go"]
fn wrong_pods_are_named_and_harm_no_other() {
    let Some(api) = ApiServer::start(&["discovery.namespaces={shop}"]) else { return };
    // It is the proxy of the environment, and the target of a redirect.
    let elsewhere = TcpListener::bind("127.0.0.1:0").unwrap();
    elsewhere.set_nonblocking(true).unwrap();
    let elsewhere_address: Arc<str> = elsewhere.local_addr().unwrap().to_string().into();
    let (sender, request_lines) = mpsc::channel();
    let mut flags = api.discovery_flags();
    flags.extend(["-discovery.interval=1s", "-discovery.namespaces=shop,other"].map(String::from));
    for (number, path) in (1..).zip(["/redirect", "/endless", "/garbage", "/hang", "@elsewhere/"]) {
        let listener = TcpListener::bind(format!("{}:0", ip(number))).unwrap();
        let address = listener.local_addr().unwrap();
        flags.push(format!("-outbound.headers=http://{address} X-Secret=hush"));
        let annotations =
            [("memory.scrape", "true"), ("memory.port", &address.port().to_string()), ("memory.path", path)];
        PodRecord::create(&api, "shop", number, "1", &annotations).run(&api);
        let elsewhere = elsewhere_address.clone();
        let sender = sender.clone();
        std::thread::spawn(move || {
            listener.incoming().flatten().take(500).for_each(|it| misbehave(it, &elsewhere, &sender))
        });
    }
    let environment = api.environment();
    let proxy = format!("http://{elsewhere_address}");
    let mut environment = Vec::from_iter(environment.iter().map(|(name, value)| (*name, value.as_str())));
    environment.extend([("HTTP_PROXY", &*proxy), ("HTTPS_PROXY", &proxy), ("NO_PROXY", ""), ("no_proxy", "")]);
    let server = Server::start_with(&Vec::from_iter(flags.iter().map(String::as_str)), &environment);
    let client = server.client();

    let mut right = RunningPod::start(&api, 6, "1", false);
    until("the reasons", || {
        let reason =
            |row: &serde_json::Value| format!("{} {}", row["pod"], row["problems"][0]["reason"]).replace('"', "");
        let mut reasons: Vec<String> = targets(&client).iter().map(reason).collect();
        reasons.sort();
        let expected = ["1 profiler", "2 limit", "3 profiler", "4 not_found", "5 annotation", "6 null"];
        if reasons == expected.map(|it| format!("shop/cart-{it}")) { Ok(()) } else { Err(format!("{reasons:?}")) }
    });
    right.program.tell("100");
    until("the allocations", || is_near(allocated(&client, "{}", "main.atOnce"), 100));

    let problems = status(&client)["problems"].to_string();
    assert!(problems.contains("403") && problems.contains("other"), "only shop has the role: {problems}");
    let metrics = client.get("/metrics").unwrap();
    assert!(
        metrics.contains("\nflamestore_discovery_targets 6\n") && metrics.contains("\nflamestore_discovery_up 0\n")
    );
    assert!(metrics.contains(r#"flamestore_scrape_problem{service="shop/cart",target="pods",reason="profiler"} 2"#));
    assert!(elsewhere.accept().is_err(), "a request has left the pod");
    let headers: Vec<String> = request_lines.try_iter().collect();
    assert!(
        !headers.is_empty() && !headers.iter().any(|line| line.contains("hush") || line.starts_with("authorization"))
    );
}
