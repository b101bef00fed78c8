//! Tests that uploads are stored with their durations, so that their rates are right.

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::gzip::gzip;
use serde_json::json;

use super::{CPU, Sender};

const SECOND: i64 = 1_000_000_000;

/// Returns a pprof with 20 seconds of CPU time.
fn pprof(duration_seconds: i64) -> Vec<u8> {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("cpu", "nanoseconds");
    pprof.period("cpu", "nanoseconds", 1);
    let frame = pprof.frame("work");
    pprof.sample(&[frame], &[20 * SECOND], &[]);
    pprof.duration_nanos(duration_seconds * SECOND);
    pprof.finish()
}

#[test]
fn the_duration_of_the_file_or_else_of_the_request_gives_the_rate() {
    let mut sender = Sender::start();
    let cpuprofile = json!({"nodes": [{"id": 1, "callFrame": {"functionName": "work"}}],
        "startTime": 0, "endTime": 80_000_000, "samples": [1], "timeDeltas": [60_000_000]});
    // Each file has 20 seconds of CPU time, and each request lasts 40 seconds.
    let files = [
        ("folded", b"work 2000".to_vec(), 0.5),
        ("pprof", pprof(0), 0.5),
        ("gzipped", gzip(&pprof(0)), 0.5),
        ("lasting", pprof(10), 2.0),
        ("v8", cpuprofile.to_string().into_bytes(), 0.25),
        ("austin", b"# austin: 3.6.0\n# mode: cpu\nP1;T1;work 20000000\n# duration: 20000000\n".to_vec(), 1.0),
    ];
    let from = sender.now - 200;
    for (service, file, _) in &files {
        sender.push_accepted(&format!("name={service}&from={from}&until={}", from + 40), file);
    }
    for _ in 0..2 {
        for (service, _, cores) in &files {
            let request = json!({"profileTypeID": CPU, "labelSelector": format!("{{service_name={service:?}}}"),
                "start": (from - 100) * 1000, "end": sender.now * 1000});
            let answer = sender.client.call("querier.v1.QuerierService/SelectQuantities", &request);
            let mean = answer["total"]["summary"]["mean"].as_f64().unwrap_or_default() / SECOND as f64;
            assert!((mean - cores).abs() < 1e-6, "{service}: {answer}");
        }
        sender.restart();
    }
}

#[test]
fn the_response_names_a_long_profile_that_is_stored_whole() {
    // The later parts of this file would start in the future.
    let answer = Sender::start().ingest("name=long", &pprof(3 * 3600));
    assert_eq!(answer.status, 200, "{}", answer.text);
    assert!(answer.left_out.starts_with("the length of 1 long profiles"), "{}", answer.left_out);
}
