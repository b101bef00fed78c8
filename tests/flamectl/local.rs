//! Tests the commands that take files, and their private server.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::{TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use flamestore_pprof::Mapping;
use flamestore_pprof::encode::{PprofWriter, encode_profile};
use flamestore_tests::programs::{binary, built, isolated};
use flamestore_tests::run::signal;
use flamestore_tests::{Client, Server, until};
use tempfile::TempDir;

use super::Ran;
use super::fake::serve;

const SECOND: i64 = 1_000_000_000;
/// The first second of 2020.
const LONG_AGO: i64 = 1_577_836_800 * SECOND;

/// A folder with two runs of a program, in which `price` has grown from 3 s to 9 s.
struct Desk {
    folder: TempDir,
    temporary: TempDir,
}

impl Desk {
    fn new() -> Desk {
        binary();
        let desk = Desk { folder: tempfile::tempdir().unwrap(), temporary: tempfile::tempdir().unwrap() };
        desk.write("before.pb.gz", &run_of(3));
        desk.write("after.pb.gz", &run_of(9));
        desk
    }

    fn write(&self, name: &str, bytes: &[u8]) {
        fs::write(self.folder.path().join(name), bytes).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap()
    }

    fn command(&self, args: &[&str]) -> Command {
        let mut command = isolated(built("flamectl"));
        command.args(args).current_dir(self.folder.path()).env("TMPDIR", self.temporary.path());
        command.env("FLAMESTORE_URL", "http://127.0.0.1:1");
        command
    }

    fn run(&self, args: &[&str]) -> Ran {
        Ran::of(self.command(args).output().unwrap())
    }

    /// Returns the running flamectl and its link.
    fn open(&self, file: &str) -> (Child, String) {
        let mut child = self.command(&["open", file]).stdout(Stdio::piped()).spawn().unwrap();
        let link = BufReader::new(child.stdout.take().unwrap()).lines().next().expect("a link").unwrap();
        (child, link)
    }

    fn leftovers(&self) -> Vec<PathBuf> {
        fs::read_dir(self.temporary.path()).unwrap().map(|entry| entry.unwrap().path()).collect()
    }
}

fn run_of(price_seconds: i64) -> Vec<u8> {
    run_with(&[("main.price", price_seconds), ("main.ship", 4), ("main.pack", 2), ("main.bill", 1)])
}

/// Returns the pprof of a run on one core, with the seconds of each function.
fn run_with(functions: &[(&str, i64)]) -> Vec<u8> {
    let mut out = PprofWriter::new();
    out.sample_type("cpu", "nanoseconds");
    out.period("cpu", "nanoseconds", SECOND / 100);
    let main = out.frame("main.main");
    for (name, seconds) in functions {
        let frame = out.frame(name);
        out.sample(&[frame, main], &[seconds * SECOND], &[]);
    }
    let mut profile = flamestore_pprof::decode(&out.finish(), 0).unwrap();
    profile.time_nanos = LONG_AGO;
    profile.duration_nanos = functions.iter().map(|(_, seconds)| seconds * SECOND).sum();
    encode_profile(&profile)
}

fn address_of(link: &str) -> &str {
    link.split('/').nth(2).expect("a host")
}

fn wait_until_closed(link: &str) {
    until("the end of the server", || match TcpStream::connect(address_of(link)) {
        Ok(_) => Err("it accepts connections".to_owned()),
        Err(_) => Ok(()),
    });
}

#[test]
fn an_old_file_is_read_without_the_server_and_the_token_of_the_environment() {
    let desk = Desk::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let mut query = desk.command(&["query", "after.pb.gz", "-o", "json"]);
    query.env("FLAMESTORE_URL", &url).env("FLAMESTORE_TOKEN", "secret").env("FLAMESTORE_TENANT", "team");
    query.env("HTTP_PROXY", &url).env("OTEL_EXPORTER_OTLP_ENDPOINT", &url);
    let answer = Ran::of(query.output().unwrap()).json();
    assert_eq!(answer["total"], 16 * SECOND);
    assert_eq!(answer["functions"][0]["name"], "main.price");
    assert!(listener.accept().is_err(), "the server of the environment got a request");
    assert_eq!(desk.leftovers(), [] as [PathBuf; 0]);
    assert!(desk.run(&["calls", "after.pb.gz", "main.price"]).text().contains("main.main"));
}

