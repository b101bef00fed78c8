//! Causes the condition of each alert in a cluster, and waits until Prometheus fires it. The rules run with seconds in
//! place of minutes and hours; `deploy/prometheus/tests` checks their real durations.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;
use std::time::Duration;

use flamestore_clock::SeededRng;
use flamestore_tests::certificates::TestCa;
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::run::run;
use flamestore_tests::server::DEFAULT_TIMEOUTS;
use flamestore_tests::stores::{FaultyProxy, S3};
use flamestore_tests::{Server, files, preload, until};
use serde_json::{Value, json};

use super::monitored::{CPU, HOUR, Monitored, pprof};
use super::{has, now_seconds, read};
use crate::crash::full_disk::{SmallDisk, leave_free, stacks, start_with_flags};

const MEMORY: [&str; 2] = ["inuse_space", "bytes"];
const EVER_FIRED: &str = "max_over_time(ALERTS[1h])";

/// Returns the groups of a file of rules, with short durations.
fn quick_rules(name: &str) -> Vec<Value> {
    let mut text = read(&format!("deploy/prometheus/rules/{name}.yaml"));
    let windows = [("[3m]", "[15s]"), ("[5m]", "[15s]"), ("[10m]", "[15s]"), ("[1d:5m]", "[1h:1s]")];
    let seconds = [("* 3600", "* 3"), ("> 360", "> 10"), ("> 180", "> 10"), ("> 60", "> 2"), ("7 * 86400", "Inf")];
    for (real, quick) in windows.into_iter().chain(seconds) {
        text = text.replace(real, quick);
    }
    let file: Value = serde_saphyr::from_str(&text).unwrap();
    let mut groups = file["groups"].as_array().unwrap().clone();
    for group in &mut groups {
        group["interval"] = "1s".into();
        for rule in group["rules"].as_array_mut().unwrap() {
            rule.as_object_mut().unwrap().remove("for");
        }
    }
    groups
}

fn alert_names(groups: &[Value]) -> Vec<&str> {
    groups
        .iter()
        .flat_map(|group| group["rules"].as_array().unwrap())
        .filter_map(|rule| rule["alert"].as_str())
        .collect()
}

/// Repeats `action` until each alert has fired.
#[track_caller]
fn until_fired(cluster: &Monitored, alerts: &[&str], action: impl Fn()) {
    let start = now_seconds();
    let mut silent = alerts.to_vec();
    until("alerts", || {
        action();
        let since_start = format!("max_over_time(ALERTS[{}s])", now_seconds() - start + 1);
        let fired = cluster.prometheus.label_values(&since_start, "alertname")?;
        silent.retain(|alert| !fired.contains(*alert));
        assert!(now_seconds() - start < 300, "{silent:?} do not fire");
        if silent.is_empty() { Ok(()) } else { Err(format!("{silent:?} do not fire")) }
    });
}

/// Repeats `action` until a query has a result.
#[track_caller]
fn until_true(cluster: &Monitored, expr: &str, action: impl Fn()) {
    until(expr, || {
        action();
        match cluster.prometheus.values(expr)?.is_empty() {
            true => Err(format!("no result; alerts: {:?}", cluster.prometheus.label_values("ALERTS", "alertname")?)),
            false => Ok(()),
        }
    });
}

fn query(cluster: &Monitored) {
    // Failed and partial queries are part of the tests.
    let _ = cluster.client("query-frontend").found_cpu("{}", now_seconds() - HOUR, now_seconds() + 1);
}

fn push(cluster: &Monitored) {
    cluster.push("shop", &pprof(CPU, 1000, 0));
}

#[test]
#[ignore = "long: takes half a minute; needs Prometheus"]
fn service_alerts_name_the_services_whose_profiles_grew() {
    if !has("prometheus") {
        return;
    }
    let rules = quick_rules("services");
    let cluster = Monitored::start(&[], &rules);
    let push_all = |growth: u64| {
        cluster.push("steady", &pprof(CPU, 1000, 0));
        cluster.push("cart", &pprof(CPU, 1000 * growth, 0));
        cluster.push("shop", &pprof(CPU, 1000 * growth, 0));
        cluster.push("cache", &pprof(MEMORY, 4096 * growth, 0));
    };
    until_true(&cluster, "round(service:flamestore_memory_bytes:avg10m) == 4096", || push_all(1));
    until_true(&cluster, "service:flamestore_memory_bytes:avg6h and on () service:flamestore_cpu_cores:avg24h", || {
        push_all(1)
    });
    until_true(&cluster, "absent(ALERTS)", || push_all(1));
    until_fired(&cluster, &alert_names(&rules), || push_all(10_000_000));
    for (kind, services) in [("Cpu", &["cart", "shop"][..]), ("Memory", &["cache"])] {
        let fired = format!("max_over_time(ALERTS{{alertname=~\".*{kind}.*\"}}[1h])");
        assert_eq!(Vec::from_iter(cluster.prometheus.label_values(&fired, "service_name").unwrap()), services);
    }
}

