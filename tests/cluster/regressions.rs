//! Tests the search for regressions with a process for each role.

use flamestore_tests::history::{CAUSE, END, FLAGS, Past, SLOWER, USUAL};
use flamestore_tests::member::shared_directory;
use serde_json::json;

use super::support::{at, start_all_roles};

#[test]
fn regressions_are_found_in_a_cluster_and_a_lost_ingester_makes_the_answer_partial() {
    let (dir, past) = (tempfile::tempdir().unwrap(), Past::start());
    let flags = [shared_directory(dir.path()), FLAGS.map(str::to_owned).into()].concat();
    let mut members = start_all_roles(&flags);
    let distributor = at(&mut members, "distributor").server.client();
    past.push(&distributor, "app", "version=1", 150..200, USUAL);
    past.push(&distributor, "app", "version=2", 200..END, SLOWER);

    let frontend = at(&mut members, "query-frontend").server.client();
    let report = past.get(&frontend, "regressions", 180..END, "");
    let [found] = report["regressions"].as_array().unwrap().as_slice() else { panic!("{report:#}") };
    assert_eq!(
        [&found["function"], &found["version"], &report["partial"]],
        [&json!(CAUSE), &json!("2"), &json!(false)]
    );

    at(&mut members, "ingester").server.kill();
    assert_eq!(past.get(&frontend, "regressions", 180..END, "")["partial"], true);
}
