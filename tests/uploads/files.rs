//! Tests files of other tools with `flamectl push` and the ad hoc API.

use std::fs;

use flamestore_pprof::encode::PprofWriter;
use serde_json::json;

use super::{CPU, Sender, as_saved, values};
use crate::flamectl::run;

const CPUPROFILE: &str = r#"{"nodes":[
    {"id":1,"callFrame":{"functionName":"(root)"},"hitCount":0,"children":[2]},
    {"id":2,"callFrame":{"functionName":"work"},"hitCount":2}],
    "startTime":0,"endTime":2000,"samples":[2,2],"timeDeltas":[0,1000]}"#;
const HEAPPROFILE: &str = r#"{"head":{"callFrame":{"functionName":"(root)"},"selfSize":0,"id":1,"children":[
    {"callFrame":{"functionName":"work"},"selfSize":2048,"id":2,"children":[]}]},"samples":[]}"#;
const JEMALLOC: &str = "heap_v2/1\n  t*: 2: 2048 [3: 4096]\n@ 0x401136 0x401200\n  t*: 2: 2048 [3: 4096]\n";

/// A file of the package `v8-profiler`.
const NESTED: &str = r#"{"typeId":"CPU","uid":"1","title":"p","head":{"functionName":"(root)","id":1,"hitCount":0,"children":[
    {"functionName":"work","url":"a.js","id":2,"hitCount":2,"children":[]}]},
    "startTime":5,"endTime":5,"samples":[2,2],"timestamps":[5700000,5701000]}"#;

/// Returns a contention profile that is 25 hours old. The file does not declare whether it is a mutex or a block
/// profile.
fn locks(sender: &Sender) -> Vec<u8> {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("contentions", "count");
    pprof.sample_type("delay", "nanoseconds");
    let wait = pprof.frame("wait");
    pprof.sample(&[wait], &[3, 7000], &[]);
    pprof.time_nanos((sender.now - 90_000) * 1_000_000_000);
    pprof.finish()
}

#[test]
fn files_of_many_tools_get_the_correct_types() {
    let sender = Sender::start();
    let dir = tempfile::tempdir().unwrap();
    for (name, text, expected) in [
        ("node.cpuprofile", CPUPROFILE, values(&[(CPU, 2_000_000)])),
        ("old.cpuprofile", NESTED, values(&[(CPU, 2_000_000)])),
        ("node.heapprofile", HEAPPROFILE, values(&[("memory:inuse_space:bytes::", 2048)])),
        (
            "jeprof.heap",
            JEMALLOC,
            values(&[
                ("memory:alloc_objects:count:space:bytes", 3),
                ("memory:alloc_space:bytes:space:bytes", 4096),
                ("memory:inuse_objects:count:space:bytes", 2),
                ("memory:inuse_space:bytes:space:bytes", 2048),
            ]),
        ),
        ("threads.txt", "[tid=7 main];work_[j] 30\n[unknown];idle 12\n", values(&[(CPU, 420_000_000)])),
        ("odd.txt", "main;work 29.5\nmain;idle 12.5\nTotal: 42 samples\n", values(&[(CPU, 420_000_000)])),
    ] {
        for (how, bytes) in as_saved(text) {
            let (path, service) = (dir.path().join(name), format!("{name}-{how}"));
            fs::write(&path, bytes).unwrap();
            // The part after a dot would be interpreted as the profile type.
            let service = service.replace('.', "-");
            run(&sender.server, &["push", path.to_str().unwrap(), "--service", &service]).text();
            assert_eq!(sender.totals(&service), expected, "{service}");
        }
    }
}

#[test]
fn the_time_and_type_of_a_pprof_can_be_set() {
    let sender = Sender::start();
    let dir = tempfile::tempdir().unwrap();
    for (name, more, kind) in
        [("x.pb", &["--type", "block"][..], "block"), ("block.pb", &[], "block"), ("contention.pb", &[], "mutex")]
    {
        let path = dir.path().join(name);
        fs::write(&path, locks(&sender)).unwrap();
        let service = format!("locks-{}", name.replace('.', "-"));
        let args = ["push", path.to_str().unwrap(), "--service", &service, "--from", "now-2m", "--until", "now"];
        run(&sender.server, &[&args[..], more].concat()).text();
        let expected = [format!("{kind}:contentions:count::"), format!("{kind}:delay:nanoseconds::")];
        let expected = values(&[(expected[0].as_str(), 3), (expected[1].as_str(), 7000)]);
        assert_eq!(sender.totals(&service), expected, "{name}");
    }
}

#[test]
fn a_push_reports_omitted_data() {
    let sender = Sender::start();
    let dir = tempfile::tempdir().unwrap();
    let push = |name: &str, text: &str| {
        let path = dir.path().join(name);
        fs::write(&path, text).unwrap();
        run(&sender.server, &["push", path.to_str().unwrap(), "--service", "told"])
    };
    assert!(push("half.folded", "main;work 30\nmain;idle\n").text().contains("left out: 1 lines without a count"));
    for (name, text, code, told) in [
        ("none.folded", "main;work\nmain;idle\n", 3, "no line has a count"),
        ("zeros.folded", "main;work 0\n", 7, "nothing was stored"),
        ("empty.txt", "", 2, "empty"),
        ("trace.json", r#"{"traceEvents":[]}"#, 2, "Chrome trace"),
    ] {
        push(name, text).failed(code, told);
    }
}

#[test]
fn the_ad_hoc_api_shows_every_format() {
    let sender = Sender::start();
    let shown = |name: &str, file: &[u8]| {
        let body = json!({"name": name, "profile": flamestore_tests::base64(file)}).to_string();
        let answer =
            sender.post("/adhocprofiles.v1.AdHocProfileService/Upload", "application/json", &[], body.as_bytes());
        assert_eq!(answer.status, 200, "{name}: {}", answer.text);
        let answer: serde_json::Value = serde_json::from_str(&answer.text).unwrap();
        let graph: serde_json::Value = serde_json::from_str(answer["flamebearerProfile"].as_str().unwrap()).unwrap();
        graph["flamebearer"]["numTicks"].as_i64().unwrap()
    };
    let script = "server 12746 1540.466059: 10101010 cpu-clock:ppp: 401136 parse+0x51 (/usr/bin/server)\n";
    for (name, text, ticks) in [
        ("x.cpuprofile", CPUPROFILE, 2_000_000),
        ("x.heapprofile", HEAPPROFILE, 2048),
        ("x.folded", "a;b 1.0\na;c 2\n# done\n", 3),
        ("x.txt", script, 1),
    ] {
        for (how, file) in as_saved(text) {
            assert_eq!(shown(name, &file), ticks, "{name} {how}");
        }
    }
}
