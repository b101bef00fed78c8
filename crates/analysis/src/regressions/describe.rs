//! Turns a result of the detection into a regression of the API, with its id, its sentence and its link.

use chrono::DateTime;
use flamestore_detect::{BASELINE_MS, Detected, DetectedKind, HistoryScope};
use flamestore_model::measure::{Gauge, Measure};
use flamestore_model::{Labels, ProfileType};
use flamestore_report::regressions::{
    BYTES, CORES, InstanceCount, QueryWindow, Regression, RegressionKind, RegressionState,
};

use super::StoredHistory;
use super::subjects::gauge;

impl StoredHistory<'_> {
    pub fn describe(&self, found: &Detected) -> Regression {
        let (service, profile_type) = (&self.subject.service, &self.subject.profile_type);
        let window = |scope: &HistoryScope| QueryWindow {
            query: format!("{profile_type}{}", self.selector_of(scope)),
            from_ms: scope.from_ms,
            until_ms: scope.until_ms,
        };
        let named = |version: &Option<String>| version.clone().filter(|version| !version.is_empty());
        let (scale, cost_unit) = cost_unit(gauge(profile_type));
        let mut regression = Regression {
            kind: match found.kind {
                DetectedKind::Deploy => RegressionKind::Deploy,
                DetectedKind::Step => RegressionKind::Change,
                DetectedKind::Growth => RegressionKind::Growth,
            },
            service: service.clone(),
            profile_type: profile_type.to_string(),
            function: found.function.clone(),
            version: named(&found.version),
            previous_version: named(&found.previous_version),
            version_label: self.version_label.clone(),
            since_ms: found.since_ms,
            ended_ms: found.ended_ms,
            state: if found.ended_ms.is_some() { RegressionState::Resolved } else { RegressionState::Open },
            before: found.before,
            after: found.after,
            cost: found.cost * scale,
            cost_unit: cost_unit.to_owned(),
            growth_per_hour: found.growth_per_hour.map(|growth| growth * scale),
            instances: InstanceCount { affected: found.affected_instances, total: found.instances },
            baseline: window(&found.baseline),
            comparison: window(&found.regressed),
            ..Regression::default()
        };
        regression.id = id(&regression);
        regression.summary = sentence(&regression, profile_type);
        regression.link = link(&self.frontend.context.config.external_url, &regression, &[]);
        regression
    }
}

/// Returns the address of a regression's page in the UI. It is a path if `external_url` is empty.
pub fn link(external_url: &str, regression: &Regression, extra: &[(&str, String)]) -> String {
    // A request for all stored data starts in 1970. The page needs no more than a baseline before the regression.
    let earliest_ms = regression.since_ms.saturating_sub(BASELINE_MS);
    let extra = extra.iter().map(|(name, value)| match (*name, value.parse::<i64>()) {
        ("from", Ok(from_ms)) => (name, from_ms.max(earliest_ms).to_string()),
        _ => (name, value.clone()),
    });
    let query = form_urlencoded::Serializer::new(String::new())
        .append_pair("service", &regression.service)
        .append_pair("type", &regression.profile_type)
        .append_pair("function", &regression.function)
        .append_pair("since", &regression.since_ms.to_string())
        .extend_pairs(regression.version.iter().map(|version| ("version", version)))
        .extend_pairs(extra)
        .finish();
    format!("{external_url}/regression?{query}")
}

fn id(regression: &Regression) -> String {
    let Regression { service, profile_type, function, version, .. } = regression;
    let pairs = [("service", service), ("type", profile_type), ("function", function)];
    let labels = Labels::from_pairs(pairs.into_iter().chain(version.iter().map(|version| ("version", version))));
    format!("{:016x}", labels.fingerprint().0)
}

