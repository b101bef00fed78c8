//! Tests the format of the dashboards, and the queries of the profiling dashboard.

use std::collections::BTreeSet;
use std::fs;

use flamestore_clock::{Clock, SystemClock};
use flamestore_model::senders::PROCESS_LABELS;
use flamestore_tests::Server;
use serde_json::{Value, json};

use super::{check, checkout, files};

const HOUR: i64 = 3600;

pub(super) fn dashboard(name: &str) -> Value {
    let text = fs::read_to_string(checkout(&format!("deploy/grafana/dashboards/{name}.json"))).unwrap();
    serde_json::from_str(&text).unwrap()
}

/// Returns the panels with queries and their titles.
pub(super) fn panels(dashboard: &Value) -> Vec<(&str, &Value)> {
    let panels = dashboard["panels"].as_array().unwrap().iter().filter(|panel| panel["type"] != "row");
    panels.map(|panel| (panel["title"].as_str().unwrap(), panel)).collect()
}

pub(super) fn targets(panel: &Value) -> &Vec<Value> {
    let targets = panel["targets"].as_array().unwrap();
    assert!(!targets.is_empty(), "{panel}");
    targets
}

#[test]
fn dashboards_and_rules_use_only_existing_metrics() {
    let reference = super::metrics::reference();
    let known: BTreeSet<&str> =
        reference.lines().filter_map(|l| l.strip_prefix("| `")?.split_once('`')).map(|p| p.0).collect();
    let rules = |name: &str| fs::read_to_string(checkout(&format!("deploy/prometheus/rules/{name}.yaml"))).unwrap();
    let dashboards = ["operations", "profiling"].map(|name| dashboard(name).to_string());
    let texts = [dashboards.concat(), rules("services"), rules("health"), rules("regressions")];
    let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == ':';
    let mut asked = BTreeSet::new();
    for word in texts.iter().flat_map(|text| text.split(|c| !is_name(c))) {
        if ["pyroscope_", "flamestore_", "objstore_", "process_max", "process_open", "runtime_config_"]
            .iter()
            .any(|p| word.starts_with(p))
        {
            asked.insert(word);
        }
    }
    assert!(asked.len() > 40, "{asked:?}");
    for name in asked {
        let family = ["_bucket", "_sum", "_count"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
        assert!(known.contains(name) || known.contains(family), "unknown metric {name}");
    }
}

/// The values of the dashboard variables, formatted like in Grafana.
struct Variables {
    profile_type: String,
    service: &'static str,
    label: &'static str,
}

impl Variables {
    fn fill(&self, text: &Value) -> String {
        let mut text = text.as_str().unwrap().to_owned();
        let quoted_label = format!("\"{}\"", self.label.replace('"', "\\\""));
        let values = [
            ("${value:regex}", "(eu|us\\.east)"),
            ("$profile_type", &self.profile_type),
            ("$service", self.service),
            ("${label:doublequote}", &quoted_label),
            ("$label", self.label),
            ("$baseline", "1d"),
        ];
        for (variable, value) in values {
            text = text.replace(variable, value);
        }
        assert!(!text.contains('$'), "{text}");
        text
    }
}

const DAY: i64 = 24 * HOUR;

/// Sends the same queries as the data source of Grafana, with typical values of the variables.
#[test]
fn all_panels_of_the_profiling_dashboard_have_data() {
    let server = Server::start(&["-validation.reject-older-than=0"]);
    let now = SystemClock::default().now_millis() / 1000;
    for (at, region, stack) in [
        (now - 60, "eu", "main;work 5\n"),
        (now - 30, "us.east", "main;wait 5\n"),
        (now - 60 - DAY, "eu", "main;work 7\n"),
    ] {
        let name = format!(
            "/ingest?name=shop.cpu%7Bregion%3D{region},pod%3Dshop-{region}%7D&format=folded&from={at}&until={at}&sampleRate=100"
        );
        let (status, text) = server.client().post(&name, "text/plain", &[], stack.as_bytes()).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
    let range = json!({"start": (now - 600) * 1000, "end": now * 1000});
    let ask =
        |method: &str, request: &Value| server.client().call(&format!("querier.v1.QuerierService/{method}"), request);
    let types = ask("ProfileTypes", &range);
    let profile_type = types["profileTypes"][0]["ID"].as_str().expect("a profile type").to_owned();
    let variables = Variables { profile_type, service: "shop", label: "region" };
    let dashboard = dashboard("profiling");
    for variable in dashboard["templating"]["list"].as_array().unwrap() {
        let query = &variable["query"];
        let mut request = range.clone();
        let found = match query["type"].as_str() {
            Some("label") => ask("LabelNames", &request),
            Some("labelValue") => {
                request["name"] = variables.fill(&query["labelName"]).into();
                ask("LabelValues", &request)
            }
            _ => continue,
        };
        assert!(found["names"].as_array().is_some_and(|names| !names.is_empty()), "{variable}: {found}");
    }
    let (mut totals, mut series) = (Vec::new(), Vec::new());
    for (title, panel) in panels(&dashboard) {
        // `findings` tests the panel that reads from Prometheus.
        if panel["datasource"]["type"] == "prometheus" {
            continue;
        }
        let earlier = if panel["timeShift"].is_null() { 0 } else { DAY };
        assert!(earlier == 0 || variables.fill(&panel["timeShift"]) == "1d");
        for target in targets(panel) {
            let mut request = json!({
                "profileTypeID": variables.fill(&target["profileTypeId"]),
                "labelSelector": variables.fill(&target["labelSelector"]),
                "start": (now - 600 - earlier) * 1000, "end": (now - earlier) * 1000,
            });
            if target["queryType"] == "profile" {
                let answer = ask("SelectMergeStacktraces", &request);
                totals.push((title, answer["flamegraph"]["total"].as_str().unwrap_or_default().to_owned()));
                continue;
            }
            // Grafana does not expand variables in this field.
            request["groupBy"] = target["groupBy"].clone();
            request["step"] = json!(15);
            if target["includeExemplars"] == true {
                request["exemplarType"] = "EXEMPLAR_TYPE_INDIVIDUAL".into();
            }
            let answer = ask("SelectSeries", &request);
            series.push((title, answer["series"].as_array().unwrap_or_else(|| panic!("{title}: {answer}")).len()));
            if target["includeExemplars"] == true {
                // The exemplar of a point selects its profile.
                let profile = &answer["series"][0]["points"][0]["exemplars"][0]["profileId"];
                request["profileIdSelector"] = json!([profile]);
                let opened = ask("SelectMergeStacktraces", &request);
                assert_eq!(opened["flamegraph"]["total"], "50000000", "{title}: {answer} {opened}");
            }
        }
    }
    let expected = [("Flame graph", "100000000"), ("Then", "70000000"), ("Now", "100000000")];
    assert_eq!(totals, expected.map(|(title, total)| (title, total.to_owned())));
    let expected =
        [("$profile_type of $service", 1), ("By instance", 2), ("Top functions", 2), ("$profile_type by service", 1)];
    assert_eq!(series, expected);
}

fn target_of<'a>(dashboard: &'a Value, title: &str) -> &'a Value {
    let (_, panel) = panels(dashboard).into_iter().find(|(name, _)| *name == title).expect(title);
    &targets(panel)[0]
}

