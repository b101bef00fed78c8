//! Tests that no response has data of a tenant that the credential lacks.

use std::collections::BTreeSet;

use axum::body::Body;
use flamestore_clock::{Rng, SeededRng};
use flamestore_tests::client::CPU;
use flamestore_tests::{Client, base64};
use serde_json::{Value, json};

use super::support::{AuthFiles, bearer, credential, issuer, now, token};
use super::wire::{Protocol, Wire, refusal};

const SEED: u64 = 28;
const TENANTS: [&str; 4] = ["a", "ab", "b", "*"];
const REQUESTS: usize = 600;

/// Returns a text that is in all data of a tenant, and in no request of the readers.
fn marker(tenant: usize) -> String {
    format!("marker{tenant}x")
}

/// Returns a limit that only this tenant has.
fn limit(tenant: usize) -> String {
    format!("77700{tenant}")
}

/// Stores a setting, a rule, an ad hoc file and a deletion. Returns the ids of the last two.
fn store(client: &Client, marker: &str, at: i64) -> [String; 2] {
    client.call("settings.v1.SettingsService/Set", &json!({ "setting": { "name": "same", "value": marker } }));
    let matchers = [format!("{{__profile_type__=\"{CPU}\"}}")];
    let rule = json!({ "metricName": format!("profiles_recorded_{marker}"), "matchers": matchers });
    client.call("settings.v1.RecordingRulesService/UpsertRecordingRule", &rule);
    let file = json!({ "name": "same.folded", "profile": base64(format!("main;{marker} 1\n").as_bytes()) });
    let file = client.call("adhocprofiles.v1.AdHocProfileService/Upload", &file);
    let path = format!("/api/v1/delete?query=%7Bservice_name%3D%22gone_{marker}%22%7D&from={}&until={at}", at - 60);
    let (status, deletion) = client.post(&path, "text/plain", &[], b"").unwrap();
    assert_eq!(status, 202, "{deletion}");
    [file, serde_json::from_str(&deletion).unwrap()].map(|stored: Value| stored["id"].as_str().unwrap().to_owned())
}

/// Returns the reads, which are the same for all tenants, so that a cache without the tenant in its key would mix them.
fn reads(at: i64, ids: &[[String; 2]]) -> Vec<(String, Option<Value>)> {
    let (start, end) = ((at - 600) * 1000, (at + 600) * 1000);
    let select = json!({ "profileTypeID": CPU, "labelSelector": "{}", "start": start, "end": end });
    let mut series = select.clone();
    (series["step"], series["groupBy"]) = (json!(60), json!(["service_name"]));
    let query = format!("query={CPU}%7B%7D&from={}&until={}", at - 600, at + 600);
    let pages = ["/api/v1/blocks", "/api/v1/delete", "/api/v1/tenant_limits", "/runtime_config"].map(String::from);
    let queries = ["/render", "/api/v1/query"].map(|path| format!("{path}?{query}"));
    let deletions = ids.iter().map(|[_, deletion]| format!("/api/v1/delete/{deletion}"));
    let gets = pages.into_iter().chain(queries).chain(deletions).map(|path| (path, None));
    let calls = [
        ("/querier.v1.QuerierService/SelectMergeStacktraces", select.clone()),
        ("/querier.v1.QuerierService/SelectMergeProfile", select.clone()),
        ("/querier.v1.QuerierService/SelectSeries", series),
        ("/querier.v1.QuerierService/Diff", json!({ "left": select, "right": select })),
        ("/querier.v1.QuerierService/Series", json!({ "start": start, "end": end })),
        ("/querier.v1.QuerierService/LabelValues", json!({ "name": "service_name", "start": start, "end": end })),
        ("/settings.v1.SettingsService/Get", json!({})),
        ("/settings.v1.RecordingRulesService/ListRecordingRules", json!({})),
    ];
    let files = ids.iter().map(|[file, _]| ("/adhocprofiles.v1.AdHocProfileService/Get", json!({ "id": file })));
    gets.chain(calls.into_iter().chain(files).map(|(path, body)| (path.to_owned(), Some(body)))).collect()
}

