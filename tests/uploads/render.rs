//! Tests the requests to `/pyroscope/render` of scripts that were written for Pyroscope before 1.0.

use flamestore_pprof::encode::PprofWriter;

use super::Sender;

fn pprof(kind: &str, unit: &str) -> Vec<u8> {
    let mut pprof = PprofWriter::new();
    pprof.sample_type(kind, unit);
    let frame = pprof.frame(kind);
    pprof.sample(&[frame], &[9], &[]);
    pprof.finish()
}

fn render(sender: &Sender, query: &str) -> String {
    sender.client.get(&format!("/pyroscope/render?from=now-5m&until=now&{query}")).expect(query)
}

#[test]
fn render_has_the_formats_and_names_of_older_servers() {
    let sender = Sender::start();
    let push = |name: &str, body: &[u8]| sender.push_accepted(&format!("name={name}&from=now-20s&until=now-10s"), body);
    push("shop.cpu", b"main;work 7\nmain;io 3\n");
    push("shop.mutex_count", b"main;lock 4\n");
    push("shop", &pprof("inuse_space", "bytes"));
    push("shop", &pprof("goroutine", "count"));
    // The service of a pprof is all of its name.
    push("cart.cpu", &pprof("cpu", "nanoseconds"));
    let cpu = "main;io 30000000\nmain;work 70000000\n";
    for (query, expected) in [
        ("query=shop", cpu),
        ("query=shop.cpu", cpu),
        ("name=shop.cpu%7B%7D", cpu),
        ("query=shop.itimer&max-nodes=0", cpu),
        ("query=shop.memory", "inuse_space 9\n"),
        ("query=shop.goroutine", "goroutine 9\n"),
        ("query=shop.mutex_count%7B%7D", "main;lock 4\n"),
        ("query=cart.cpu", "cpu 9\n"),
        ("query=cart.cpu%7B%7D", "cpu 9\n"),
        ("query=nosuch.cpu", ""),
    ] {
        assert_eq!(render(&sender, &format!("{query}&format=collapsed")), expected, "{query}");
    }
    assert!(render(&sender, "query=shop&format=html").contains("work: 70.00%, 70000000 nanoseconds"));
}
