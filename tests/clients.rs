//! Asks every client for the same selection, and compares all its numbers with arithmetic on the pushed profiles.

mod drilldown;
mod exports;
mod flamectl;
mod grafana;
mod mcp;
mod question;
mod rules;
mod ui;
mod workload;

use flamestore_tests::client::CPU;
use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use question::{Mismatches, Question};
use rules::Rules;
use workload::{MEASURES, SELECTOR, Workload};

const SEED: u64 = 8;
const WITHOUT_COMPACTION: &[&str] = &["-validation.reject-older-than=0", "-compactor.disabled-tenants=anonymous"];
/// A small tenant gets summaries only with a retention for them.
const WITH_SUMMARIES: &[&str] = &["-compactor.compaction-interval=50ms", "-compactor.summary-retention-period=400d"];

#[test]
fn every_client_agrees_with_arithmetic_in_heads_blocks_and_summaries() {
    let workload = Workload::new(SEED);
    let rules = Rules::new(&workload);
    let mismatches = Mismatches::default();
    let flags =
        |due: i64, more: &[&str]| Vec::from_iter(more.iter().map(|flag| (*flag).to_owned()).chain(rules.flags(due)));
    let check = |server: &Server, due: i64, storage: &str| {
        ask_every_client(server, &workload, storage, &mismatches);
        rules.check(&server.client(), due, storage, &mismatches);
    };

    let due = workload.start + 30;
    let mut server = Server::start(&Vec::from_iter(flags(due, WITHOUT_COMPACTION).iter().map(String::as_str)));
    workload.push(&server.client());
    Rules::create(&server.client());
    check(&server, due, "heads");
    assert_eq!(blocks_read(&server.client(), &workload), 0);

    let due = workload.start + 200;
    server.stop();
    server.set_flags(flags(due, WITHOUT_COMPACTION));
    server.start_again();
    assert!(blocks_read(&server.client(), &workload) > 0);
    check(&server, due, "blocks");

    let due = workload.start + 330;
    server.stop();
    server.set_flags(flags(due, WITH_SUMMARIES));
    server.start_again();
    until("answers from summaries alone", || match blocks_read(&server.client(), &workload) {
        0 => Ok(()),
        blocks => Err(format!("{blocks} blocks were read")),
    });
    check(&server, due, "summaries");
    mismatches.assert_none();
}

fn ask_every_client(server: &Server, workload: &Workload, storage: &str, mismatches: &Mismatches) {
    for measure in &MEASURES {
        for period in [workload.days(), workload.minutes()] {
            let question = Question { server, workload, measure, period, storage, mismatches };
            ui::check(&question);
            grafana::check(&question);
            drilldown::check(&question);
            flamectl::check(&question);
            mcp::check(&question);
            exports::check(&question);
        }
    }
}

/// Returns the number of blocks that a series and a flame graph of all days need.
fn blocks_read(client: &Client, workload: &Workload) -> u64 {
    let days = workload.days();
    let request: Value = json!({
        "profileTypeID": CPU, "labelSelector": SELECTOR,
        "start": days.from * 1000, "end": days.until * 1000, "step": 3600,
    });
    let mut blocks = 0;
    for method in ["SelectSeries", "SelectMergeStacktraces"] {
        let path = format!("/querier.v1.QuerierService/{method}");
        let response = client.exchange(&path, "application/json", &[], request.to_string().as_bytes()).unwrap();
        assert_eq!(response.status(), 200, "{}", String::from_utf8_lossy(response.body()));
        blocks += crate::open_format::summaries::blocks_read(&response);
    }
    blocks
}
