//! Small clusters for tests.

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::member::Member;
use flamestore_tests::{Client, folded, until};

pub(super) fn now() -> i64 {
    SystemClock::default().now_nanos() / 1_000_000_000
}

/// Starts a process for each role. The order ensures that every process finds the ones that it needs.
pub(crate) fn start_all_roles(flags: &[String]) -> Vec<Member> {
    let mut members = Vec::new();
    for role in ["store-gateway", "ingester", "querier", "query-frontend", "distributor", "compactor"] {
        members.push(Member::start(&format!("{role}-0"), role, flags, &members));
    }
    members
}

/// Starts `count` ingesters, and last a process with the other roles. That one has no compactor.
pub(super) fn start_with_ingesters(count: usize, flags: &[String]) -> Vec<Member> {
    let mut members = Vec::new();
    for n in 0..count {
        let zone = format!("-ingester.availability-zone=zone-{n}");
        members.push(Member::start(&format!("ingester-{n}"), "ingester", &[flags, &[zone]].concat(), &members));
    }
    members.push(Member::start("front-0", "distributor,query-frontend,querier,store-gateway", flags, &members));
    let front = members[count].server.client();
    until("all ingesters", || is(count as i64, metric(&front, "pyroscope_distributor_ingester_clients")));
    members
}

pub(crate) fn at<'a>(members: &'a mut [Member], role: &str) -> &'a mut Member {
    members.iter_mut().find(|member| member.name.starts_with(&format!("{role}-"))).expect(role)
}

pub(super) fn total(client: &Client, service: &str) -> Result<i64, String> {
    let flame = client.whole_cpu(&format!("{{service_name=\"{service}\"}}"), now() - 3600, now() + 1)?;
    Ok(flame.total / 10_000_000)
}

pub(super) fn is(wanted: i64, found: Result<i64, String>) -> Result<(), String> {
    match found? {
        found if found == wanted => Ok(()),
        found => Err(format!("{found}, not {wanted}")),
    }
}

#[track_caller]
pub(super) fn push(client: &Client, service: &str, samples: i64) {
    assert_eq!(
        client.push_folded(service, now(), &folded(&["main"], samples)).expect("a response"),
        (200, String::new())
    );
}

/// The sum of the series whose line starts with `start`.
pub(super) fn metric(client: &Client, start: &str) -> Result<i64, String> {
    let value = |line: &str| line.rsplit(' ').next()?.parse::<f64>().ok();
    Ok(client.get("/metrics")?.lines().filter(|line| line.starts_with(start)).filter_map(value).sum::<f64>() as i64)
}