#[test]
#[ignore = "long: waits two minutes for the alerts; needs Prometheus, versitygw, prlimit and root"]
fn health_alerts_fire_after_their_faults() {
    if !has("prometheus") {
        return;
    }
    let rules = quick_rules("health");
    let flags = [DEFAULT_TIMEOUTS, "-ingester.max-head-age=3s", "-ring.heartbeat-timeout=20s"];
    let mut cluster = Monitored::start(&flags, &rules);
    let healthy =
        "absent(ALERTS) and on () pyroscope_bucket_blocks_count > 1 and on () pyroscope_discarded_samples_total > 0";
    until_true(&cluster, healthy, || {
        push(&cluster);
        query(&cluster);
    });
    assert!(!cluster.prometheus.label_values(EVER_FIRED, "alertname").unwrap().contains("FlamestorePushesRefused"));

    break_pushes(&cluster);
    break_bucket(&cluster);
    kill_processes(&mut cluster);
    lose_log(&mut cluster);
    break_archive(&cluster);
    overflow_heads(&cluster);
    lose_history(&cluster);
    fill_disk(&cluster);
    shorten_retention(&cluster);
    break_credentials(&cluster);
    use_certificate(&cluster);
    set_clock_ahead(&cluster);
    fill_port(&cluster);
    replace_targets(&cluster);

    let fired = cluster.prometheus.label_values(EVER_FIRED, "alertname").unwrap();
    let silent: Vec<&str> = alert_names(&rules).into_iter().filter(|alert| !fired.contains(*alert)).collect();
    assert_eq!(silent, ["FlamestorePanicked"], "only a bug causes a panic");
    assert_eq!(cluster.prometheus.label_values(EVER_FIRED, "job").unwrap(), BTreeSet::from(["flamestore".to_owned()]));
}

fn break_pushes(cluster: &Monitored) {
    let set_overrides = |text: &str| fs::write(cluster.path("overrides.yaml"), text).unwrap();
    set_overrides("overrides: {anonymous: {no_such_limit: 1}}");
    until_fired(cluster, &["FlamestoreConfigurationRefused", "FlamestorePushesRefused"], || {
        cluster.push("shop", &pprof(CPU, 1000, -HOUR));
    });
    set_overrides("overrides: {anonymous: {ingestion_artificial_delay: 7s}}");
    until_fired(cluster, &["FlamestorePushesSlow"], || push(cluster));
    set_overrides("overrides: {}");
}

fn break_bucket(cluster: &Monitored) {
    for (folder, _) in cluster.blocks() {
        fs::remove_dir_all(folder).unwrap();
    }
    until_fired(cluster, &["FlamestoreDataLost"], || query(cluster));

    // All requests for the tenant fail while its folder is a link to itself.
    let tenant = cluster.path("bucket/anonymous");
    let saved = cluster.path("saved");
    fs::rename(&tenant, &saved).unwrap();
    until("a broken bucket", || {
        let _ = fs::remove_dir_all(&tenant);
        std::os::unix::fs::symlink(&tenant, &tenant).map_err(|e| e.to_string())
    });
    let alerts = [
        "FlamestoreBucketFailing",
        "FlamestoreFlushFailing",
        "FlamestoreCompactionStopped",
        "FlamestoreCleanupStopped",
    ];
    until_fired(cluster, &alerts, || push(cluster));
    until("a repaired bucket", || {
        let _ = fs::remove_dir_all(&tenant);
        fs::rename(&saved, &tenant).map_err(|e| e.to_string())
    });
}

fn kill_processes(cluster: &mut Monitored) {
    push(cluster);
    cluster.member("ingester").server.kill();
    until_fired(cluster, &["FlamestoreDown", "FlamestorePartialResponses"], || query(cluster));
    until_fired(cluster, &["FlamestorePushesFailing", "FlamestoreRoleAbsent"], || {
        assert_eq!(cluster.client("distributor").push_folded("shop", now_seconds(), "main 1\n").unwrap().0, 503);
    });
    cluster.member("querier").server.kill();
    until_fired(cluster, &["FlamestoreQueriesFailing", "FlamestoreMembersUnhealthy", "FlamestoreNoProfiles"], || {
        query(cluster)
    });
}