#[test]
fn the_dashboard_groups_instances_by_the_labels_of_processes() {
    assert_eq!(target_of(&dashboard("profiling"), "By instance")["groupBy"], json!(PROCESS_LABELS));
}

/// The requests lack the header of Grafana's toggle for UTF-8 names.
#[test]
fn the_dashboard_takes_labels_with_dots_and_services_with_quotes() {
    let server = Server::start(&[]);
    let now = SystemClock::default().now_millis() / 1000;
    for pod in ["eu", "us.east", "asia"] {
        let name = format!("shop.cpu%7Bservice_name%3Da%22b%5Cc,k8s.pod.name%3D{pod}%7D");
        let path = format!("/ingest?name={name}&format=folded&from={}&until={}", now - 60, now - 50);
        let (status, text) = server.client().post(&path, "text/plain", &[], b"main;work 5\n").expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
    let profile_type = "process_cpu:cpu:nanoseconds:cpu:nanoseconds".to_owned();
    let variables = Variables { profile_type, service: r#"a"b\c"#, label: "k8s.pod.name" };
    let dashboard = dashboard("profiling");
    for (title, series) in
        [("$profile_type of $service", 1), ("By instance", 2), ("Flame graph", 1), ("Then", 1), ("Now", 1)]
    {
        let target = target_of(&dashboard, title);
        let request = json!({
            "profileTypeID": variables.fill(&target["profileTypeId"]),
            "labelSelector": variables.fill(&target["labelSelector"]),
            "groupBy": target["groupBy"], "step": 15, "start": (now - 600) * 1000, "end": now * 1000,
        });
        let answer = server.client().call("querier.v1.QuerierService/SelectSeries", &request);
        assert_eq!(answer["series"].as_array().map(Vec::len), Some(series), "{title}: {answer}");
    }
}

#[test]
#[ignore = "long: builds the types of the dashboards; needs Go"]
fn the_dashboards_have_no_unknown_or_missing_fields() {
    if let Some(panels) = check("dashboards", files("deploy/grafana/dashboards")) {
        let panels: Vec<usize> = panels.lines().map(|count| count.parse().expect("a number of panels")).collect();
        assert!(panels.len() == 2 && panels.iter().all(|count| *count > 5), "{panels:?}");
    }
}
