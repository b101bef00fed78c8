//! Tests what the program of each role uses and reports.

use std::fs;
use std::process::Command;

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::programs::built;
use flamestore_tests::{files, folded, until};
use serde_json::json;

use super::support::{at, is, metric, now, push, start_all_roles, total};

#[test]
fn processes_with_all_roles_form_a_cluster() {
    let dir = tempfile::tempdir().unwrap();
    let flags = shared_directory(dir.path());
    // Ports are not known in advance, so another process is the seed.
    let mut members = vec![Member::start("seed", "compactor", &flags, &[])];
    for name in ["first", "second"] {
        members.push(Member::start(name, "all", &flags, &members));
    }
    let clients = [members[1].server.client(), members[2].server.client()];
    for client in &clients {
        until("both ingesters", || is(2, metric(client, "pyroscope_distributor_ingester_clients")));
        (0..10).for_each(|n| push(client, &format!("service-{n}"), 3));
    }
    let sum = |client| (0..10).map(|n| total(client, &format!("service-{n}"))).sum();
    assert_eq!([sum(&clients[0]), sum(&clients[1])], [Ok(60), Ok(60)]);
    members[1].server.stop();
    until("the profiles of the stopped process", || is(60, sum(&clients[1])));
}

#[test]
fn a_distributor_needs_no_bucket_and_no_folder_for_pushes() {
    let members = [Member::start("ingester-0", "ingester", &[], &[])];
    let distributor = Member::start("distributor-0", "distributor", &[], &members).server;
    push(&distributor.client(), "api", 1);
    assert!(!distributor.bucket().exists() && !distributor.local().exists());
    let path = "/debuginfo.v1alpha1.DebuginfoService/ShouldInitiateUpload";
    let offer = json!({"file": {"gnuBuildId": "ab"}});
    let (status, text) =
        distributor.client().post(path, "application/json", &[], offer.to_string().as_bytes()).unwrap();
    assert!(
        status == 503 && text.contains("uses another bucket"),
        "debug information needs the cluster's bucket: {text}"
    );

    let ingester = members[0].server.client();
    let uploads =
        r#"pyroscope_request_duration_seconds_count{method="gRPC",route="/flamestore.internal.v1.Store/Upload""#;
    for name in ["pyroscope_head_profiles ", "pyroscope_head_samples ", uploads] {
        until(name, || is(1, metric(&ingester, name)));
    }
}

#[test]
fn a_compactor_gets_the_memory_of_the_roles_that_it_lacks() {
    let compactor = Member::start("compactor-0", "compactor", &["-memory-limit=536870912".into()], &[]);
    let compactor = compactor.server.client();
    let mebibytes =
        |part| metric(&compactor, &format!("flamestore_memory_budget_bytes{{part=\"{part}\"}}")).unwrap() >> 20;
    assert_eq!([mebibytes("compaction"), mebibytes("heads")], [512 - 128 - 44, 0]);
}

#[test]
fn a_program_refuses_the_target_of_another_role() {
    let output = Command::new(built("flamestore-querier")).arg("-target=ingester").output().unwrap();
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("has no ingester"),
        "{output:?}"
    );
}

#[test]
fn calls_use_the_configured_port_and_timeout() {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let address = silent.local_addr().unwrap();
    let flags = [format!("-ingester.lifecycler.port={}", address.port()), "-distributor.push.timeout=300ms".into()];
    let members = [Member::start("ingester-0", "ingester", &flags, &[])];
    let distributor = Member::start("distributor-0", "distributor", &flags, &members);
    let (status, body) = distributor.server.client().push_folded("api", now(), &folded(&["main"], 1)).unwrap();
    assert!(
        status == 503 && body.contains(&format!("{address} does not answer: timeout after 300ms")),
        "{status} {body}"
    );
}

#[test]
fn a_block_that_a_store_gateway_finds_damaged_is_quarantined() {
    let dir = tempfile::tempdir().unwrap();
    let mut members = start_all_roles(&shared_directory(dir.path()));
    push(&at(&mut members, "distributor").server.client(), "api", 5);
    at(&mut members, "ingester").server.stop();
    for file in files(dir.path()).iter().filter(|file| file.extension().is_some_and(|e| e == "parquet")) {
        fs::write(file, vec![0; fs::read(file).unwrap().len()]).unwrap();
    }
    let frontend = at(&mut members, "query-frontend").server.client();
    total(&frontend, "api").expect_err("a partial response");
    assert_eq!(metric(&frontend, "flamestore_partial_responses_total"), Ok(1));
    until("the quarantine", || {
        frontend.get("/api/v1/blocks").and_then(|all| all.contains("quarantined").then_some(()).ok_or(all))
    });
}
