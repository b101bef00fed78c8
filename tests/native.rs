//! Tests the names of native code. Real programs are stripped, sampled and pushed as addresses. After an upload, the
//! function, file and line of each frame must agree with `llvm-symbolizer`.

mod agents;
mod linkers;
mod programs;
mod recording;
mod reference;
mod trial;

use std::fs;
use std::process::Command;
use std::thread;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::member::shared_directory;
use flamestore_tests::stores::process::Process;
use flamestore_tests::{Client, Server, tools, until};

use self::programs::Binary;
use self::recording::Recording;
use self::trial::Trial;
use crate::cluster::support::{at, start_all_roles};

fn have(more: &[(&str, &str)]) -> bool {
    let mut all = [("llvm-symbolizer", "--version"), ("c++", "--version")].iter().chain(more);
    let sampler = programs::make("sampler").join("sampler");
    all.all(|(program, argument)| tools::have(program, program, &[argument]))
        && tools::have("the permission for perf_event_open", sampler.to_str().unwrap(), &[])
}

fn check_with_upload(trial: &Trial<'_>, writes: &Client, reads: &Client) {
    trial.push(writes);
    trial.check_unnamed(reads);
    trial.upload(writes);
    trial.check_names(reads);
}

fn check_program(binaries: &[Binary]) {
    let server = Server::start(&[]);
    check_with_upload(&Trial::of_program(binaries), &server.client(), &server.client());
}

fn check_go(modes: [(&str, &str); 2]) {
    if have(&[("go", "version")]) {
        let dir = tempfile::tempdir().unwrap();
        for (build_mode, link_mode) in modes {
            check_program(&[programs::go(dir.path(), build_mode, link_mode)]);
        }
    }
}

#[test]
#[ignore = "long: takes a minute; needs LLVM and a C++ compiler"]
fn cpp_at_a_fixed_address_and_its_library_get_their_names() {
    if have(&[]) {
        check_program(&programs::cpp("shop-fixed"));
    }
}

#[test]
#[ignore = "long: repeats the test of C++; needs LLVM and Go"]
fn stripped_go_gets_its_names() {
    check_go([("exe", "internal"), ("exe", "external")]);
}

#[test]
#[ignore = "long: compiles Go's standard library again; needs LLVM and Go"]
fn position_independent_go_gets_its_names() {
    check_go([("pie", "internal"), ("pie", "external")]);
}

#[test]
#[ignore = "long: converts a large program; needs LLVM"]
fn the_server_gets_its_own_names() {
    if !have(&[]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let binaries = [programs::server(dir.path())];
    let server = Server::start_program(binaries[0].stripped.clone(), tempfile::tempdir().unwrap(), None, &[], &[]);
    let client = server.client();
    let pid = server.pid();
    let recording = thread::scope(|scope| {
        let sampling = scope.spawn(|| Recording::of_process(pid, &binaries));
        while !sampling.is_finished() {
            make_work(&client);
        }
        sampling.join().unwrap()
    });
    check_with_upload(&Trial::new(&binaries, recording), &client, &client);
}

fn make_work(client: &Client) {
    let now = SystemClock::default().now_millis() / 1000;
    let stacks: String = (0..50).map(|n| format!("main;serve{};work{n} {}\n", n % 7, n + 1)).collect();
    assert_eq!(client.push_folded("load", now, &stacks).unwrap().0, 200);
    client.cpu(r#"{service_name="load"}"#, now - 60, now + 1);
    for path in ["/metrics", "/api/v1/query?query=load", "/api/v1/status/config"] {
        client.get(path).unwrap();
    }
}

#[test]
#[ignore = "long: takes a minute; needs LLVM and a C++ compiler"]
fn a_cluster_names_the_frames_of_heads_and_of_blocks() {
    if !have(&[]) {
        return;
    }
    let binaries = programs::cpp("shop-pie");
    let bucket = tempfile::tempdir().unwrap();
    let trial = Trial::of_program(&binaries);
    let mut members = start_all_roles(&shared_directory(bucket.path()));
    let [writes, reads] = ["distributor", "query-frontend"].map(|role| at(&mut members, role).server.client());
    check_with_upload(&trial, &writes, &reads);
    at(&mut members, "ingester").server.stop();
    trial.check_names(&reads);
}

/// Starts debuginfod on loopback, for the files of a folder.
pub(crate) fn start_debuginfod(folder: &std::path::Path) -> Process {
    Process::start(|address, _| {
        let mut command = Command::new("debuginfod");
        command.env("LD_PRELOAD", programs::make("loopback.so").join("loopback.so"));
        command.arg(format!("--port={}", address.port()));
        command.args(["--database=:memory:", "--scan-file-dir"]).arg(folder).env("DEBUGINFOD_URLS", "");
        command
    })
}

#[test]
#[ignore = "long: repeats the test of C++; needs LLVM, a C++ compiler, dwz and debuginfod"]
fn names_come_from_debuginfod_without_an_upload() {
    if !have(&[("debuginfod", "--version"), ("dwz", "--version")]) {
        return;
    }
    let binaries = programs::cpp("shop-pie");
    let trial = Trial::of_program(&binaries);
    // As in a distribution, the files have their common parts in a shared one.
    let files = tempfile::tempdir().unwrap();
    for (name, binary) in ["program", "library"].into_iter().zip(&binaries) {
        fs::copy(&binary.full, files.path().join(name)).unwrap();
    }
    let shared = programs::tool(Command::new("sh").current_dir(&files).args([
        "-ec",
        "cp program twin; dwz --multifile shared program twin library; rm twin; readelf -n shared | sed -n 's/.*Build ID: //p'",
    ]));
    let debuginfod = start_debuginfod(files.path());
    let url = format!("http://{}", debuginfod.addr());
    // The server would remember a miss during the first scan.
    for build_id in trial.build_ids().chain([shared.trim()]) {
        let file = format!("{url}/buildid/{build_id}/debuginfo");
        until("the scan of debuginfod", || ureq::get(&file).call().map_err(|error| error.to_string()));
    }
    let server = Server::start(&[&format!("-symbolizer.debuginfod-url={url}")]);
    trial.push(&server.client());
    trial.check_names(&server.client());
}
