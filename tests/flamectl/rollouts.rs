//! Tests `flamectl regressions`.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use flamestore_tests::Server;
use flamestore_tests::history::{CALLER, CAUSE, END, FLAGS, Past, SLOWER, USUAL};
use flamestore_tests::programs::{built, isolated};

use crate::flamectl::fleet::words;
use crate::flamectl::run;

#[test]
fn regressions_fail_a_rollout_and_too_little_data_does_not_pass_it() {
    let server = Server::start(&FLAGS);
    let past = Past::start();
    let client = server.client();
    past.push(&client, "app", "version=1", 100..160, USUAL);
    past.push(&client, "app", "version=2", 160..200, USUAL);
    past.push(&client, "app", "version=3", 200..END, SLOWER);
    let regressions = |args: &[&str]| run(&server, &[&["regressions", "--from", "now-2h"], args].concat());

    let listed = regressions(&[]);
    assert!(listed.text().contains(&format!("\n  http://{}/regression?service=app&", server.http())), "{listed:?}");
    let table = words(&listed);
    assert!(table.starts_with("STATE COST BEFORE AFTER INSTANCES SINCE SERVICE VERSION FUNCTION\nopen +0."), "{table}");
    assert!(table.contains(" 3/3 ") && table.contains(&format!("Z app 3 {CAUSE} (called by {CALLER})\n")), "{table}");
    assert_eq!(regressions(&["-o", "json", "--service", "app"]).json()["regressions"][0]["function"], CAUSE);

    regressions(&["--fail"])
        .failed(1, &format!(" % more CPU since version 3: {CALLER} spends the extra time in {CAUSE}"));
    regressions(&["--fail", "--service", "app", "--version", "3", "--min-share", "8%"]).failed(1, CAUSE);
    for passing in [["--version", "2"], ["--min-share", "9%"]] {
        let passed = regressions(&[&["--fail"], &passing[..]].concat());
        assert!(passed.text().starts_with("No regressions from "), "{passed:?}");
        assert!(passed.text().contains("most functions grew alike"), "{passed:?}");
    }
    regressions(&["--fail", "--version", "2", "--min-duration", "1h"]).failed(10, "less than --min-duration");
    regressions(&["--fail", "--version", "4", "--wait", "300ms"]).failed(10, "no service changed to version 4");
    let confirmed = regressions(&["--fail", "--version", "2", "--wait", "1s"]);
    assert!(confirmed.text().starts_with("No regressions from "), "{confirmed:?}");
    assert!(confirmed.err.contains("waiting: the newest profiles may not have arrived"), "{confirmed:?}");
    regressions(&["--fail", "--service", "ap"]).failed(10, "no service has profiles");
    regressions(&["--min-share", "much"]).failed(2, "is not a share");
    regressions(&["--wait", "1m"]).failed(2, "--fail");
    run(&server, &["regressions", "accept", "--service", "ap"]).failed(3, "");

    // The evaluation has not stored this finding.
    let accept = |args: &[&str]| run(&server, &[&["regressions", "accept", "--service", "app"], args].concat());
    accept(&["--reason", &"a".repeat(501)]).failed(3, "at most 500 characters");
    accept(&["--end", "yesterday"]).failed(3, "a future time");
    let accepted = accept(&["--reason", "TLS, <b>", "--author", "alice", "--end", "2099-01-01"]);
    let terms = "\n  accepted by alice until 2099-01-01T00:00:00Z: TLS, <b>\n";
    assert!(accepted.text().contains(terms), "{accepted:?}");
    let passed = regressions(&["--fail", "--version", "3"]);
    assert!(passed.text().contains(terms), "{passed:?}");
    accept(&["--undo"]).text();
    regressions(&["--fail", "--version", "3"]).failed(1, CAUSE);
}

#[test]
fn the_first_line_of_an_all_clear_names_what_was_not_judged() {
    let server = Server::start(&FLAGS);
    let past = Past::start();
    let client = server.client();
    past.push(&client, "old", "", 120..END, USUAL);
    past.push(&client, "young", "", END - 5..END, USUAL);
    let listed = run(&server, &["regressions", "--from", "now-1h"]);
    assert!(listed.text().starts_with("Not judged: CPU time of young. No regressions in the rest from "), "{listed:?}");
}

#[test]
fn regressions_wait_for_the_profiles_of_a_rollout() {
    let server = Server::start(&FLAGS);
    let past = Past::start();
    past.push(&server.client(), "app", "version=1", 140..200, USUAL);
    let mut child = isolated(built("flamectl"))
        .args(["regressions", "--fail", "--version", "2", "--min-duration", "1h", "--wait", "1m"])
        .env("FLAMESTORE_URL", format!("http://{}", server.http()))
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut messages = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(messages.next().unwrap().starts_with("flamectl: waiting: too little data"));

    past.push(&server.client(), "app", "version=2", 200..END, SLOWER);
    assert!(messages.last().unwrap().contains(CAUSE));
    assert_eq!(child.wait().unwrap().code(), Some(1));
}