/// Returns the factor from the unit of a profile to that of a cost, and the name of this unit.
fn cost_unit(gauge: Gauge) -> (f64, &'static str) {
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

fn sentence(regression: &Regression, profile_type: &ProfileType) -> String {
    let Regression { service, function, before, after, instances, .. } = regression;
    let gauge = gauge(profile_type);
    let amount = |value: f64| gauge.show(value / cost_unit(gauge).0);
    let resource = match (gauge, profile_type.sample_type.as_str()) {
        (Gauge::Cores(_), _) => "CPU",
        (Gauge::Level(Measure::Bytes(_)), _) => "memory in use",
        (_, "wall") => "wall time",
        (_, other) => other,
    };
    let version = regression.version.as_ref().map_or(String::new(), |version| format!(" {version}"));
    let change = match regression.growth_per_hour {
        Some(growth) => format!("{resource} of {function} grows by {} an hour in an instance", amount(growth)),
        None => {
            // Close shares get a decimal, so that they are not shown as equal.
            let decimals = usize::from(after.share - before.share < 0.03);
            let [before, after] = [before, after].map(|one| format!("{:.decimals$} %", one.share * 100.0));
            format!("{function} takes {after} of {resource} instead of {before}")
        }
    };
    let period = match regression.ended_ms {
        Some(ended_ms) => format!("from {} to {} UTC", time(regression.since_ms), time(ended_ms)),
        None => format!("since {} UTC", time(regression.since_ms)),
    };
    let place = match instances.total {
        0 | 1 => String::new(),
        total => format!(", in {} of {total} instances", instances.affected),
    };
    format!("{service}{version}: {change}, {} more, {period}{place}", amount(regression.cost))
}

fn time(ms: i64) -> String {
    DateTime::from_timestamp_millis(ms).unwrap_or_default().format("%Y-%m-%d %H:%M").to_string()
}

#[cfg(test)]
mod tests {
    use flamestore_report::regressions::ShareEstimate;

    use super::*;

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
    fn a_sentence_has_the_version_the_function_the_cost_and_the_time() {
        assert_eq!(
            sentence(&slower(), &ProfileType::parse(CPU).unwrap()),
            "checkout 1.8.2: xml.Encode takes 14 % of CPU instead of 6 %, 3.20 cores more, since 2026-11-18 14:05 UTC, \
             in 40 of 40 instances"
        );
        let leak = Regression {
            version: None,
            ended_ms: Some(1_795_014_300_000),
            cost: 3_145_728.0,
            growth_per_hour: Some(2048.0),
            instances: InstanceCount { affected: 1, total: 1 },
            ..slower()
        };
        assert_eq!(
            sentence(&leak, &ProfileType::parse("memory:inuse_space:kilobytes:space:bytes").unwrap()),
            "checkout: memory in use of xml.Encode grows by 2.00 KiB an hour in an instance, 3.00 MiB more, from \
             2026-11-18 14:05 to 2026-11-18 15:05 UTC"
        );
    }

    #[test]
    fn an_id_depends_on_the_version_but_not_on_the_time() {
        assert_eq!(id(&slower()), id(&Regression { since_ms: 1, cost: 9.0, ..slower() }));
        assert_ne!(id(&slower()), id(&Regression { version: None, ..slower() }));
    }

    #[test]
    fn a_link_starts_at_most_a_baseline_before_its_regression() {
        let since_ms = slower().since_ms;
        for (asked_ms, linked_ms) in [(1, since_ms - BASELINE_MS), (since_ms - 60_000, since_ms - 60_000)] {
            let link = link("", &slower(), &[("from", asked_ms.to_string()), ("tenant", "7".into())]);
            assert!(link.ends_with(&format!("&from={linked_ms}&tenant=7")), "{link}");
        }
    }

    #[test]
    fn names_are_escaped_in_links() {
        let regression = Regression { function: "a&b #c".into(), profile_type: "t".into(), ..slower() };
        assert_eq!(
            link("https://example.org/p", &regression, &[("tenant", "x".into())]),
            "https://example.org/p/regression?service=checkout&type=t&function=a%26b+%23c&since=1795010700000\
             &version=1.8.2&tenant=x"
        );
    }
}