/// Lets Prometheus scrape only this server.
fn scrape_only(cluster: &Monitored, server: &Server) {
    fs::write(cluster.path("targets.json"), json!([{"targets": [server.http()]}]).to_string()).unwrap();
}

/// Starts the killed ingester with an empty disk. With a directory as the bucket, its log has no copy.
fn lose_log(cluster: &mut Monitored) {
    let others = [cluster.member("store-gateway").gossip()];
    let ingester = cluster.member("ingester");
    fs::remove_dir_all(ingester.server.local()).unwrap();
    ingester.start_again(&others);
    let replacement = cluster.members.iter().find(|member| member.name == "ingester").unwrap();
    scrape_only(cluster, &replacement.server);
    until_fired(cluster, &["FlamestoreLogLost"], || ());
}

fn break_archive(cluster: &Monitored) {
    let store = S3::start().expect("versitygw");
    let proxy = FaultyProxy::start(store.addr(), 1);
    proxy.inject_faults(false);
    let server = Server::start(&Vec::from_iter(proxy.flags(store.flags()).iter().map(String::as_str)));
    scrape_only(cluster, &server);
    proxy.deny_all();
    until_fired(cluster, &["FlamestoreAcknowledgingFromDisk", "FlamestoreLogCopyLagging"], || {
        assert_eq!(server.client().push_folded("shop", now_seconds(), "main 1\n").unwrap().0, 200);
    });
}

/// Each push fills the heads. They are too small if that takes less than a fifteenth of their maximum age.
fn overflow_heads(cluster: &Monitored) {
    let server = Server::start(&["-ingester.max-head-bytes=100000", "-ingester.max-head-age=15s"]);
    scrape_only(cluster, &server);
    let stacks: String = (0..2000).map(|i| format!("main;function_{i} 1\n")).collect();
    until_fired(cluster, &["FlamestoreMemoryTooSmall"], || {
        assert_eq!(server.client().push_folded("shop", now_seconds(), &stacks).unwrap().0, 200);
    });
}

/// Damages the blocks of an hour, so that its summary fails, and then lets them expire.
fn lose_history(cluster: &Monitored) {
    let overrides = cluster.path("retention.yaml");
    fs::write(&overrides, "overrides: {}").unwrap();
    let server = Server::start(&[
        &format!("-runtime-config.file={}", overrides.display()),
        "-runtime-config.reload-period=1s",
        "-ingester.max-head-age=1s",
        "-compactor.compaction-interval=1s",
        "-compactor.cleanup-interval=1s",
        "-compactor.deletion-delay=1s",
        "-compactor.summary-retention-period=400d",
        "-validation.reject-older-than=0",
    ]);
    scrape_only(cluster, &server);
    let time = now_seconds() - 4 * HOUR;
    until_fired(cluster, &["FlamestoreSummariesIncomplete"], || {
        assert_eq!(server.client().push_folded("shop", time, &format!("main {}\n", now_seconds())).unwrap().0, 200);
        let stored = files(&server.bucket().join("anonymous/blocks"));
        for file in stored.iter().filter(|file| file.extension().is_some_and(|it| it == "parquet")) {
            // The compactor may have deleted the block.
            let _ = fs::write(file, "damaged");
        }
    });
    fs::write(&overrides, "overrides: {anonymous: {retention_period: 1h}}").unwrap();
    until_fired(cluster, &["FlamestoreHistoryLost"], || ());
}

/// Loses one of two old blocks, and then lets the other expire.
fn shorten_retention(cluster: &Monitored) {
    let overrides = cluster.path("short-retention.yaml");
    fs::write(&overrides, "overrides: {}").unwrap();
    let mut server = Server::start(&[
        &format!("-runtime-config.file={}", overrides.display()),
        "-runtime-config.reload-period=1s",
        "-compactor.cleanup-interval=1s",
        "-compactor.compaction-interval=1h",
        "-validation.reject-older-than=0",
    ]);
    for hours in [100, 200] {
        assert_eq!(server.client().push_folded("shop", now_seconds() - hours * HOUR, "main 1\n").unwrap().0, 200);
        server.stop();
        server.start_again();
    }
    scrape_only(cluster, &server);
    let blocks = server.client().get("/api/v1/blocks").unwrap();
    let block = serde_json::from_str::<Value>(&blocks).unwrap()["blocks"][0]["block"].take();
    fs::remove_dir_all(server.bucket().join("anonymous/blocks").join(block.as_str().unwrap())).unwrap();
    until_fired(cluster, &["FlamestoreLossOpen"], || ());
    fs::write(&overrides, "overrides: {anonymous: {retention_period: 1h}}").unwrap();
    until_fired(cluster, &["FlamestoreSuddenExpiry"], || ());
}

