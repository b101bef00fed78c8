//! Tests how a server loads and reloads its credentials.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use flamestore_auth::token_sha256;
use flamestore_tests::run::signal;
use flamestore_tests::until;
use serde_json::{Value, json};

use super::support::{AuthFiles, credential, metric, now, token};

const RELOADED: &str = "flamestore_auth_last_reload_successful{source=\"credentials\"}";

/// Returns a file in which the writer has the tokens with these numbers.
fn file(tokens: &[usize]) -> Value {
    let mut writer = credential("app", "writer", &["a"]);
    writer["secrets"] = tokens.iter().map(|n| json!({ "sha256": token_sha256(&token(&n.to_string())) })).collect();
    json!({ "credentials": [writer, credential("root", "admin", &[])] })
}

/// Sets the flag also if the test panics, so that its threads end.
struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}

#[test]
fn secrets_are_replaced_under_load_without_a_failed_request() {
    let files = AuthFiles::new(&file(&[0]));
    let server = files.start(&["-auth.reload-period=20ms"]);
    let (client, current, done) = (server.client(), AtomicUsize::new(0), AtomicBool::new(false));
    let with = |n: usize| client.clone().bearer(&token(&n.to_string()));
    let becomes = |n: usize, status: u16| {
        until("the reload", || {
            with(n).try_get("/version").and_then(|got| (got.0 == status).then_some(()).ok_or(got.1))
        });
    };
    // Each writer reports the token of its last finished push.
    let (used, pushes) = ([(); 2].map(|()| AtomicUsize::new(0)), AtomicUsize::new(0));
    thread::scope(|scope| {
        let _stop = SetOnDrop(&done);
        let write = |used: &AtomicUsize| {
            while !done.load(Ordering::SeqCst) {
                let n = current.load(Ordering::SeqCst);
                assert_eq!(with(n).push_folded("app", now(), "main 1\n"), Ok((200, String::new())), "token {n}");
                pushes.fetch_add(1, Ordering::SeqCst);
                used.store(n, Ordering::SeqCst);
            }
        };
        let writers = used.each_ref().map(|used| scope.spawn(move || write(used)));
        for n in 1..=4 {
            files.set(&file(&[n - 1, n]));
            becomes(n, 200);
            current.store(n, Ordering::SeqCst);
            until("the switch of all writers", || {
                assert!(!writers.iter().any(|writer| writer.is_finished()), "a push has failed");
                used.iter().all(|used| used.load(Ordering::SeqCst) == n).then_some(()).ok_or_else(String::new)
            });
            files.set(&file(&[n]));
            becomes(n - 1, 401);
        }
    });
    let stored = client.bearer(&token("root")).tenant("a").cpu("{}", now() - 3600, now() + 1);
    assert_eq!(stored.total, pushes.into_inner() as i64 * 10_000_000);
}

#[test]
fn an_invalid_file_is_ignored_on_sighup_and_fatal_at_the_start() {
    let files = AuthFiles::new(&file(&[0]));
    let mut server = files.start(&["-auth.reload-period=1h"]);
    let root = server.client().bearer(&token("root"));
    let status = |n: &str| root.clone().bearer(&token(n)).try_get("/version").unwrap().0;
    let mut invalid = file(&[1]);
    invalid["credentials"][1]["roles"] = json!(["admim"]);
    assert_eq!(metric(&root, RELOADED), 1);

    files.set(&invalid);
    signal(server.pid(), "HUP");
    server.wait_for_log("reload failed");
    assert_eq!((metric(&root, RELOADED), status("0"), status("1")), (0, 200, 401));
    files.set(&file(&[1]));
    signal(server.pid(), "HUP");
    server.wait_for_log("msg=\"reloaded\"");
    assert_eq!((metric(&root, RELOADED), status("0"), status("1")), (1, 401, 200));

    files.set(&invalid);
    server.kill();
    let log = server.fail_to_start();
    assert!(log.contains("auth.file") && log.contains("credentials.yaml"), "{log}");
}
