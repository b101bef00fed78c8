//! Compares each panel of the operations dashboard with the requests to a cluster and with its bucket.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use flamestore_tests::prometheus::Prometheus;
use flamestore_tests::{base64, files, until};
use serde_json::{Value, json};

use super::dashboards::{dashboard, panels, targets};
use super::monitored::{CPU, HOUR, Monitored, ROLES, pprof};
use super::{has, now_seconds};

/// Age of the flushed profiles, which is old enough for compaction.
const OLD: i64 = 72 * HOUR;
const SECOND: u64 = 1_000_000_000;

/// Replaces the variables as Grafana does if "All" is selected.
fn expand(dashboard: &Value, prometheus: &Prometheus, expr: &str) -> Result<String, String> {
    let mut expr = expr.replace("$__rate_interval", "1h");
    for variable in dashboard["templating"]["list"].as_array().unwrap().iter().filter(|v| v["type"] == "query") {
        let name = variable["name"].as_str().unwrap();
        let all = match variable["allValue"].as_str() {
            Some(all) => all.to_owned(),
            None => {
                let query = variable["query"]["query"].as_str().unwrap().strip_prefix("label_values(").unwrap();
                let series = query.strip_suffix(&format!(", {name})")).unwrap();
                Vec::from_iter(prometheus.label_values(series, name)?).join("|")
            }
        };
        expr = expr.replace(&format!("${name}"), &all);
    }
    Ok(expr)
}

/// Sends five pushes over three protocols, of which three store a profile, three queries, and a request with a wrong token.
/// Returns the number of reads, which includes listings of the blocks.
fn send_requests(cluster: &Monitored) -> u32 {
    let old = pprof(CPU, SECOND, OLD);
    for _ in 0..2 {
        assert_eq!(cluster.push("shop", &old), 200);
        // A deletion flushes the ingesters. Its range overlaps no block, so it neither causes a compaction nor aborts one.
        let nothing = "/api/v1/delete?query=%7Bpod%3D%22none%22%7D&from=1&until=2";
        let (status, text) = cluster.client("compactor").post(nothing, "text/plain", &[], b"").unwrap();
        assert!(status < 300, "{text}");
    }
    let mut listings = 0;
    until("one compacted block", || {
        listings += 1;
        let listed: Value = serde_json::from_str(&cluster.client("compactor").get("/api/v1/blocks")?).unwrap();
        if listed["blocks"][0]["profiles"] == 2 { Ok(()) } else { Err(listed.to_string()) }
    });
    let distributor = cluster.client("distributor");
    let labels = json!([{"name": "__name__", "value": "process_cpu"}, {"name": "service_name", "value": "shop"}]);
    let series = json!({"labels": labels, "samples": [{"rawProfile": base64(&pprof(CPU, SECOND, 0))}]});
    distributor.call("push.v1.PusherService/Push", &json!({"series": [series]}));
    assert_eq!(distributor.post("/v1development/profiles", "application/x-protobuf", &[], b"").unwrap().0, 200);
    assert_ne!(cluster.push("shop", &pprof(CPU, SECOND, -HOUR)), 200, "a profile from the future");
    assert_eq!(cluster.client("querier").bearer("wrong").try_get("/config").unwrap().0, 401);
    let now = now_seconds();
    for _ in 0..3 {
        let flame = cluster.client("query-frontend").whole_cpu("{}", now - OLD - HOUR, now + 1).unwrap();
        assert_eq!(flame.total as u64, 3 * SECOND);
    }
    3 + listings
}