/// With the short rules, every certificate is about to expire.
fn use_certificate(cluster: &Monitored) {
    let ca = TestCa::new("alerts");
    let certificate = ca.server();
    let flags = certificate.flags("grpc");
    let server = Server::start(&Vec::from_iter(flags.iter().map(String::as_str)));
    scrape_only(cluster, &server);
    until_fired(cluster, &["FlamestoreCertificateExpiring"], || ());
}

fn fill_disk(cluster: &Monitored) {
    let dir = tempfile::tempdir().unwrap();
    let disk = SmallDisk::new(dir.path(), 4).expect("a small disk");
    let server = start_with_flags(&disk, "0.5", &["-compactor.cleanup-interval=1s", "-validation.reject-older-than=0"]);
    scrape_only(cluster, &server);
    let rng = SeededRng::new(1);
    until_fired(cluster, &["FlamestoreVolumeTooSmall", "FlamestoreDeletingForSpace"], || {
        server.client().push_folded("shop", now_seconds() - 2 * HOUR, &stacks(0, &rng)).unwrap();
    });
    until_fired(cluster, &["FlamestoreDiskFull"], || leave_free(&disk, 0));
}

fn break_credentials(cluster: &Monitored) {
    let file = cluster.path("credentials.yaml");
    fs::write(&file, "anonymous: {roles: [monitor]}").unwrap();
    let server = Server::start(&[&format!("-auth.file={}", file.display()), "-auth.reload-period=1s"]);
    scrape_only(cluster, &server);
    fs::write(&file, "anonymous: {roles: [no_such_role]}").unwrap();
    until_fired(cluster, &["FlamestorePushesUnauthorized", "FlamestoreSecretsNotReloaded"], || {
        assert_eq!(server.client().push_folded("shop", now_seconds(), "main 1\n").unwrap().0, 401);
    });
}

fn set_clock_ahead(cluster: &Monitored) {
    const AHEAD: &str = "#include <sys/syscall.h>\n#include <time.h>\n#include <unistd.h>
        int clock_gettime(clockid_t clock, struct timespec *time) {
            int failed = syscall(SYS_clock_gettime, clock, time);
            if (clock == CLOCK_REALTIME) time->tv_sec += 600;
            return failed;
        }";
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    let right = [Member::start("right", "compactor", &flags, &[])];
    let mut wrong = Member::start("wrong", "compactor", &flags, &right).server;
    wrong.kill();
    wrong.start_again_with(&[("LD_PRELOAD", &preload::library(dir.path(), AHEAD))]);
    scrape_only(cluster, &wrong);
    until_fired(cluster, &["FlamestoreClockSkew", "FlamestoreMemberWithdrawn"], || ());
}

fn fill_port(cluster: &Monitored) {
    let server = Server::start(&["-server.http-conn-limit=20"]);
    scrape_only(cluster, &server);
    until_fired(cluster, &["FlamestorePortFull"], || {
        let _connections: Vec<_> = (0..40).map(|_| std::net::TcpStream::connect(server.http()).unwrap()).collect();
        // It waits behind the others. The port may refuse it.
        let _ = server.client().try_get("/ready");
    });
}

/// Lets Prometheus scrape a server that lacks a working disk and file descriptors, and then nothing.
fn replace_targets(cluster: &Monitored) {
    let server = Server::start_with(&[], &[("FAILPOINTS", "wal-before-write=return")]);
    scrape_only(cluster, &server);
    until_fired(cluster, &["FlamestoreLogFailing"], || {
        assert_eq!(server.client().push_folded("shop", now_seconds(), "main 1\n").unwrap().0, 503);
    });
    let _connections: Vec<_> = (0..50).map(|_| std::net::TcpStream::connect(server.http()).unwrap()).collect();
    until_fired(cluster, &["FlamestoreFilesShort"], || {
        let limit = fs::read_dir(format!("/proc/{}/fd", server.pid())).unwrap().count() * 9 / 8;
        let args = [format!("--pid={}", server.pid()), format!("--nofile={limit}:")];
        run(Command::new("prlimit").args(args), Duration::from_secs(600));
    });
    fs::write(cluster.path("targets.json"), "[]").unwrap();
    until_fired(cluster, &["FlamestoreAbsent"], || ());
}