#[test]
fn a_query_adds_up_several_files_and_names_no_range() {
    let desk = Desk::new();
    let all = desk.run(&["query", "before.pb.gz", "after.pb.gz", "after.pb.gz", "-o", "json"]).json();
    assert_eq!(all["total"], (10 + 16 + 16) * SECOND);
    desk.write("long.pb.gz", &run_of(90));
    let long = desk.run(&["query", "long.pb.gz"]);
    assert!(!long.text().contains("range"), "{long:?}");
    let mut heap = PprofWriter::new();
    heap.sample_type("inuse_space", "bytes");
    let keep = heap.frame("keep");
    heap.sample(&[keep], &[4096], &[]);
    desk.write("heap.pb.gz", &heap.finish());
    desk.run(&["query", "before.pb.gz", "heap.pb.gz"]).failed(2, "heap.pb.gz has no cpu");
    desk.run(&["query", "shop", "cart"]).failed(2, "give one selector in quotes, or files");
}

/// `jfr print` has 46 samples, of which 45 are cut, 45 sleeps, and after its first event a mean load of 9.17 % of two cores.
#[test]
fn a_recording_of_the_jdk_says_how_it_is_inexact() {
    let desk = Desk::new();
    desk.write("deep.jfr.gz", include_bytes!("../../crates/profiles/formats/tests/fixtures/jfr/jdk-17-deep.jfr.gz"));
    let ran = desk.run(&["query", "deep.jfr.gz"]);
    assert!(ran.text().contains("[Rough CPU time, Cut stacks]") && ran.text().contains("[truncated]"), "{ran:?}");
    for note in ["measured 0.18 cores", "45 events or samples without a profile type (jdk.ThreadSleep)", "stackdepth"] {
        assert!(ran.err.contains(note), "{ran:?}");
    }
}

/// Returns the pprof of a run in which two modules have a function `load`.
fn run_with_namesakes(users_seconds: i64) -> Vec<u8> {
    let mut out = PprofWriter::new();
    out.sample_type("cpu", "nanoseconds");
    out.period("cpu", "nanoseconds", SECOND / 100);
    let mut location = |name: &str, file: &str| {
        let [name, file] = [name, file].map(|text| out.string(text));
        let function = out.function(name, name, file, 1);
        out.location(0, 0, &[(function, 2)], false)
    };
    let module = location("<module>", "/srv/shop/app.py");
    let callees = [
        (location("load", "/srv/shop/users.py"), users_seconds),
        (location("load", "/srv/shop/orders.py"), 4),
        (location("pack", "/srv/shop/orders.py"), 2),
        (location("bill", "/srv/shop/orders.py"), 1),
    ];
    for (callee, seconds) in callees {
        out.sample(&[callee, module], &[seconds * SECOND], &[]);
    }
    let mut profile = flamestore_pprof::decode(&out.finish(), 0).unwrap();
    profile.time_nanos = LONG_AGO;
    profile.duration_nanos = (users_seconds + 7) * SECOND;
    encode_profile(&profile)
}

#[test]
fn tables_have_labels_and_json_has_bare_names() {
    let desk = Desk::new();
    desk.write("before.pb.gz", &run_with_namesakes(3));
    desk.write("after.pb.gz", &run_with_namesakes(9));
    assert!(desk.run(&["query", "after.pb.gz"]).text().contains("load (users.py)"));
    let query = desk.run(&["query", "after.pb.gz", "-o", "json"]).json();
    let diff = desk.run(&["diff", "before.pb.gz", "after.pb.gz", "-o", "json"]).json();
    let by_file = ["<module>", "bill", "load", "load", "pack"];
    for (answer, expected) in [(&query, &by_file[..]), (&diff, &["<module>", "bill", "load", "pack"])] {
        let functions = answer["functions"].as_array().unwrap();
        let mut names = Vec::from_iter(functions.iter().map(|function| function["name"].as_str().unwrap()));
        names.sort_unstable();
        assert_eq!(names, expected);
    }
    let cause = &diff["comparison"]["rows"][0];
    assert_eq!([&cause["name"], &cause["file"]], ["load", "users.py"], "{diff}");
}

