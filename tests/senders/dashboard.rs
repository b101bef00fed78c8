//! Runs the queries of the dashboard "Profiles by service" for each service and stored type, as Grafana does.

use std::collections::BTreeMap;

use flamestore_tests::Client;
use regex::{Captures, Regex};
use serde_json::{Value, json};

use super::folder::{Folder, Service};
use super::pages::{list, number, parse, text};
use super::{Checked, faults_of};

const DASHBOARD: &str = include_str!("../../deploy/grafana/dashboards/profiling.json");
const DATA_SOURCE: &str = "grafana-pyroscope-datasource";
const BY_INSTANCE: &str = "By instance";
/// Grafana forwards the first from a panel, and adds the second with its toggle for UTF-8 names.
const HEADERS: [(&str, &str); 2] = [("X-Grafana-Org-Id", "1"), ("Accept", "*/*; allow-utf8-labelnames=true")];

const STEP_SECONDS: i64 = 15;
const LONG_STEP_SECONDS: i64 = 600;
/// The sample types of gauges.
const GAUGES: [&str; 4] = ["goroutine", "inuse_objects", "inuse_space", "live"];
/// Grafana divides all other types in bytes by the step.
const UNDIVIDED_BYTES: [&str; 2] = ["memory:inuse_space:bytes:space:bytes", "heap:inuse_space:bytes:cpu:nanoseconds"];
const HEIGHT_TOLERANCE: f64 = 0.1;

/// The values of the variables.
#[derive(Debug, Clone, Copy)]
struct Choice<'a> {
    service: &'a str,
    profile_type: &'a str,
    label: &'a str,
    /// `None` is "All".
    value: Option<&'a str>,
}

struct Dashboard {
    variables: Vec<Value>,
    /// The title of a panel, and one of its queries.
    targets: Vec<(String, Value)>,
    reference: Regex,
}

impl Dashboard {
    fn read() -> Dashboard {
        let dashboard: Value = serde_json::from_str(DASHBOARD).unwrap();
        // A collapsed row contains its panels.
        let panels = list(&dashboard["panels"]).iter().flat_map(|it| list(&it["panels"]).iter().chain([it]));
        let mut targets = Vec::new();
        for panel in panels.filter(|panel| panel["datasource"]["type"] == DATA_SOURCE) {
            targets.extend(list(&panel["targets"]).iter().map(|it| (text(&panel["title"]).to_owned(), it.clone())));
        }
        assert!(targets.iter().any(|(title, _)| title == BY_INSTANCE), "the dashboard has no panel {BY_INSTANCE}");
        let variables = list(&dashboard["templating"]["list"]).to_vec();
        Dashboard { variables, targets, reference: Regex::new(r"\$\{(\w+)(?::(\w+))?\}|\$(\w+)").unwrap() }
    }

    fn variable(&self, name: &str) -> &Value {
        self.variables.iter().find(|it| it["name"] == name).unwrap_or_else(|| panic!("no variable {name}"))
    }

    fn fill(&self, template: &Value, choice: Choice) -> String {
        let replace = |found: &Captures| {
            let name = found.get(1).or_else(|| found.get(3)).expect("a name").as_str();
            let format = found.get(2).map(|format| format.as_str());
            match choice.get(name) {
                Some(value) => formatted(value, format),
                // Grafana does not format a custom value of "All".
                None => text(&self.variable(name)["allValue"]).to_owned(),
            }
        };
        self.reference.replace_all(text(template), replace).into_owned()
    }
}

impl Choice<'_> {
    fn get(&self, variable: &str) -> Option<&str> {
        match variable {
            "service" => Some(self.service),
            "profile_type" => Some(self.profile_type),
            "label" => Some(self.label),
            "value" => self.value,
            _ => panic!("the test has no value for the variable {variable}"),
        }
    }

    fn sample_type(&self) -> &str {
        self.profile_type.split(':').nth(1).unwrap_or_default()
    }

    fn is_divided_gauge(&self) -> bool {
        self.profile_type.split(':').nth(2) == Some("bytes") && !UNDIVIDED_BYTES.contains(&self.profile_type)
    }
}

fn formatted(value: &str, format: Option<&str>) -> String {
    match format {
        None => value.to_owned(),
        Some("doublequote") => format!("\"{}\"", value.replace('"', "\\\"")),
        Some("json") => json!(value).to_string(),
        Some("regex") => {
            let escaped =
                |letter: char| r"\^$*+?.()|[]{}/".contains(letter).then_some('\\').into_iter().chain([letter]);
            value.chars().flat_map(escaped).collect()
        }
        Some(other) => panic!("the test does not know the format {other}"),
    }
}

