//! Tests the lines of the profilers of several languages.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use flamestore_tests::gzip::gunzip;
use flamestore_tests::run::run;
use flamestore_tests::{Server, tools};
use serde_json::json;

use super::{lines, list, push, rows};

#[test]
fn lines_in_the_names_of_folded_text_are_found_by_function_and_by_frame() {
    let server = Server::start(&[]);
    let client = server.client();
    for (service, form, file) in [
        ("pyspy", "NAME (app/cart.py:LINE)", "app/cart.py"),
        ("rbspy", "NAME - app/cart.rb:LINE", "app/cart.rb"),
        ("sdk", "app/cart.php:LINE - NAME", "app/cart.php"),
        ("node", "./cart.js:NAME:LINE", "./cart.js"),
        ("java", "NAME:LINE_[j]", "com/shop/Cart.java"),
    ] {
        let add = if service == "java" { "com/shop/Cart.add" } else { "add" };
        let frame = |name: &str, line: &str| form.replace("NAME", name).replace("LINE", line);
        let first = frame(add, "7");
        let second = frame(add, "9");
        let other = frame(&format!("{add}All"), "30");
        let stacks = format!("{first} 1\n{second};{first} 2\n{second};{other} 4\n");
        push(&client, &format!("{service}.alloc_objects{{}}"), "folded", stacks.as_bytes());
        for function in [add, &second] {
            let build = &lines(&client, &format!("alloc_objects{{service=\"{service}\"}}"), function)["builds"][0];
            assert_eq!(rows(build), [[7, 3, 3], [9, 0, 6]], "{function}");
            assert_eq!((&build["total"], &build["files"][0]["file"]), (&json!(7), &json!(file)));
        }
    }
    let anonymous = "./a.js:(anonymous:L#3:C#9):3 2\n./a.js:(anonymous:L#8:C#1):8 5\n./b.js:(anonymous:L#4:C#1):4 1\n";
    push(&client, "closures.alloc_objects{}", "folded", anonymous.as_bytes());
    let report = lines(&client, "alloc_objects{service=\"closures\"}", "./a.js:(anonymous)");
    assert_eq!(rows(&report["builds"][0]), [[3, 2, 2], [8, 5, 5]]);
    push(&client, "plain.cpu{}", "folded", b"main;work 3\n");
    let report = lines(&client, "plain", "work");
    assert_eq!((&report["hasLines"], &report["builds"][0]["self"]), (&json!(false), &json!(30_000_000)));
    assert!(rows(&report["builds"][0]).is_empty(), "{report}");
}

#[test]
fn a_jfr_recording_has_lines_in_the_file_of_the_class() {
    let server = Server::start(&[]);
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/profiles/formats/tests/fixtures/jfr");
    push(&server.client(), "java{}", "jfr", &gunzip(&fs::read(fixtures.join("jdk-17.jfr.gz")).unwrap()));
    let build = &lines(&server.client(), "java", "Work.spin")["builds"][0];
    assert_eq!(build["files"][0]["file"], "Work.java", "{build}");
    let source = fs::read_to_string(fixtures.join("Work.java")).unwrap();
    let line = source.lines().position(|line| line.contains("long spin(")).unwrap() as i64 + 1;
    assert_eq!(json!(rows(build)), json!([[line, build["self"], build["total"]]]));
}

#[test]
#[ignore = "needs Go and the real time"]
fn the_lines_of_a_real_go_profile_equal_those_of_pprof() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let server = Server::start(&[]);
    let dir = tempfile::tempdir().unwrap();
    let profile = dir.path().join("cpu.pprof");
    let go = |arguments: &[&str]| {
        let mut command = Command::new("go");
        command.args(arguments).arg(&profile).current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("api/lines/go"));
        run(&mut command, Duration::from_secs(300))
    };
    go(&["run", "-buildvcs=false", "."]);
    push(&server.client(), "real{}", "pprof", &fs::read(&profile).unwrap());
    // Without `-trim_path`, pprof cuts paths at a folder named like the current one, and then misses Go's own files.
    let listing = go(&["tool", "pprof", "-symbolize=none", "-trim_path=/none", "-unit=ns", "-list=."]);

    let nanos = |text: &str| if text == "." { Some(0) } else { text.trim_end_matches("ns").parse::<i64>().ok() };
    let row = |text: &str| {
        let mut cells = text.split(':').next()?.split_whitespace();
        let own = nanos(cells.next()?)?;
        let total = nanos(cells.next()?)?;
        Some([cells.next()?.parse().ok()?, own, total]).filter(|_| total > 0)
    };
    let mut compared = Vec::new();
    let mut count = 0;
    for routine in listing.split("ROUTINE ======================== ").skip(1) {
        let (function, file) = routine.lines().next().and_then(|title| title.split_once(" in ")).unwrap();
        // pprof lists no lines of generated code, and the server drops the shapes from the names of generic functions.
        if routine.contains("\n Error: ") || function.contains("go.shape") {
            continue;
        }
        let expected: Vec<[i64; 3]> = routine.lines().filter_map(row).collect();
        let report = lines(&server.client(), "real", function);
        let files: Vec<_> = list(&report["builds"][0]["files"]).iter().filter(|one| one["file"] == file).collect();
        assert_eq!(rows(&json!({"files": files})), expected, "{function}");
        count += expected.len();
        compared.push(function);
    }
    println!("{count} lines of {} functions are equal", compared.len());
    for function in ["main.even", "main.odd", "main.descend", "main.mix", "main.sorted", "sort.Sort"] {
        assert!(compared.contains(&function), "{function} is missing in {compared:?}");
    }
    let traces = go(&["tool", "pprof", "-symbolize=none", "-traces"]);
    assert!(traces.contains("main.mix (inline)"), "the profile has no inlined call");
}
