//! The words for findings, so that the API, MCP and flamectl agree.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::meaning::Meaning;
use flamestore_model::measure::{Gauge, Measure};
use flamestore_model::{Labels, ProfileType};

use crate::regressions::{
    ALL_FUNCTIONS, BYTES, CORES, CheckStatus, Regression, RegressionReport, RegressionState, ServiceCheck,
};

impl RegressionState {
    pub fn word(self) -> &'static str {
        match self {
            RegressionState::Open => "open",
            RegressionState::Resolved => "resolved",
            RegressionState::Accepted => "accepted",
        }
    }
}

impl Regression {
    /// Returns the state for a table. An open notice fails no gate, so it must not look like a regression.
    pub fn state_word(&self) -> &'static str {
        if self.is_notice && self.state == RegressionState::Open { "notice" } else { self.state.word() }
    }

    /// Returns the version for a table, or that the finding came with a restart.
    pub fn version_cell(&self) -> Option<&str> {
        self.version.as_deref().or(self.is_restart.then_some("(restart)"))
    }

    /// Formats an increase in the unit of the cost, such as `+3.20 cores` or `+1.00 MiB/s`.
    pub fn increase(&self, value: f64) -> String {
        format!("+{}", self.amount(value))
    }

    /// Returns the amounts before and after, which a table shows for waiting in place of its shares.
    pub fn waiting_cells(&self) -> Option<[String; 2]> {
        self.waiting.map(|it| [it.before, it.after].map(|value| self.amount(value)))
    }

    /// Connects the function with own code and its library call.
    fn calls(&self) -> Option<String> {
        match (self.caller_label(), self.call.as_ref().filter(|call| **call != self.function)) {
            (Some(caller), Some(call)) => Some(format!("called by {caller} through {call}")),
            (Some(caller), None) => Some(format!("called by {caller}")),
            (None, Some(call)) => Some(format!("which calls {call}")),
            (None, None) => None,
        }
    }

    /// Returns the text after the function in a table, such as `  (called by main.save)`. It can be empty.
    pub fn details(&self) -> String {
        let caller = self.calls().into_iter();
        let cause = if self.allocations.is_some() { "its allocations cause " } else { "" };
        let work = self.runtime_work.iter().map(|work| format!("{cause}{}", work.words()));
        let load = (self.function == ALL_FUNCTIONS && self.requests.is_none())
            .then(|| "it may also have more load".to_owned());
        let effects = self.effects.iter().map(|it| format!("{} {}", it.work.words(), self.increase(it.cost)));
        let mut all: Vec<String> = caller.chain(work).chain(load).chain(effects).collect();
        if self.waiting.is_some() {
            all.push(if self.is_about_lock() { "waits for a lock" } else { "waits longer" }.to_owned());
        } else if self.is_notice && self.cost_unit != CORES {
            all.push(measure_name(&self.profile_type));
        }
        let instances = self.instance_names.join(", ");
        match (&self.endpoint, instances.is_empty()) {
            (Some(endpoint), false) => all.push(format!("only in {endpoint} on {instances}")),
            (Some(endpoint), true) => all.push(format!("only in {endpoint}")),
            (None, false) => all.push(format!("only in {instances}")),
            (None, true) => {}
        }
        all.extend(self.label.iter().map(|label| format!("only for {}={}", label.name, label.value)));
        if all.is_empty() { String::new() } else { format!("  ({})", all.join("; ")) }
    }
}

impl RegressionReport {
    /// Returns the start of an answer without findings, for a report [in one list](RegressionReport::in_one_list). It names what
    /// was not judged first, so that it is no all-clear for that.
    pub fn all_clear(&self) -> String {
        let unjudged = Vec::from_iter(self.services.iter().filter(|check| check.status != CheckStatus::Examined));
        if unjudged.len() == self.services.len() {
            return "Nothing could be examined".to_owned();
        }
        let mut services = BTreeMap::<String, BTreeSet<String>>::new();
        for check in unjudged {
            let is_about_notices =
                self.services.iter().any(|it| it.status == CheckStatus::Examined && it.subject() == check.subject());
            let measure = measure_name(&check.profile_type);
            let title = if is_about_notices { format!("Notices about {measure}") } else { measure };
            services.entry(title).or_default().insert(check.program_name());
        }
        let mut clauses = Vec::new();
        for (measure, names) in services {
            match &Vec::from_iter(names)[..] {
                [only] => clauses.push(format!("{measure} of {only}")),
                several => clauses.push(format!("{measure} of {} services", several.len())),
            }
        }
        if clauses.is_empty() {
            return "No regressions".to_owned();
        }
        format!("Not judged: {}. No regressions in the rest", clauses.join(", "))
    }

    /// Says which measures were examined, for a report [in one list](RegressionReport::in_one_list).
    pub fn examined_measures(&self) -> String {
        let examined = self.services.iter().filter(|check| check.status == CheckStatus::Examined);
        let measures = BTreeSet::from_iter(examined.clone().map(|check| measure_name(&check.profile_type)));
        let services = BTreeSet::from_iter(examined.map(|check| &check.service)).len();
        let noun = if services == 1 { "service" } else { "services" };
        format!("Examined in {services} {noun}: {}.", Vec::from_iter(measures).join(", "))
    }

    /// Returns a line for each service with a change that is only traffic.
    pub fn traffic_lines(&self) -> Vec<String> {
        let line =
            |check: &ServiceCheck| Some(format!("traffic of {}: {}", check.program_name(), check.traffic.as_ref()?));
        self.services.iter().filter_map(line).collect()
    }