/// The dashboard, opened for the time of one folder. A panel with a time shift gets the same range.
struct Grafana<'a> {
    client: &'a Client,
    dashboard: &'a Dashboard,
    folder: &'a Folder,
    /// Many panels and choices repeat a request.
    answers: BTreeMap<String, Value>,
}

impl Grafana<'_> {
    fn call(&mut self, method: &str, mut request: Value) -> Result<Value, String> {
        // The range has room for whole long steps.
        request["start"] = json!((self.folder.from - LONG_STEP_SECONDS) * 1000);
        request["end"] = json!((self.folder.until + LONG_STEP_SECONDS) * 1000);
        let body = request.to_string();
        let key = format!("{method} {body}");
        if let Some(answer) = self.answers.get(&key) {
            return Ok(answer.clone());
        }
        let path = format!("/querier.v1.QuerierService/{method}");
        let answer = parse(&key, self.client.post(&path, "application/json", &HEADERS, body.as_bytes()))?;
        self.answers.insert(key, answer.clone());
        Ok(answer)
    }

    /// Returns the names of labels, or the values of one.
    fn names(&mut self, label: Option<&str>, matcher: &str) -> Result<Vec<String>, String> {
        let answer = match label {
            Some(label) => self.call("LabelValues", json!({"name": label, "matchers": [matcher]}))?,
            None => self.call("LabelNames", json!({"matchers": [matcher]}))?,
        };
        Ok(list(&answer["names"]).iter().map(|name| text(name).to_owned()).collect())
    }

    fn menu(&mut self, query: &Value, choice: Choice) -> Result<Vec<String>, String> {
        let matcher = format!("{}{{}}", self.dashboard.fill(&query["profileTypeId"], choice));
        let label = self.dashboard.fill(&query["labelName"], choice);
        match text(&query["type"]) {
            "profileType" => {
                let answer = self.call("ProfileTypes", json!({}))?;
                Ok(list(&answer["profileTypes"]).iter().map(|it| text(&it["ID"]).to_owned()).collect())
            }
            "label" => self.names(None, &matcher),
            "labelValue" => self.names(Some(&label), &matcher),
            other => panic!("the test does not know the variable type {other}"),
        }
    }

    fn selection(&self, target: &Value, choice: Choice) -> Value {
        let fill = |field: &str| self.dashboard.fill(&target[field], choice);
        json!({"profileTypeID": fill("profileTypeId"), "labelSelector": fill("labelSelector")})
    }

    /// Returns the values of each series.
    fn series(&mut self, target: &Value, choice: Choice, step_seconds: i64) -> Result<Vec<Vec<f64>>, String> {
        let mut request = self.selection(target, choice);
        request["step"] = json!(step_seconds);
        request["groupBy"] = list(&target["groupBy"]).iter().map(|it| self.dashboard.fill(it, choice)).collect();
        if let Some(limit) = target.get("limit") {
            request["limit"] = limit.clone();
        }
        if target["includeExemplars"] == true {
            request["exemplarType"] = json!("EXEMPLAR_TYPE_INDIVIDUAL");
        }
        let answer = self.call("SelectSeries", request)?;
        let values = |series: &Value| Vec::from_iter(list(&series["points"]).iter().map(|it| number(&it["value"])));
        Ok(list(&answer["series"]).iter().map(values).collect())
    }

    fn has_data(&mut self, target: &Value, choice: Choice) -> Result<bool, String> {
        match text(&target["queryType"]) {
            "metrics" => Ok(self.series(target, choice, STEP_SECONDS)?.concat().iter().any(|value| *value > 0.0)),
            "profile" => {
                let mut request = self.selection(target, choice);
                request["maxNodes"] = json!(16);
                Ok(number(&self.call("SelectMergeStacktraces", request)?["flamegraph"]["total"]) > 0.0)
            }
            other => panic!("the test does not know the query type {other}"),
        }
    }

    fn check_choice(&mut self, choice: Choice) -> Checked {
        let dashboard = self.dashboard;
        for variable in dashboard.variables.iter().filter(|it| it["datasource"]["type"] == DATA_SOURCE) {
            let name = text(&variable["name"]);
            let menu = self.menu(&variable["query"], choice)?;
            if !menu.iter().any(|entry| choice.get(name).is_none_or(|chosen| chosen == entry.as_str())) {
                return Err(format!("{choice:?}: the variable {name} offers only {menu:?}"));
            }
        }
        for (title, target) in &dashboard.targets {
            if !self.has_data(target, choice)? {
                return Err(format!("{choice:?}: the panel \"{title}\" has no data"));
            }
        }
        Ok(())
    }

    /// Chooses one value of a label with dots, if the service has one.
    fn check_dots(&mut self, choice: Choice) -> Checked {
        let matcher = format!("{}{{service_name=\"{}\"}}", choice.profile_type, choice.service);
        let labels = self.names(None, &matcher)?;
        let Some(label) = labels.iter().find(|label| label.contains('.')) else { return Ok(()) };
        let values = self.names(Some(label), &matcher)?;
        let value = values.first().ok_or_else(|| format!("{matcher}: {label} has no value"))?;
        self.check_choice(Choice { label, value: Some(value), ..choice })
    }

    fn check_instances(&mut self, choice: Choice, instances: usize) -> Checked {
        let dashboard = self.dashboard;
        for (_, target) in dashboard.targets.iter().filter(|(title, _)| title == BY_INSTANCE) {
            let shown = self.series(target, choice, STEP_SECONDS)?.len();
            if shown != instances {
                return Err(format!("{choice:?}: \"{BY_INSTANCE}\" has {shown} series for {instances} instances"));
            }
        }
        Ok(())
    }

    /// Returns the lowest and the highest point that Grafana draws for a gauge.
    fn heights(&mut self, target: &Value, choice: Choice, step_seconds: i64) -> Result<(f64, f64), String> {
        let divisor = if choice.is_divided_gauge() { step_seconds as f64 } else { 1.0 };
        let drawn = self.series(target, choice, step_seconds)?.concat().into_iter().map(|value| value / divisor);
        Ok(drawn.fold((f64::INFINITY, 0.0), |(low, high): (f64, f64), value| (low.min(value), high.max(value))))
    }

    /// The mean of a long step lies between the means of its short ones.
    fn check_gauge(&mut self, choice: Choice) -> Checked {
        let dashboard = self.dashboard;
        let is_total = |target: &Value| target["queryType"] == "metrics" && list(&target["groupBy"]).is_empty();
        let (_, target) = dashboard.targets.iter().find(|(_, target)| is_total(target)).expect("a panel of the total");
        let (low, high) = self.heights(target, choice, STEP_SECONDS)?;
        let (_, long) = self.heights(target, choice, LONG_STEP_SECONDS)?;
        if !(low * (1.0 - HEIGHT_TOLERANCE)..=high * (1.0 + HEIGHT_TOLERANCE)).contains(&long) {
            return Err(format!("{choice:?}: short steps draw {low} to {high}, but long ones {long}"));
        }
        Ok(())
    }

    fn check_service(&mut self, service: &Service) -> Vec<Checked> {
        let types = match self.names(Some("__profile_type__"), &format!("{{service_name=\"{}\"}}", service.name)) {
            Ok(types) if types.is_empty() => return vec![Err(format!("{} has no profile type", service.name))],
            Ok(types) => types,
            Err(fault) => return vec![Err(fault)],
        };
        let dashboard = self.dashboard;
        let label = text(&dashboard.variable("label")["current"]["value"]);
        let mut checks = Vec::new();
        for (index, profile_type) in types.iter().enumerate() {
            let choice = Choice { service: &service.name, profile_type, label, value: None };
            checks.push(self.check_choice(choice));
            // The spelling of a label does not depend on the type.
            if index == 0 {
                checks.push(self.check_dots(choice));
            }
            if let Some(instances) = service.instances.filter(|_| choice.sample_type() == "cpu") {
                checks.push(self.check_instances(choice, instances));
            }
            if GAUGES.contains(&choice.sample_type()) {
                checks.push(self.check_gauge(choice));
            }
        }
        checks
    }
}

pub(super) fn faults(client: &Client, folders: &[Folder]) -> Vec<String> {
    let dashboard = Dashboard::read();
    let mut faults = Vec::new();
    for folder in folders {
        let mut grafana = Grafana { client, dashboard: &dashboard, folder, answers: BTreeMap::new() };
        let checks = folder.services.iter().flat_map(|service| grafana.check_service(service)).collect();
        faults.extend(faults_of(&format!("{}, dashboard", folder.name), checks));
    }
    faults
}