/// Returns the sum of all series of each panel, with totals in place of rates.
fn expected(cluster: &Monitored, reads: u32) -> BTreeMap<&'static str, RangeInclusive<f64>> {
    let exactly = |value: f64| value..=value;
    let (flushed, compacted): (Vec<_>, Vec<_>) = cluster.blocks().into_iter().partition(|(_, meta)| meta["level"] == 0);
    let flushed_bytes: f64 = flushed.iter().map(|(_, meta)| meta["stats"]["bytes"].as_f64().unwrap()).sum();
    let servers = || cluster.members.iter().map(|member| &member.server);
    let logs = servers().flat_map(|server| files(&server.local().join("wal")));
    let log_bytes = logs.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum::<u64>() as f64;
    let memory = servers().map(|server| server.memory_bytes("VmRSS")).sum::<u64>() as f64;
    let (seconds, processes) = (1e-9..=600.0, ROLES.len() as f64);
    BTreeMap::from([
        ("Processes up", exactly(processes)),
        ("Profiles", exactly(4.0)),
        // Three samples with a missing location, and the profile from the future.
        ("Refused samples", exactly(4.0)),
        ("Log failures", exactly(0.0)),
        ("Blocks lost or damaged", exactly(0.0)),
        ("Blocks in the bucket", exactly(1.0)),
        ("Pushes", exactly(5.0)),
        ("Push duration, 99 %", seconds.clone()),
        ("Received", exactly(4.0 * pprof(CPU, SECOND, 0).len() as f64)),
        ("Decoding, 99 %", seconds.clone()),
        ("CPU use of services", exactly(3.0)),
        ("Log: fsync, 99 %", seconds.clone()),
        ("Log: size", 1.0..=log_bytes),
        ("Heads", 1.0..=1e7),
        ("Series in memory", exactly(1.0)),
        ("Blocks written", exactly(2.0)),
        ("Block size", exactly(flushed_bytes / 2.0)),
        ("Queries", exactly(reads.into())),
        ("Query duration, 99 %", seconds.clone()),
        ("Queue", exactly(0.0)),
        ("Partial responses", exactly(0.0)),
        ("Time in the queue, 99 %", seconds.clone()),
        ("Bytes from the bucket for a query", 1.0..=2.0 * flushed_bytes),
        ("Cache hits", 0.1..=2.0),
        ("Requests to the bucket", files(&cluster.path("bucket")).len() as f64..=1e6),
        ("Failed requests", exactly(0.0)),
        ("Duration, 99 %", seconds.clone()),
        ("Transferred", flushed_bytes..=1e9),
        ("Blocks known", exactly(1.0)),
        ("Caches", 1.0..=1e7),
        ("Blocks", exactly(1.0)),
        ("Compactions", exactly(compacted.len() as f64)),
        ("Duration of a compaction, 99 %", seconds.clone()),
        ("Since the last good run", seconds.clone()),
        ("Blocks deleted", exactly((flushed.len() + compacted.len() - 1) as f64)),
        ("Oldest block not compacted", exactly(0.0)),
        ("CPU", seconds),
        ("Memory", 0.8 * memory..=1.2 * memory),
        ("Members", exactly(processes)),
        // The scrapes count too.
        ("Requests by credential", 10.0..=1e6),
        ("Refused requests", exactly(1.0)),
    ])
}

#[test]
#[ignore = "needs Prometheus and the real time"]
fn the_operations_dashboard_shows_what_the_cluster_did() {
    if !has("prometheus") {
        return;
    }
    let credentials = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&credentials, "anonymous: {roles: [admin]}").unwrap();
    let cluster = Monitored::start(&[&format!("-auth.file={}", credentials.path().display())], &[]);
    let reads = send_requests(&cluster);
    let (dashboard, prometheus) = (dashboard("operations"), &cluster.prometheus);
    let sum = |panel: &Value| {
        let mut sum = 0.0;
        for target in targets(panel) {
            let expr = expand(&dashboard, prometheus, target["expr"].as_str().unwrap())?;
            if prometheus.values(&expr)?.is_empty() {
                return Err(format!("no data for {expr}"));
            }
            // A rate is extrapolated from the times of the scrapes. The total of its counter is exact.
            let totals = prometheus.values(&expr.replace("rate(", "last_over_time("))?;
            sum += totals.iter().filter(|value| !value.is_nan()).sum::<f64>();
        }
        Ok(sum)
    };
    let done = now_seconds() + 1;
    until("a scrape after the last request", || {
        let scraped = prometheus.values(&format!("timestamp(up) > {done} and up == 1"))?.len();
        if scraped > 2 * ROLES.len() { Ok(()) } else { Err(format!("{scraped} targets")) }
    });
    let mut open = panels(&dashboard);
    until("the expected values", || {
        let (expected, mut wrong) = (expected(&cluster, reads), Vec::new());
        open.retain(|(title, panel)| {
            let expected = expected.get(title).unwrap_or_else(|| panic!("the panel {title} has no expected value"));
            let found = sum(panel);
            let is_wrong = !found.as_ref().is_ok_and(|sum| expected.contains(sum));
            wrong.extend(is_wrong.then(|| format!("\n{title}: {found:?}, not {expected:?}")));
            is_wrong
        });
        assert!(now_seconds() - done < 300, "{}", wrong.concat());
        if wrong.is_empty() { Ok(()) } else { Err(wrong.concat()) }
    });
}