#[test]
fn two_files_are_the_whole_gate_of_a_build() {
    let desk = Desk::new();
    let gate = |after| desk.run(&["diff", "before.pb.gz", after, "--fail-if", "regression>5%", "--file", "report.md"]);
    gate("after.pb.gz").failed(1, "FAIL regression>5%: main.price (3.00 s → 9.00 s); whole run +60.0%");
    let report = desk.read("report.md");
    assert!(report.starts_with("<!-- flamectl diff -->\n### CPU time: 1 function slower"), "{report}");
    assert!(report.contains("whole run +60.0%: 10.0 s → 16.0 s (noise ±"), "{report}");
    assert!(report.contains("| `main.price` | slower | 3.0 s | 9.0 s | +6.0 s |"), "{report}");
    assert_eq!(gate("before.pb.gz").code, Some(0));
    desk.write("other.folded", b"serve;render 900\n");
    gate("other.folded").failed(9, "almost no function in common");
    let to_summary = desk.run(&["diff", "before.pb.gz", "after.pb.gz", "--fail-if", "regression>5%", "-o", "markdown"]);
    to_summary.failed(1, "FAIL regression>5%: main.price");
    let summary = String::from_utf8(to_summary.out).unwrap();
    assert!(["load", "requests_from", "instance"].iter().all(|word| !summary.contains(word)), "{summary}");
}

#[test]
fn a_long_run_that_is_slower_fails_the_build_also_if_the_machine_was_faster() {
    let desk = Desk::new();
    desk.write("old.pb.gz", &run_with(&[("main.price", 70), ("main.ship", 20)]));
    desk.write("new.pb.gz", &run_with(&[("main.price", 52), ("main.ship", 12), ("main.load", 86)]));
    desk.run(&["diff", "old.pb.gz", "new.pb.gz", "--fail-if", "regression>5%", "--file", "out"]).failed(1, "main.load");
}

#[test]
fn a_run_that_costs_less_passes_and_one_that_costs_clearly_more_fails() {
    let desk = Desk::new();
    let gate = |after| desk.run(&["diff", "before.pb.gz", after, "--fail-if", "regression>5%"]);
    desk.write("new-code.pb.gz", &run_with(&[("main.parse", 2), ("main.pack", 2), ("main.bill", 1)]));
    assert!(gate("new-code.pb.gz").text().contains("ok   regression>5%: whole run -50.0%"));
    desk.write("twice.pb.gz", &run_with(&[("main.price", 6), ("main.ship", 8), ("main.pack", 4), ("main.bill", 2)]));
    gate("twice.pb.gz").failed(1, "whole run +100.0%");
    let of_service = desk.run(&["diff", "before.pb.gz", "twice.pb.gz", "--fail-if", "regression>5%", "--rates"]);
    assert!(of_service.text().contains("cores"), "{of_service:?}");
}

