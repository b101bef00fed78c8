//! Changes the tenants of namespaces while agents push.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use flamestore_tests::{Client, tools, until};
use serde_json::json;

use super::agent::Agent;
use super::centre::{Centre, centre_values, render, values};
use crate::kubernetes::now_seconds;

const NAMESPACES: [&str; 3] = ["shop", "pay-eu", "pay-test"];
const TENANTS: [&str; 4] = ["platform", "team-a", "payments", "quality"];
const SAMPLE_NANOS: i64 = 10_000_000;

/// Pushes one sample of a function, which tells this profile from all others.
fn push(client: &Client, namespace: &str, function: &str) {
    let path = format!("/ingest?name=app.cpu%7Bnamespace={namespace}%7D&from={}&sampleRate=100", now_seconds());
    let (status, text) = client.post(&path, "text/plain", &[], format!("{function} 1\n").as_bytes()).unwrap();
    assert_eq!(status, 200, "{text}");
}

/// Ends the load, also if the test fails.
struct StopOnDrop<'a>(&'a AtomicBool);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Upgrades the release with a mapping, and waits until the distributor has the entry.
fn upgrade(centre: &Centre, mapping: serde_json::Value, entry: &str) {
    let mut values = centre_values();
    values["discovery"]["tenants"] = mapping;
    let rendered = render("centre", &values);
    for role in centre.members.iter().map(|member| &member.name) {
        assert_eq!(rendered.pod(role), centre.rendered.pod(role), "Kubernetes would replace the pods of {role}");
    }
    centre.mount(&rendered);
    await_page(centre, "/runtime_config", entry);
}

fn await_page(centre: &Centre, path: &str, text: &str) {
    until(text, || {
        let page = centre.client("distributor", "admin").get(path)?;
        if page.contains(text) { Ok(()) } else { Err(page) }
    });
}

#[test]
#[ignore = "long: starts six roles and pushes through four reloads; needs Helm"]
fn the_mapping_changes_under_load_and_each_profile_has_one_tenant() {
    if !tools::have("helm", "helm", &["--help"]) {
        return;
    }
    let mut centre = Centre::start(&centre_values());
    centre.start_role("query-frontend");
    let agent = Agent::new(&centre, &values("Add a cluster")).client;
    let acknowledged = Mutex::new(Vec::new());
    let is_over = AtomicBool::new(false);
    let mut expected = Vec::new();
    let mut probe = |step: &str, tenants: [&'static str; 3]| {
        for (namespace, tenant) in NAMESPACES.into_iter().zip(tenants) {
            let function = format!("{step}_{namespace}");
            push(&agent, namespace, &function);
            expected.push((function, tenant));
        }
    };
    let load = |namespace: &str| {
        for function in (0..).map(|number| format!("load_{namespace}_{number}")) {
            push(&agent, namespace, &function);
            acknowledged.lock().unwrap().push(function);
            if is_over.load(Ordering::Relaxed) {
                return;
            }
        }
    };
    thread::scope(|scope| {
        let _stop = StopOnDrop(&is_over);
        for namespace in NAMESPACES {
            let load = &load;
            scope.spawn(move || load(namespace));
        }
        probe("guide", ["team-a", "payments", "payments"]);
        upgrade(&centre, json!({"shop": "payments", "pay-*": "payments", "pay-t*": "quality"}), "pay-t* quality");
        probe("longer", ["payments", "payments", "quality"]);
        centre.write("tenants.yaml", "discovery: {tenants: ['*-eu team-a']}");
        await_page(&centre, "/metrics", "runtime_config_last_reload_successful 0");
        probe("invalid", ["payments", "payments", "quality"]);
        upgrade(&centre, json!({}), "tenants: []");
        probe("empty", ["platform"; 3]);
        upgrade(&centre, json!({"pay-eu": "team-a"}), "pay-eu team-a");
        probe("last", ["platform", "team-a", "platform"]);
    });

    let stored = TENANTS.map(|tenant| centre.reader(tenant).cpu("{}", now_seconds() - 3600, now_seconds() + 60));
    let places = |function: &str| {
        let tenants = TENANTS.into_iter().zip(&stored);
        Vec::from_iter(tenants.filter_map(|(tenant, flame)| Some((tenant, *flame.totals.get(function)?))))
    };
    for (function, tenant) in &expected {
        assert_eq!(places(function), [(*tenant, SAMPLE_NANOS)], "{function}");
    }
    let acknowledged = acknowledged.into_inner().unwrap();
    for function in &acknowledged {
        assert!(matches!(places(function)[..], [(_, SAMPLE_NANOS)]), "{function}: {:?}", places(function));
    }
    let total: i64 = stored.iter().map(|flame| flame.total).sum();
    assert_eq!(total, (acknowledged.len() + expected.len()) as i64 * SAMPLE_NANOS);
    for (tenant, flame) in TENANTS.into_iter().zip(&stored) {
        assert!(flame.totals.keys().any(|name| name.starts_with("load_")), "{tenant} has none of the load");
    }
    assert!(centre.members.iter_mut().all(|member| !member.server.has_ended()));
    println!("{} acknowledged profiles", acknowledged.len());
}
