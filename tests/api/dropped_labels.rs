//! Tests queries that use a label which the limit of series has dropped.

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::CPU;
use flamestore_tests::history::{FLAGS, Past};
use flamestore_tests::{Client, Server};
use serde_json::json;

use crate::flamectl::run;

const CUSTOMERS: i64 = 200;
const SAMPLE_NANOS: i64 = 10_000_000;

pub(super) fn push(client: &Client, time_ms: i64) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", SAMPLE_NANOS);
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(15_000_000_000);
    let frame = writer.frame("work");
    for customer in 0..CUSTOMERS {
        writer.sample(
            &[frame],
            &[SAMPLE_NANOS],
            &[EncodedLabel::Text { key: "customer", text: &format!("c{customer}") }],
        );
    }
    let (status, text) =
        client.post("/ingest?name=shop%7Bpod=a%7D&format=pprof", "text/plain", &[], &writer.finish()).unwrap();
    assert_eq!(status, 200, "{text}");
}

fn check(server: &Server, past: &Past, when: &str) {
    let client = server.client();
    for method in ["SelectMergeStacktraces", "SelectSeries", "SelectQuantities"] {
        let ask = |selector: &str, group_by: &[&str], accept: &str| {
            let mut body = json!({
                "profileTypeID": CPU, "labelSelector": selector, "start": past.time_ms(0), "end": past.time_ms(10),
            });
            if method != "SelectMergeStacktraces" {
                body["step"] = json!(60);
                body["groupBy"] = json!(group_by);
            }
            let path = format!("/querier.v1.QuerierService/{method}");
            client.exchange(&path, "application/json", &[("Accept", accept)], body.to_string().as_bytes()).unwrap()
        };
        for (selector, group_by, is_marked) in [
            (r#"{service_name="shop", customer="c7"}"#, &[][..], true),
            (r#"{customer!="c7"}"#, &[], true),
            (r#"{service_name="shop"}"#, &["customer"], method != "SelectMergeStacktraces"),
            (r#"{service_name="shop", pod="a", customer=~".*"}"#, &["pod"], false),
            (r#"{pod="b", customer="c7"}"#, &[], false),
        ] {
            let answer = ask(selector, group_by, "*/*; reads-partial-headers=true");
            let kinds = answer.headers().get("x-flamestore-missing-kinds").map(|kinds| kinds.to_str().unwrap());
            assert_eq!(answer.status(), 200);
            assert_eq!(kinds, is_marked.then_some("dropped-label"), "{method} {selector} by {group_by:?} {when}");
        }
        assert_eq!(ask(r#"{customer="c7"}"#, &[], "*/*").status(), 503, "an empty {method} has no place for a mark");
    }
    let [from, until] = [0, 10].map(|minute| past.time_ms(minute) / 1000);
    assert_eq!(client.whole_cpu("{}", from, until).unwrap().total, CUSTOMERS * SAMPLE_NANOS);
    let ran = run(server, &["query", r#"{customer="c7"}"#, "--from", &from.to_string(), "--until", &until.to_string()]);
    assert!(ran.code == Some(9) && ran.err.contains("dropped at a limit"), "{ran:?}");
}

#[test]
fn a_query_that_uses_a_dropped_label_is_partial() {
    let mut server = Server::start(&[&FLAGS[..], &["-ingester.max-global-series-per-tenant=100"]].concat());
    let past = Past::start();
    push(&server.client(), past.time_ms(5));
    check(&server, &past, "in a head");
    server.kill();
    server.start_again();
    check(&server, &past, "after a replay");
    server.stop();
    server.start_again();
    check(&server, &past, "after a flush");
}
