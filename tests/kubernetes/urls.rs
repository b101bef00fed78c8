//! Static URLs in a cluster.

use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{tools, until};
use serde_json::json;

use super::pods::Program;
use super::{allocated, is_near, targets};

#[test]
#[ignore = "long: repeats a test of scraping in a cluster; needs Go"]
fn a_url_is_scraped_by_one_of_the_distributors_that_have_it() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let mut program = Program::start("127.0.0.1:0", None);
    let with_services = |name: &str, services: &[String]| {
        let target = json!({"url": format!("http://127.0.0.1:{}", program.port), "profile_types": ["memory"]});
        let entry = |service| json!({"profile_id": service, "interval": "1s", "targets": [target]});
        let file = dir.path().join(name);
        let entries = Vec::from_iter(services.iter().map(entry));
        std::fs::write(&file, json!({"pyroscope": {"scrape_profiles": entries}}).to_string()).unwrap();
        [shared_directory(&dir.path().join("bucket")), vec![format!("-config.file={}", file.display())]].concat()
    };
    let services: Vec<String> = (0..24).map(|number| format!("s{number}")).collect();
    let mut members = vec![Member::start(
        "a",
        "distributor,ingester,querier,query-frontend,store-gateway",
        &with_services("a.yaml", &services),
        &[],
    )];
    members.push(Member::start("b", "distributor", &with_services("b.yaml", &services[..20]), &members));
    members.push(Member::start("c", "distributor", &with_services("c.yaml", &[]), &members));
    let client = members[0].server.client();
    until("one scraper for each service", || {
        let rows = targets(&client);
        let has_moved = rows.iter().any(|row| row["distributor"].as_str().unwrap().starts_with("distributor-b"));
        let is_settled = rows.len() == 24 && has_moved && rows.iter().all(|row| row["pushed"].as_u64() > Some(2));
        if is_settled { Ok(()) } else { Err(format!("{rows:?}")) }
    });
    program.tell("100");
    for service in &services {
        until(service, || is_near(allocated(&client, &format!("{{service_name={service:?}}}"), "main.atOnce"), 100));
    }
}
