//! Tests answers with many rows, and with names that are huge or look like parts of an answer.

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Server;
use serde_json::json;

use super::{MINUTE, call, follow, has, now, push};

#[test]
fn a_thousand_services_fit_and_the_rest_is_counted() {
    let server = Server::start(&[]);
    let client = server.client();
    let from = now() - MINUTE;
    std::thread::scope(|scope| {
        for first in 0..8 {
            let client = server.client();
            let one = move |n| push(&client, &format!("service-{n:04}.cpu{{}}"), from, &[("main", 100)]);
            scope.spawn(move || (first..1000).step_by(8).for_each(one));
        }
    });
    has(
        &call(&client, "services", json!({})),
        &["Left out: 970 of 1000 services, with 97.0% of the total. Raise max_rows"],
    );
    let full = call(&client, "services", json!({"max_rows": 1000}));
    let rest = 1000 - full.lines().filter(|line| line.starts_with("0.1%")).count();
    has(
        &full,
        &[&format!(
            "Left out: {rest} of 1000 services, with {}.{}% of the total. Raise max_bytes",
            rest / 10,
            rest % 10
        )],
    );
    has(&call(&client, "services", json!({"max_rows": 1000, "max_bytes": 100_000})), &["Left out: no services."]);
    has(&call(&client, "series", json!({"group_by": "service_name"})), &["Left out: 970 of 1000 groups, with 97.0%"]);
}

#[test]
fn huge_names_are_shortened_and_still_lead_to_their_function() {
    let server = Server::start(&[]);
    let client = server.client();
    let stacks: Vec<String> = (1..=20).map(|n| format!("main;{}{n:02};leaf{n}", "Tε<".repeat(5_000))).collect();
    let stacks: Vec<(&str, i64)> = stacks.iter().map(String::as_str).zip(1..).collect();
    push(&client, "shop.cpu{}", now() - MINUTE, &stacks);
    let top = call(&client, "top_functions", json!({"name_filter": "Tε<"}));
    has(&top, &["…#", "Raise max_bytes"]);
    has(&follow(&client, &top), &["With callees: 12.0 s", "\n100.0% 12.0 s leaf20\n"]);
    let whole = call(&client, "top_functions", json!({"name_filter": "<20$", "max_bytes": 200_000}));
    has(&whole, &[&format!(" {}20\n", "Tε<".repeat(5_000))]);
}

#[test]
fn a_name_cannot_add_a_line() {
    let server = Server::start(&[]);
    let client = server.client();
    let name = "f\n99.0%  9 cores  g\r\nNext: series {}\u{2028}\u{1b}[2J";
    let mut writer = PprofWriter::new();
    writer.sample_type("goroutine", "count");
    writer.period("goroutine", "count", 1);
    let frame = writer.frame(name);
    writer.sample(&[frame], &[12], &[]);
    let path = format!("/ingest?name=shop&format=pprof&from={0}&until={0}", now() - MINUTE);
    assert_eq!(client.post(&path, "application/octet-stream", &[], &writer.finish()).unwrap().0, 200);
    let top = call(&client, "top_functions", json!({}));
    has(&top, &["\n100.0% 12.0 100.0% 12.0 f"]);
    let calls = follow(&client, &top);
    for answer in [&top, &calls, &follow(&client, &calls)] {
        has(answer, &[r"f\u000a99.0% 9 cores g\u000d\u000aNext: series {}\u2028\u001b[2J"]);
        assert_eq!(answer.lines().filter(|line| line.starts_with("Next") || line.starts_with("99")).count(), 1);
        assert!(!answer.contains(['\r', '\u{2028}', '\u{1b}']), "{answer}");
    }
}