    /// Names the measures for which there is no search.
    pub fn other_measures(&self) -> Option<String> {
        let measures = BTreeSet::from_iter(self.unexamined_types.iter().map(|other| measure_name(&other.profile_type)));
        (!measures.is_empty()).then(|| format!("Not examined: {}.", Vec::from_iter(measures).join(", ")))
    }
}

/// Returns the title of a profile type, or else its sample type.
fn measure_name(id: &str) -> String {
    let Ok(profile_type) = ProfileType::parse(id) else { return id.to_owned() };
    let title = Meaning::of(&profile_type).map(|meaning| meaning.title).filter(|title| !title.is_empty());
    title.map_or(profile_type.sample_type, str::to_owned)
}

/// Returns the id of a regression.
pub fn id(regression: &Regression) -> String {
    let groups = &regression.deployment.labels;
    let names = Vec::from_iter(groups.keys().map(|name| format!("deployment.{name}")));
    let mut more = vec![("type", &regression.profile_type), ("function", &regression.function)];
    more.extend(names.iter().map(String::as_str).zip(groups.values()));
    hash(regression, &more)
}

/// Returns the id of a step whose function has another one. The estimated start can move, so a stored finding
/// [keeps](Regression::keep_id_of) its first id.
pub fn id_of_step(regression: &Regression) -> String {
    let start = regression.since_ms.to_string();
    hash(regression, &[("id", &id(regression)), ("start", &start)])
}

/// Returns the group of a regression.
pub fn group(regression: &Regression) -> String {
    hash(regression, &[])
}

fn hash(regression: &Regression, more: &[(&str, &String)]) -> String {
    let Regression { service, container, version, .. } = regression;
    let own = [
        ("service", Some(service)),
        ("container", container.as_ref()),
        ("workload", regression.distinct_workload()),
        ("version", version.as_ref()),
    ];
    let own = own.into_iter().filter_map(|(name, value)| Some((name, value?)));
    format!("{:016x}", Labels::from_pairs(own.chain(more.iter().copied())).fingerprint().0)
}

/// Returns the factor from the unit of a profile to that of a cost, and the name of this unit.
pub fn cost_unit(gauge: Gauge) -> (f64, &'static str) {
    match gauge {
        Gauge::Cores(seconds) => (seconds, CORES),
        Gauge::Level(Measure::Bytes(bytes)) => (bytes, BYTES),
        Gauge::Level(Measure::Time(seconds)) => (seconds, "seconds"),
        Gauge::Level(Measure::Count) => (1.0, "count"),
        Gauge::Rate(Measure::Bytes(bytes)) => (bytes, "bytes/s"),
        Gauge::Rate(Measure::Time(seconds)) => (seconds, "seconds/s"),
        Gauge::Rate(Measure::Count) => (1.0, "count/s"),
    }
}

/// Returns the gauge of a [unit of a cost](cost_unit).
pub fn gauge_of(unit: &str) -> Gauge {
    match unit {
        CORES => Gauge::Cores(1.0),
        BYTES => Gauge::Level(Measure::BYTES),
        "bytes/s" => Gauge::Rate(Measure::BYTES),
        "seconds" => Gauge::Level(Measure::Time(1.0)),
        "seconds/s" => Gauge::Rate(Measure::Time(1.0)),
        "count/s" => Gauge::Rate(Measure::Count),
        _ => Gauge::Level(Measure::Count),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::regressions::{InstanceCount, ShareEstimate};

    const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

    fn slower() -> Regression {
        Regression {
            service: "checkout".into(),
            profile_type: CPU.into(),
            function: "xml.Encode".into(),
            version: Some("1.8.2".into()),
            since_ms: 1_795_010_700_000,
            before: ShareEstimate { share: 0.06, error: 0.002 },
            after: ShareEstimate { share: 0.14, error: 0.003 },
            cost: 3.2,
            instances: InstanceCount { affected: 40, total: 40 },
            ..Regression::default()
        }
    }

    #[test]
    fn a_notice_that_repeats_a_finding_in_another_measure_is_removed() {
        let of_cpu = Regression { caller: Some("main.save".into()), ..slower() };
        let wall = |function: &str| Regression {
            profile_type: "wall:wall:nanoseconds:wall:nanoseconds".into(),
            function: function.into(),
            ..slower()
        };
        let of_wall = RegressionReport { regressions: vec![wall("main.save"), wall("main.pay")], ..Default::default() };
        let mut report = RegressionReport { regressions: vec![of_cpu], ..of_wall.into_notices() };
        report.remove_echoes();
        assert_eq!(report.notices, [Regression { is_notice: true, ..wall("main.pay") }]);
    }

    #[test]
    fn the_causes_of_one_deploy_have_one_group() {
        assert_eq!(group(&slower()), group(&Regression { function: "other".into(), ..slower() }));
        assert_ne!(group(&slower()), group(&Regression { version: Some("2".into()), ..slower() }));
    }

    #[test]
    fn an_id_depends_on_the_version_but_not_on_the_time() {
        assert_eq!(id(&slower()), id(&Regression { since_ms: 1, cost: 9.0, ..slower() }));
        assert_ne!(id(&slower()), id(&Regression { version: None, ..slower() }));
    }

    #[test]
    fn an_endpoint_and_its_instances_are_one_detail() {
        let found = Regression {
            endpoint: Some("/cart".into()),
            instance_names: vec!["web-1".into()],
            ..Regression::default()
        };
        assert_eq!(found.details(), "  (only in /cart on web-1)");
    }
}
