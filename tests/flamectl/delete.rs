//! Tests `flamectl delete`, `flamectl remove-tenant` and the receipts that they print.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::CPU;
use flamestore_tests::stores::{Emulator, StoreFaults};
use flamestore_tests::{Server, base64, files, until};
use serde_json::json;

use super::debuginfo::library;
use crate::flamectl::{push, run};

#[test]
fn a_receipt_says_whether_the_bucket_keeps_what_is_deleted() {
    let store = Emulator::start(StoreFaults { keeps_deleted: true, ..StoreFaults::default() });
    let flags = store.flags();
    let server = Server::start(&flags.iter().map(String::as_str).collect::<Vec<_>>());
    push(&server, "shop", "main;work 30\n");
    let range = ["--from", "now-1h", "--until", "now+1m"];
    let deleted = run(&server, &[&["delete", "shop"][..], &range].concat());
    let lines: Vec<&str> = deleted.text().lines().collect();
    assert_eq!(lines[1], r#"selector  {service_name="shop"}"#);
    assert_eq!(lines[3], "profiles  1");
    assert!(lines[5].contains("the bucket keeps deleted objects (versioning or soft delete)"), "{lines:?}");
    let id = lines[0].strip_prefix("receipt   ").expect("an id");

    store.set(StoreFaults { hides_settings: true, ..StoreFaults::default() });
    let again = run(&server, &["delete", "--receipt", id, "-o", "json"]).json();
    assert!(again["promise"].as_str().is_some_and(|p| p.contains("cannot see whether")), "{again}");
    assert!(again.get("bucketKeepsDeleted").is_none(), "{again}");

    store.set(StoreFaults::default());
    let again = run(&server, &["delete", "--receipt", id, "-o", "json"]).json();
    assert_eq!(again["bucketKeepsDeleted"], false, "{again}");
}

#[test]
fn a_deletion_needs_its_time_or_a_receipt() {
    let server = Server::start(&[]);
    run(&server, &["delete", "shop"]).failed(2, "--from");
    run(&server, &["delete"]).failed(2, "required");
    run(&server, &["delete", "{}", "--from", "now-1h", "--until", "now"]).failed(3, "to delete everything");
    run(&server, &["delete", "--receipt", "nope"]).failed(3, "there is no deletion");
}

#[test]
fn a_removed_tenant_leaves_no_data_and_its_name_can_be_used_again() {
    let server = Server::start(&[
        "-auth.multitenancy-enabled=true",
        "-tenant-settings.recording-rules.enabled=true",
        "-compactor.cleanup-interval=100ms",
        "-compactor.deletion-delay=0s",
    ]);
    let dir = tempfile::tempdir().unwrap();
    let now = SystemClock::default().now_millis() / 1000;
    let library = library(dir.path(), "shop.so", &["-g"]);
    let [gone, stays] = ["gone", "stays"].map(|tenant| {
        let client = server.client().tenant(tenant);
        client.push_folded("shop", now, "main;old 1\n").unwrap();
        client.call("settings.v1.SettingsService/Set", &json!({ "setting": { "name": "a", "value": "b" } }));
        let rule =
            json!({ "metricName": "profiles_recorded_a", "matchers": [format!("{{__profile_type__=\"{CPU}\"}}")] });
        client.call("settings.v1.RecordingRulesService/UpsertRecordingRule", &rule);
        let file = json!({ "name": "a.folded", "profile": base64(b"main 1\n") });
        client.call("adhocprofiles.v1.AdHocProfileService/Upload", &file);
        run(&server, &["debuginfo", "upload", &library, "--tenant", tenant]).text();
        run(&server, &["delete", "other", "--from", "now-1h", "--until", "now", "--tenant", tenant]).text();
        client.push_folded("shop", now, "main;unflushed 1\n").unwrap();
        client
    });
    let functions =
        |client: &flamestore_tests::Client| Vec::from_iter(client.cpu("{}", now - 9, now + 9).self_values.into_keys());
    let folders = |tenant: &str| {
        let objects = [server.bucket().join(tenant), server.bucket().join("debug-info@flamestore").join(tenant)];
        let has_files = |name: &&str| objects.iter().any(|dir| !files(&dir.join(name)).is_empty());
        Vec::from_iter(["adhoc", "blocks", "settings", "tables"].into_iter().filter(has_files))
    };

    assert_eq!(stays.post("/api/v1/tenants/gone/remove", "text/plain", &[], b"").unwrap().0, 400);
    assert_eq!(gone.post("/api/v1/tenants/gone/remove?query=shop", "text/plain", &[], b"").unwrap().0, 400);
    run(&server, &["remove-tenant", "gone|stays"]).failed(2, "tenant");
    let removed = run(&server, &["remove-tenant", "gone", "--tenant", "stays"]);
    let lines: Vec<&str> = removed.text().lines().collect();
    assert_eq!(lines[1..3], ["removes   the whole tenant", "profiles  2"]);
    assert_eq!(functions(&gone), [""; 0]);
    assert_eq!(run(&server, &["debuginfo", "list", "--tenant", "gone"]).text(), "No files are stored\n");
    gone.push_folded("shop", now, "main;new 1\n").unwrap();
    until("the end of the removal", || {
        let receipts: serde_json::Value = serde_json::from_str(&gone.get("/api/v1/delete")?).unwrap();
        let states = json!([receipts["deletions"][0]["state"], receipts["deletions"][1]]);
        if states == json!(["done", null]) { Ok(()) } else { Err(receipts.to_string()) }
    });
    assert_eq!((folders("gone"), folders("stays").len()), (vec![], 4));
    assert_eq!([functions(&gone), functions(&stays)], [vec!["new"], vec!["old", "unflushed"]]);
}

#[test]
fn a_tenant_that_never_existed_is_not_removed_and_gets_no_folder() {
    let store = Emulator::start(StoreFaults::default());
    for flags in [Vec::new(), store.flags()] {
        let flags = flags.iter().map(String::as_str).chain(["-auth.multitenancy-enabled=true"]);
        let server = Server::start(&Vec::from_iter(flags));
        let now = SystemClock::default().now_millis() / 1000;
        // Neither a query, nor a refused removal, nor the unflushed profiles of a longer name make a tenant.
        assert_eq!(server.client().tenant("team").cpu("{}", now - 9, now + 9).total, 0);
        for _ in 0..3 {
            server.client().tenant("team-a").push_folded("shop", now, "main 1\n").unwrap();
            run(&server, &["remove-tenant", "team"]).failed(3, "(404): there is no tenant team,");
        }
        assert!(["team", "debug-info@flamestore/team"].iter().all(|folder| !server.bucket().join(folder).exists()));
    }
}

#[test]
fn any_data_makes_a_tenant_and_its_removal_can_be_repeated() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    let dir = tempfile::tempdir().unwrap();
    let now = SystemClock::default().now_millis() / 1000;
    let client = |tenant: &str| server.client().tenant(tenant);
    client("head").push_folded("shop", now, "main 1\n").unwrap();
    client("settings").call("settings.v1.SettingsService/Set", &json!({ "setting": { "name": "a", "value": "b" } }));
    let file = json!({ "name": "a.folded", "profile": base64(b"main 1\n") });
    client("adhoc").call("adhocprofiles.v1.AdHocProfileService/Upload", &file);
    run(&server, &["debuginfo", "upload", &library(dir.path(), "shop.so", &["-g"]), "--tenant", "symbols"]).text();
    std::fs::create_dir_all(server.bucket().join("history/summaries")).unwrap();
    std::fs::write(server.bucket().join("history/summaries/unlisted"), "any object").unwrap();

    for tenant in ["head", "settings", "adhoc", "symbols", "history"] {
        let first = run(&server, &["remove-tenant", tenant]);
        assert_eq!((first.code, first.err.is_empty()), (Some(0), tenant == "head"), "{first:?}");
        run(&server, &["remove-tenant", tenant]).failed(0, "had no profiles");
    }
}
