//! Tests `flamectl debuginfo` with files of the C compiler, which Rust needs for linking anyway.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::Server;
use serde_json::json;

use super::run;
use crate::api::lines::push_addresses;
use crate::api::mcp::has;

const BUILD_ID: &str = "0123456789abcdef";

/// Returns the path of a new library.
pub(super) fn library(dir: &Path, name: &str, options: &[&str]) -> String {
    fs::write(dir.join("work.c"), "int work(int x) { return x * 3; }\n").unwrap();
    let mut command = Command::new("cc");
    command.args(["-shared", "-nostdlib", &format!("-Wl,--build-id=0x{BUILD_ID}"), "work.c", "-o", name]);
    flamestore_tests::run::run(command.args(options).current_dir(dir), Duration::from_secs(60));
    dir.join(name).display().to_string()
}

#[test]
fn a_better_file_replaces_a_stripped_one_and_is_listed_until_it_is_deleted() {
    let (server, dir) = (Server::start(&[]), tempfile::tempdir().unwrap());
    let (stripped, full) = (library(dir.path(), "stripped.so", &["-s"]), library(dir.path(), "full.so", &["-g"]));
    let debuginfo = |arguments: &[&str]| run(&server, &[&["debuginfo"], arguments].concat());
    let stored = || {
        let files = debuginfo(&["list", "-o", "json"]).json()["files"].take();
        json!([files[0]["buildId"], files[0]["quality"], files[0]["name"], files[1]])
    };
    push_addresses(&server.client(), "shop{}", BUILD_ID);
    has(debuginfo(&["missing"]).text(), &["45.00% of the total", &format!("30.00% 47.50% {BUILD_ID} - shop\n")]);

    let ran = debuginfo(&["upload", &stripped, &full, &stripped]);
    has(ran.text(), &["stripped.so: uploaded", "no lines", "full.so: uploaded", "stripped.so: already stored"]);
    assert_eq!(stored(), json!([BUILD_ID, "dwarf", "full.so", null]));
    has(debuginfo(&["list"]).text(), &["BUILD ID QUALITY", &format!("\n{BUILD_ID} dwarf "), " full.so"]);
    // The addresses of the profile are not in the file.
    assert_eq!(debuginfo(&["missing", "shop", "-o", "json"]).json()["binaries"][0]["stored"], "dwarf");

    assert_eq!(debuginfo(&["upload", "--force", &stripped, "-o", "json"]).json()["files"][0]["uploaded"], true);
    assert_eq!(stored(), json!([BUILD_ID, "dynamic-symbols", "stripped.so", null]));
    debuginfo(&["delete", "ffff", BUILD_ID]).failed(3, "ffff: the server refused (404)");
    assert_eq!(debuginfo(&["list"]).text(), "No files are stored\n");
    debuginfo(&["delete", "full.so"]).failed(2, "hexadecimal");
    debuginfo(&["missing", "cpu{service=\"nobody\"}"]).failed(7, "no profiles");
}

#[test]
fn unusable_files_and_refusals_fail_a_pipeline() {
    let (server, dir) = (Server::start(&[]), tempfile::tempdir().unwrap());
    let full = library(dir.path(), "full.so", &["-g"]);
    let without_id = library(dir.path(), "no-id.so", &["-g", "-Wl,--build-id=none"]);
    let without_names = library(dir.path(), "no-names.so", &["-s", "-fvisibility=hidden"]);
    let upload = |server: &Server, files: &[&str]| run(server, &[&["debuginfo", "upload"], files].concat());
    upload(&server, &[&without_names]).failed(7, "before it is stripped");
    upload(&server, &[dir.path().join("work.c").to_str().unwrap()]).failed(6, "ELF");
    upload(&server, &[dir.path().to_str().unwrap()]).failed(6, "not a regular file");
    let ran = upload(&server, &[&without_id, &full]);
    ran.failed(6, "no-id.so: the file has no GNU build id");
    has(&String::from_utf8_lossy(&ran.out), &["full.so: uploaded"]);

    upload(&Server::start(&["-debug-info.enabled=false"]), &[&full]).failed(3, "upload disabled");
    // The refusal must arrive although the body is larger than the buffers of the connection.
    fs::OpenOptions::new().write(true).open(&full).unwrap().set_len(64 << 20).unwrap();
    upload(&Server::start(&["-debug-info.max-upload-size=1000000"]), &[&full]).failed(3, "(413)");
}

#[test]
fn split_dwarf_says_that_it_is_incomplete_until_its_package_comes_with_it() {
    let (server, dir) = (Server::start(&[]), tempfile::tempdir().unwrap());
    fs::write(dir.path().join("work.rs"), "#[unsafe(no_mangle)] pub fn work(x: u32) -> u32 { x * 3 }").unwrap();
    let mut rustc = Command::new("rustc");
    rustc.args(["-g", "-Csplit-debuginfo=packed", "-Clink-arg=-Wl,--build-id", "--crate-type=cdylib", "--out-dir"]);
    flamestore_tests::run::run(rustc.arg(dir.path()).arg(dir.path().join("work.rs")), Duration::from_secs(60));
    fs::create_dir(dir.path().join("packages")).unwrap();
    let [file, beside, package] = ["libwork.so", "libwork.so.dwp", "packages/libwork.so.dwp"]
        .map(|name| dir.path().join(name).display().to_string());
    fs::rename(&beside, &package).unwrap();
    let debuginfo = |arguments: &[&str]| run(&server, &[&["debuginfo"], arguments].concat());
    let stored = || debuginfo(&["list", "-o", "json"]).json()["files"][0]["quality"].take();

    has(debuginfo(&["upload", &file]).text(), &["uploaded", "its inlined calls need the .dwp package"]);
    assert_eq!(stored(), "partial-dwarf");
    has(debuginfo(&["upload", &file]).text(), &["already stored"]);
    let whole = fs::read(&package).unwrap();
    let info = whole.windows(15).rposition(|bytes| bytes == b".debug_info.dwo").unwrap();
    fs::write(&beside, [&whole[..info], b".debug_none", &whole[info + 11..]].concat()).unwrap();
    let ran = debuginfo(&["upload", &file]);
    assert!(ran.text().contains("already stored") && ran.err.contains("trying without the .dwp package"), "{ran:?}");
    debuginfo(&["upload", &package]).failed(6, "upload both together");
    has(debuginfo(&["upload", &package, &file]).text(), &["libwork.so: uploaded"]);
    assert_eq!(stored(), "dwarf");
}
