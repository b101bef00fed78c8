//! Tests `flamectl pgo` and `flamectl query -o arrow`.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_proto::google::v1::Profile;
use flamestore_tests::gzip::gunzip;
use flamestore_tests::{Server, tools};
use prost::Message;

use super::{push, run};

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

/// Pushes a profile in which `main.main` (from line 10) calls the generic `main.work` (from line 20) at line 12.
fn push_go(server: &Server, time_nanos: i64, leaf_line: i64, value: i64) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 10_000_000);
    writer.time_nanos(time_nanos);
    let file = writer.string("shop/main.go");
    let stack = [("main.work[go.shape.int]", 20, leaf_line), ("main.main", 10, 12)].map(|(name, start_line, line)| {
        let name = writer.string(name);
        let function = writer.function(name, name, file, start_line);
        writer.location(0, 0, &[(function, line)], false)
    });
    writer.sample(&stack, &[value], &[]);
    let path = "/ingest?name=shop&format=pprof";
    assert_eq!(server.client().post(path, "application/octet-stream", &[], &writer.finish()).unwrap().0, 200);
}

#[test]
fn pgo_keeps_call_sites_and_replaces_the_file_only_on_success() {
    let (server, dir) = (Server::start(&[]), tempfile::tempdir().unwrap());
    let (file, time_nanos) = (dir.path().join("default.pgo"), SystemClock::default().now_nanos() - 60_000_000_000);
    push_go(&server, time_nanos, 21, 1_000_000_000);
    push_go(&server, time_nanos + 1, 22, 2_000_000_000);
    push(&server, "script", "main;work 3\n");
    let pgo = |selector: &str| run(&server, &["pgo", selector, "--file", text(&file)]);

    assert!(!run(&server, &["top", "shop"]).text().contains("go.shape"));
    let ran = pgo("shop");
    assert!(ran.text().is_empty() && ran.err.contains("3.00 s of CPU time in 1 stack"), "{ran:?}");
    let written = fs::read(&file).unwrap();
    let profile = Profile::decode(gunzip(&written).as_slice()).unwrap();
    let frame = |id: &u64| {
        let line = &profile.location.iter().find(|location| location.id == *id).unwrap().line[0];
        let function = profile.function.iter().find(|function| function.id == line.function_id).unwrap();
        (profile.string_table[function.name as usize].as_str(), function.start_line, line.line)
    };
    let samples: Vec<(Vec<_>, i64)> =
        profile.sample.iter().map(|sample| (sample.location_id.iter().map(frame).collect(), sample.value[0])).collect();
    assert_eq!(samples, [(vec![("main.work[go.shape.int]", 20, 0), ("main.main", 10, 12)], 3_000_000_000)]);

    pgo("script").failed(7, "no Go functions with start lines");
    pgo("nobody").failed(7, "there are no profiles");
    pgo(r#"alloc_space{service="shop"}"#).failed(2, "only CPU profiles");
    assert_eq!(fs::read(&file).unwrap(), written);
    assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
}

#[test]
fn query_writes_the_samples_as_arrow() {
    let server = Server::start(&[]);
    let time_nanos = SystemClock::default().now_nanos() - 60_000_000_000;
    push_go(&server, time_nanos, 21, 7);
    push(&server, "script", "main;work 3\n");
    let ran = run(&server, &["query", "shop", "-o", "arrow"]);
    assert_eq!(ran.code, Some(0), "{}", ran.err);
    assert_eq!(crate::api::arrow::rows(ran.out.as_slice(), time_nanos), ["0 service_name=shop main.main;main.work 7"]);
}

#[test]
#[ignore = "needs Go and the real time"]
fn the_go_compiler_inlines_the_hot_call_of_a_real_profile() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let (server, dir) = (Server::start(&[]), tempfile::tempdir().unwrap());
    let (profile, pgo) = (dir.path().join("cpu.pprof"), dir.path().join("default.pgo"));
    let shell = |script: &str, file: &Path| {
        let mut command = Command::new("sh");
        command.args(["-c", script]).arg(file).current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("flamectl/pgo"));
        flamestore_tests::run::run(&mut command, Duration::from_secs(300))
    };
    shell(r#"go run -buildvcs=false . "$0""#, &profile);
    run(&server, &["push", text(&profile), "--service", "mixer"]).text();
    run(&server, &["pgo", "mixer", "--until", "now+1m", "--file", text(&pgo)]).text();

    let inlines =
        |pgo: &Path| shell(r#"go build -pgo="$0" -gcflags=-m ./work 2>&1"#, pgo).contains("inlining call to mix");
    assert_eq!([inlines(Path::new("off")), inlines(&pgo)], [false, true]);
}