#[test]
fn random_credentials_see_only_their_tenants() {
    let (rng, at) = (SeededRng::new(SEED), now());
    let below = |n: usize| (rng.next_u64() % n as u64) as usize;
    let some_tenants = |most: usize| BTreeSet::from_iter((0..=below(most)).map(|_| below(TENANTS.len())));
    let names = |tenants: &BTreeSet<usize>| tenants.iter().map(|n| TENANTS[*n]).collect::<Vec<_>>();
    let roles = ["writer", "reader", "manager", "admin"];
    let users: Vec<_> = (0..12).map(|n| (format!("user-{n}"), roles[n % roles.len()], some_tenants(3))).collect();
    let mut entries: Vec<_> = users.iter().map(|(name, role, own)| credential(name, role, &names(own))).collect();
    entries.push(credential("root", "admin", &[]));
    let files = AuthFiles::new(&json!({ "issuers": [issuer("keys.json", &entries)], "credentials": entries }));
    let row = |(n, id)| format!("  \"{id}\": {{ max_label_value_length: {} }}\n", limit(n));
    let overrides = TENANTS.iter().enumerate().map(row);
    let overrides = files.write("overrides.yaml", &format!("overrides:\n{}", overrides.collect::<String>()));
    let mut server =
        files.start(&["-tenant-settings.recording-rules.enabled=true", &format!("-runtime-config.file={overrides}")]);

    // The restart writes the first profiles to blocks. The second ones stay in memory.
    let push = |root: Client| {
        for (n, tenant) in TENANTS.iter().enumerate() {
            let pushed = root.clone().tenant(tenant).push_folded(&marker(n), at, &format!("main;{} 1\n", marker(n)));
            assert_eq!(pushed.unwrap().0, 200);
        }
    };
    push(server.client().bearer(&token("root")));
    server.stop();
    server.start_again();
    let root = server.client().bearer(&token("root"));
    push(root.clone());
    let ids: Vec<_> =
        TENANTS.iter().enumerate().map(|(n, id)| store(&root.clone().tenant(id), &marker(n), at)).collect();

    let (reads, wire, mut with_data) = (reads(at, &ids), Wire::plain(server.http()), BTreeSet::new());
    for _ in 0..REQUESTS {
        // A JWT can have two grants, whose roles apply only to their own tenants.
        let held: Vec<_> = (0..=below(2)).map(|_| &users[below(users.len())]).collect();
        let mut headers = match held[..] {
            [(name, ..)] => bearer(&token(name)),
            _ => bearer(&files.jwt(&held.iter().map(|(name, ..)| name.as_str()).collect::<Vec<_>>(), at + 3600)),
        };
        let (path, body) = &reads[below(reads.len())];
        let may = |role: &str| if path == "/runtime_config" { role == "admin" } else { role != "writer" };
        let own: BTreeSet<usize> = held.iter().filter(|user| may(user.1)).flat_map(|user| user.2.clone()).collect();
        let asked = (below(4) > 0).then(|| some_tenants(2));
        headers.extend(asked.as_ref().map(|asked| ("x-scope-orgid", names(asked).join("|"))));
        let protocol = if body.is_some() { Protocol::ConnectPost } else { Protocol::Http("GET") };
        let body = body.as_ref().map_or(Body::empty(), |body| body.to_string().into());
        let response = wire.send(protocol, path, &headers, body);

        let text = format!("{:?} {}", response.headers(), response.body());
        let bare = text.replace(['"', ' '], "");
        let has = |n: &usize| bare.contains(&marker(*n)) || bare.contains(&format!("value_length:{}", limit(*n)));
        let seen: BTreeSet<usize> = (0..TENANTS.len()).filter(has).collect();
        let context = format!("{held:?} asked {path} for {asked:?}: {text}");
        assert!(seen.is_subset(&own), "{context}");
        let is_allowed = !own.is_empty() && asked.as_ref().is_none_or(|asked| asked.is_subset(&own));
        assert_eq!(refusal(protocol, &response) == 403, !is_allowed, "{context}");
        if !seen.is_empty() {
            assert!(path == "/runtime_config" || asked.is_none_or(|asked| seen.is_subset(&asked)), "{context}");
            with_data.insert(path);
        }
    }
    // A read that never returns a marker proves nothing. A deletion is found only by its own tenant, which is rare.
    let silent = reads.iter().map(|(path, _)| path).filter(|path| !with_data.contains(path));
    let silent: Vec<_> = silent.filter(|path| !path.starts_with("/api/v1/delete/")).collect();
    assert!(silent.is_empty(), "{silent:?}");
}