#[test]
fn the_note_of_a_recording_tells_how_to_compare_it() {
    let desk = Desk::new();
    // The string of the note is enough, without the field that makes it a comment.
    let write = |name: &str, price_seconds: i64, note: &str| {
        let text = format!("flamectl record: {note}");
        let field = [6 << 3 | 2, u8::try_from(text.len()).unwrap()];
        desk.write(name, &[&run_of(price_seconds)[..], &field, text.as_bytes()].concat());
    };
    let gate = |before: &str, after: &str| {
        write("a.pb", 3, before);
        write("b.pb", 9, after);
        desk.run(&["diff", "a.pb", "b.pb", "--fail-if", "regression>5%"])
    };
    let timed = |nanos: u32| format!(r#"{{"kind":"fixed-time","iterationNanos":{{"BenchmarkCart":{nanos}}}}}"#);
    gate(&timed(100), &timed(150)).failed(1, "BenchmarkCart +50.0% for an iteration");
    assert_eq!(gate(&timed(100), &timed(40)).code, Some(0));
    let counted = |iterations: u32| format!(r#"{{"kind":"fixed-work","iterations":{iterations}}}"#);
    gate(&counted(100), &counted(100)).failed(1, "whole run +60.0%");
    assert!(gate(&counted(100), &counted(200)).text().contains("regression>5%: cost of each -20.0%"));
    let service = gate(r#"{"kind":"service"}"#, r#"{"kind":"service"}"#);
    assert!(String::from_utf8_lossy(&service.out).contains("cores"), "{service:?}");
}

#[test]
fn tables_hide_rows_below_one_percent_by_default() {
    let desk = Desk::new();
    desk.write("run.folded", b"main;price 995\nmain;tiny 5\n");
    let has_tiny = |more: &[&str]| desk.run(&[&["query", "run.folded"], more].concat()).text().contains("tiny");
    assert!(!has_tiny(&[]) && has_tiny(&["--limit=0"]));
    assert!(!has_tiny(&["-otree"]) && has_tiny(&["-otree", "--max-nodes=9"]));
}

#[test]
fn a_port_that_is_taken_ends_open() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let ran = Desk::new().run(&["open", "after.pb.gz", "--no-browser", "--port", &port]);
    assert!(ran.code != Some(0) && ran.err.contains(&port), "{ran:?}");
}

#[test]
fn a_foreign_file_of_a_benchmark_is_undecided_unless_its_work_is_said_to_be_fixed() {
    let desk = Desk::new();
    let benchmark = |price: u32, ship: u32| {
        format!(
            "testing.(*B).runN;shop.BenchmarkCart;shop.price {price}\ntesting.(*B).runN;shop.BenchmarkCart;shop.ship {ship}\n"
        )
    };
    desk.write("base.folded", benchmark(400, 400).as_bytes());
    desk.write("fixed-time.folded", benchmark(600, 200).as_bytes());
    desk.write("fixed-work.folded", benchmark(1200, 400).as_bytes());
    let gate = |before, after, more: &[&str]| {
        desk.run(&[&["diff", before, after, "--fail-if", "regression>5%", "--file", "out"], more].concat())
    };

    gate("base.folded", "fixed-time.folded", &[]).failed(9, "--same-work");
    assert!(desk.read("out").contains("-benchtime=1000x"));
    gate("base.folded", "fixed-work.folded", &[]).failed(9, "fixed time");
    gate("base.folded", "fixed-work.folded", &["--same-work"]).failed(1, "shop.price (4.00 s → 12.0 s)");
    assert_eq!(gate("fixed-work.folded", "base.folded", &["--same-work"]).code, Some(0));
}

#[test]
fn files_without_a_duration_are_compared_as_amounts() {
    let desk = Desk::new();
    desk.write("old.folded", b"main;price 3000\nmain;ship 4000\nmain;pack 3000\n");
    desk.write("new.folded", b"main;price 9000\nmain;ship 4000\nmain;pack 3000\n");
    let compared = desk.run(&["diff", "old.folded", "new.folded"]);
    assert!(compared.text().contains("whole run +60.0%") && !compared.text().contains("cores"), "{compared:?}");
}

#[test]
fn mistakes_with_files_are_named_and_leave_nothing_behind() {
    let desk = Desk::new();
    desk.write("cut.pb.gz", &run_of(3)[..40]);
    desk.run(&["query", "./missing.pb.gz"]).failed(6, "missing.pb.gz");
    desk.run(&["query", "missing.pb.gz"]).failed(4, "there is no file missing.pb.gz");
    desk.run(&["open", "cut.pb.gz"]).failed(2, "cut.pb.gz");
    desk.run(&["diff", "before.pb.gz", "checkout"]).failed(6, "there is no file checkout");
    desk.run(&["query", "after.pb.gz", "--from", "now-5m"]).failed(2, "is read as a whole");
    assert_eq!(desk.leftovers(), [] as [PathBuf; 0]);
}

#[test]
fn an_ending_that_a_command_cannot_write_gets_its_default_and_a_warning() {
    let desk = Desk::new();
    desk.run(&["query", "after.pb.gz", "--file", "report.md"]).failed(0, "report.md gets a table");
    assert!(desk.read("report.md").contains("main.price"));
}

#[test]
fn stated_iterations_decide_a_benchmark_of_fixed_time() {
    let desk = Desk::new();
    // An iteration takes 1 ms in each function, and then 3 ms in `price`.
    desk.write("old.pb.gz", &run_with(&[("main.price", 6), ("main.ship", 6)]));
    desk.write("new.pb.gz", &run_with(&[("main.price", 9), ("main.ship", 3)]));
    let gate = |[left, right]: [&str; 2], more: &[&str]| {
        let ran = desk.run(&[&["diff", left, right, "--fail-if", "regression>5%"], more].concat());
        (ran.code, String::from_utf8(ran.out).unwrap())
    };
    let (code, text) = gate(["old.pb.gz", "new.pb.gz"], &["--requests", "6000,3000"]);
    assert!(code == Some(1) && text.contains("requests -50 %; cost of each +100 %\n"), "{text}");
    assert!(text.contains("FAIL regression>5%: main.price (6.00 s → 9.00 s); cost of each +100.0%"), "{text}");
    assert_eq!(gate(["new.pb.gz", "old.pb.gz"], &["--requests", "3000,6000"]).0, Some(0));
    // The same profiles, if `ship` has become faster.
    assert_eq!(gate(["old.pb.gz", "new.pb.gz"], &["--requests", "6000,9000"]).0, Some(0));
    let (code, text) = gate(["old.pb.gz", "./old.pb.gz"], &["--requests", "6000,3000"]);
    assert!(code == Some(1) && text.contains("cost of each +100.0%"), "{text}");

    // Folded files have no time, so they overlap in a server.
    let server = Server::start(&[]);
    let url = server.client().url().to_owned();
    desk.write("run.folded", b"main;price 600\nmain;ship 400\n");
    for (version, requests) in [("version=1", "1000"), ("version=2", "500")] {
        desk.run(&["push", "run.folded", "--url", &url, "--service=shop", "--label", version, "--requests", requests])
            .text();
    }
    let (code, text) = gate([r#"{version="1"}"#, r#"{version="2"}"#], &["--url", &url, "--until", "now+1m"]);
    assert!(code == Some(1) && text.contains("requests -50 %; cost of each +100 %\n"), "{text}");
    desk.run(&["diff", "old.pb.gz", "new.pb.gz", "--requests", "6000"]).failed(2, "a number for each file");
}

#[test]
fn a_heap_profile_shows_the_type_that_it_names_or_else_the_memory_in_use() {
    let desk = Desk::new();
    for (default, total) in [("", 30), ("alloc_space", 500)] {
        let mut out = PprofWriter::new();
        out.sample_type("alloc_space", "bytes");
        out.sample_type("inuse_space", "bytes");
        out.period("space", "bytes", 1);
        out.default_sample_type(default);
        let frame = out.frame("main.load");
        out.sample(&[frame], &[500, 30], &[]);
        desk.write("heap.pprof", &out.finish());
        assert_eq!(desk.run(&["query", "heap.pprof", "-o", "json"]).json()["total"], total);
    }
}

#[test]
fn three_more_samples_of_allocations_fail_no_build() {
    const SAMPLE: i64 = 512 << 10;
    let desk = Desk::new();
    for (file, of_init) in [("before.pprof", 2), ("after.pprof", 5)] {
        let mut out = PprofWriter::new();
        out.sample_type("alloc_space", "bytes");
        out.period("space", "bytes", SAMPLE);
        for (place, samples) in (0..).zip([of_init, 26, 1, 1, 2, 3, 1, 4, 1, 2]) {
            let frame = out.frame(&format!("main.place{place}"));
            out.sample(&[frame], &[samples * (SAMPLE + 7 * place + 1)], &[]);
        }
        desk.write(file, &out.finish());
    }
    desk.run(&["diff", "before.pprof", "after.pprof", "--fail-if", "regression>5%"]).text();
}

#[test]
fn a_web_page_is_no_answer_to_a_push() {
    let page = "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 6\r\nConnection: close\r\n\r\n<html>";
    let url = serve(move |_| page.into());
    Desk::new().run(&["--url", &url, "push", "after.pb.gz", "--service", "shop"]).failed(3, "answers with a web page");
}

#[test]
fn counts_of_samples_take_their_rate_from_an_option() {
    let desk = Desk::new();
    desk.write("stacks.txt", b"main;work 1000\n");
    assert_eq!(desk.run(&["query", "stacks.txt", "--sample-rate=500", "-o", "json"]).json()["total"], 2 * SECOND);
    desk.run(&["query", "after.pb.gz", "--file", "times.folded"]).text();
    desk.run(&["query", "times.folded", "--type=cpu"]).failed(2, "--units nanoseconds");
    assert_eq!(desk.run(&["query", "times.folded", "--units=nanoseconds", "-o", "json"]).json()["total"], 16 * SECOND);
}

#[test]
fn an_output_file_has_the_format_of_its_ending() {
    let desk = Desk::new();
    for (name, part) in [("a.svg", "<svg"), ("a.folded", "main.main;main.price "), ("a.json", "\"functions\"")] {
        desk.run(&["query", "after.pb.gz", "--file", name]).text();
        assert!(desk.read(name).contains(part), "{name}");
    }
}

#[test]
fn the_private_server_serves_only_the_files_that_a_profile_names() {
    let desk = Desk::new();
    desk.write("run.folded", b"main (shop.py:2) 300\n");
    for name in ["shop.py", "other.py", ".env"] {
        desk.write(name, b"def main():\n    pass\n");
    }
    let (mut flamectl, link) = desk.open("run.folded");
    let token = link.split_once("#token=").expect("a token").1;
    let client = Client::new(link.split_once("/explore").expect("the page of a graph").0).bearer(token);
    let is_served = |file: &str| client.get(&format!("/api/v1/source?file={file}")).unwrap().contains("def main");
    let served = ["shop.py", "other.py", ".env"].map(is_served);
    signal(flamectl.id(), "INT");
    flamectl.wait().unwrap();
    assert_eq!(served, [true, false, false]);
}

#[test]
fn only_this_user_can_read_the_private_server_and_ctrl_c_removes_it() {
    let desk = Desk::new();
    let (mut flamectl, link) = desk.open("after.pb.gz");
    let [folder] = &desk.leftovers()[..] else { panic!("{:?}", desk.leftovers()) };
    assert_eq!(fs::metadata(folder).unwrap().permissions().mode() & 0o077, 0);
    let client = Client::new(link.split_once("/explore").expect("the page of a graph").0);
    let labels = |headers: &[(&str, &str)]| {
        client
            .post("/querier.v1.QuerierService/LabelNames", "application/json", headers, br#"{"start":1,"end":2}"#)
            .unwrap()
            .0
    };
    let token = link.split_once("#token=").expect("a token").1;
    assert_eq!((labels(&[]), labels(&[("Authorization", &format!("Bearer {token}"))])), (401, 200));

    signal(flamectl.id(), "INT");
    flamectl.wait().unwrap();
    wait_until_closed(&link);
    assert_eq!(desk.leftovers(), [] as [PathBuf; 0]);
}

#[test]
fn the_server_ends_with_a_killed_flamectl_and_the_next_start_removes_only_its_folder() {
    let desk = Desk::new();
    let (mut living, _) = desk.open("before.pb.gz");
    let in_use = desk.leftovers();
    let (mut killed, link) = desk.open("after.pb.gz");
    killed.kill().unwrap();
    killed.wait().unwrap();
    wait_until_closed(&link);
    desk.run(&["query", "after.pb.gz"]).text();
    assert_eq!(desk.leftovers(), in_use);
    signal(living.id(), "TERM");
    living.wait().unwrap();
}

#[test]
fn a_push_prints_its_link_and_names_the_way_in_for_an_old_file() {
    let desk = Desk::new();
    let server = Server::start(&[]);
    let push = |more: &[&str]| {
        desk.run(&[&["--url", server.client().url(), "push", "after.pb.gz", "--service", "shop"], more].concat())
    };
    let refused = push(&[]);
    refused.failed(3, "flamectl open after.pb.gz");
    refused.failed(3, "--from now");
    let pushed = push(&["--from", "now-1m"]);
    assert!(pushed.err.contains("/explore?query=%7Bservice_name%3D%22shop%22%7D&from="), "{pushed:?}");
}

#[test]
fn an_error_into_a_closed_pipe_keeps_its_exit_code() {
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    let ended = isolated(built("flamectl")).args(["query", "./absent.pb.gz"]).stderr(writer).status().unwrap();
    assert_eq!(ended.code(), Some(6));
}

#[test]
fn help_into_a_closed_pipe_is_no_panic() {
    for program in [built("flamectl"), binary()] {
        let (reader, writer) = std::io::pipe().unwrap();
        drop(reader);
        let ended = isolated(program).arg("--help").stdout(writer).output().unwrap();
        assert_eq!(String::from_utf8_lossy(&ended.stderr), "");
    }
}

#[test]
fn folded_cycles_are_shown_and_compared_as_events() {
    let desk = Desk::new();
    desk.write("before.folded", b"main;step 140000000000\nmain;report 10000000000\n");
    desk.write("after.folded", b"main;step 140000000000\nmain;report 90000000000\n");
    for options in [&[][..], &["--units=cycles"]] {
        let answer = desk.run(&[&["query", "before.folded", "-o", "json"], options].concat()).json();
        assert_eq!(answer["profileType"], "perf:events:count::");
        assert_eq!(answer["total"], 150_000_000_000_i64);
        let diff = desk.run(&[&["diff", "before.folded", "after.folded"], options].concat());
        assert!(diff.text().contains("report"), "{diff:?}");
    }
}

#[test]
fn files_on_both_sides_of_the_limit_for_samples_need_a_unit() {
    let desk = Desk::new();
    desk.write("a.folded", b"main;step 10000000\n");
    desk.write("b.folded", b"main;step 13000000\n");
    for command in ["diff", "query"] {
        desk.run(&[command, "a.folded", "b.folded"]).failed(2, "--units cycles");
        let ran = desk.run(&[command, "a.folded", "b.folded", "--units=cycles"]);
        assert!(ran.text().contains("perf:events:count"), "{ran:?}");
    }
}

/// Returns a heap of a Go process that allocates 2,000 bytes each minute, and keeps half of them.
fn go_heap(vdso_address: u64, minute: i64) -> Vec<u8> {
    let mut out = PprofWriter::new();
    out.sample_type("alloc_space", "bytes");
    out.sample_type("inuse_space", "bytes");
    out.period("space", "bytes", 1);
    go_file(out, vdso_address, minute, &[2000 * minute, 1000 * minute])
}

fn go_goroutines(vdso_address: u64, minute: i64, count: i64) -> Vec<u8> {
    let mut out = PprofWriter::new();
    out.sample_type("goroutine", "count");
    out.period("goroutine", "count", 1);
    go_file(out, vdso_address, minute, &[count])
}

fn go_file(mut out: PprofWriter, vdso_address: u64, minute: i64, values: &[i64]) -> Vec<u8> {
    out.time_nanos(LONG_AGO + minute * 60 * SECOND);
    let [name, file, vdso] = ["main.hold", "main.go", "[vdso]"].map(|text| out.string(text));
    let mapping = Mapping {
        memory_start: vdso_address,
        memory_limit: vdso_address + 0x1000,
        file_offset: 0,
        filename: Default::default(),
        build_id: Default::default(),
        flags: 0,
    };
    out.mapping(&mapping, vdso, 0);
    let function = out.function(name, name, file, 1);
    let location = out.location(0, 0, &[(function, 2)], false);
    out.sample(&[location], values, &[]);
    out.finish()
}

#[test]
fn the_goroutines_of_a_process_have_their_mean_and_processes_add_up() {
    let desk = Desk::new();
    for (minute, count) in [(1, 100), (2, 400), (3, 100)] {
        desk.write(&format!("a{minute}.pb"), &go_goroutines(0x7000, minute, count));
    }
    desk.write("b.pb", &go_goroutines(0x9000, 4, 50));
    let answer = desk.run(&["query", "./a3.pb", "./b.pb", "./a1.pb", "./a2.pb", "-o", "json"]).json();
    assert_eq!(answer["quantity"]["mean"].as_f64().map(f64::round), Some(200.0 + 50.0));
}

#[test]
fn successive_heaps_of_a_go_process_count_once_and_processes_add_up() {
    let desk = Desk::new();
    for minute in 1..=3 {
        desk.write(&format!("a{minute}.pb"), &go_heap(0x7000, minute));
    }
    desk.write("b.pb", &go_heap(0x9000, 4));
    let query = |profile_type: &str| {
        desk.run(&["query", "./a3.pb", "./b.pb", "./a1.pb", "./a2.pb", "--type", profile_type, "-o", "json"]).json()
    };
    assert_eq!(query("alloc_space")["total"], 6000 + 8000);
    assert_eq!(query("inuse_space")["quantity"]["mean"].as_f64().map(f64::round), Some(2000.0 + 4000.0));
}
