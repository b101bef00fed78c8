//! The counts of requests in comparisons and findings, and their words.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A smaller change of the cost of a request is called the same cost.
pub const SAME_COST: f64 = 0.05;

/// How to get the counts that an answer lacks.
pub const HOW_TO_COUNT: &str = "Counts of the requests in these times would tell more traffic from slower code. They come from a \
    target with requests_from, or from --requests of flamectl.";
/// The same for counts that lack the endpoints.
pub const HOW_TO_COUNT_ENDPOINTS: &str = "A busier endpoint would look the same. To tell it apart, the counts and the profiles need \
    the same values of the label span_name.";

/// The change of the [requests](findings.md#counts-of-requests) of a service, and of the cost of each. Changes are fractions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TrafficChange {
    /// The requests of all instances in a second, or those of a whole run. A finding has those of all versions.
    pub before: f64,
    pub after: f64,
    pub change: f64,
    /// The change of the requests of one instance, if that differs from `change`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change_per_instance: Option<f64>,
    /// The change of the cost of all functions, divided by the requests. Gauges, waiting and wall time have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost_of_each: Option<f64>,
    /// The counts have the span names of the profiles. Otherwise a busier endpoint can look slower.
    pub knows_endpoints: bool,
    /// Up to three large endpoints whose requests have changed unlike the others. If `allRequests` is set, also those whose cost has.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub endpoints: Vec<EndpointChange>,
    /// Set if each request costs at least 20 % more than the causes explain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub all_requests: Option<AllRequests>,
    /// The figures lack this many minutes of both sides, in which the counts do not fit the profiles.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub left_out_minutes: u64,
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EndpointChange {
    pub name: String,
    /// The change of its requests.
    pub change: f64,
    /// Absent unless the profiles have its name as a span name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost_of_each: Option<f64>,
}

/// A growth of the cost of each request that no function explains.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AllRequests {
    pub change: f64,
    pub verdict: RequestVerdict,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RequestVerdict {
    /// The traffic is equal, so this is a regression.
    CostMore,
    /// The traffic differs, but is no likely reason. A gate is undecided.
    OtherTraffic,
    /// An instance has fewer requests, which can be the reason.
    LessTraffic,
    /// The new processes are too young, or their later minutes lack the growth.
    WarmUp,
    /// The profiler also counts the waiting for a core.
    InexactClock,
}

/// A statement about the requests, such as `requests +1 %; cost of each +49 %`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TrafficLine {
    /// The subject of the statement, if it is about an endpoint. `text` then follows it, as in `has 40 % more requests`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    pub text: String,
}

impl TrafficLine {
    pub fn of_service(text: String) -> TrafficLine {
        TrafficLine { endpoint: None, text }
    }

    /// `shown` formats the name of an endpoint, which can be any text.
    pub fn words(&self, shown: impl Fn(&str) -> String) -> String {
        match &self.endpoint {
            Some(name) => format!("{} {}", shown(name), self.text),
            None => self.text.clone(),
        }
    }
}

/// Formats a fraction in whole percent, with its sign unless it rounds to 0.
fn whole_percent(fraction: f64) -> String {
    match (fraction * 100.0).round() {
        0.0 => "0 %".to_owned(),
        percent => format!("{percent:+} %"),
    }
}

impl TrafficChange {
    /// Returns both numbers, such as `requests +1 %; cost of each +49 %`.
    pub fn words(&self) -> String {
        let mut text = format!("requests {}", whole_percent(self.change));
        text.extend(self.change_per_instance.map(|change| format!(" ({} per instance)", whole_percent(change))));
        text.extend(self.cost_of_each.map(|change| format!("; cost of each {}", whole_percent(change))));
        text
    }

    /// Returns both numbers, and then a clause for each endpoint and one for the minutes that are left out.
    pub fn in_words(&self) -> Vec<TrafficLine> {
        let left_out = match self.left_out_minutes {
            0 => None,
            1 => Some("1 minute is left out, because its counts do not fit the profiles".to_owned()),
            minutes => Some(format!("{minutes} minutes are left out, because their counts do not fit the profiles")),
        };
        let mut lines = vec![TrafficLine::of_service(self.words())];
        lines.extend(self.endpoints.iter().map(EndpointChange::line));
        lines.extend(left_out.map(TrafficLine::of_service));
        lines
    }

    /// Returns [the same lines](Self::in_words) as text. `shown` formats the name of an endpoint.
    pub fn lines(&self, shown: impl Fn(&str) -> String) -> Vec<String> {
        self.in_words().iter().map(|line| line.words(&shown)).collect()
    }

    /// Returns the growth of all requests, if it is a regression.
    pub fn regression(&self) -> Option<f64> {
        self.all_requests.filter(|all| all.verdict == RequestVerdict::CostMore).map(|all| all.change)
    }
}

impl EndpointChange {
    fn line(&self) -> TrafficLine {
        let percent = (100.0 * self.change.abs()).round();
        let requests = match self.change {
            _ if percent == 0.0 => "the same requests".to_owned(),
            1.0.. => format!("{:.1} times the requests", 1.0 + self.change),
            0.0.. => format!("{percent} % more requests"),
            _ => format!("{percent} % fewer requests"),
        };
        let cost = match self.cost_of_each {
            None => String::new(),
            Some(change) if change.abs() < SAME_COST => ", at the same cost of each".to_owned(),
            Some(change) => format!("; cost of each {}", whole_percent(change)),
        };
        TrafficLine { endpoint: Some(self.name.clone()), text: format!("has {requests}{cost}") }
    }
}

impl AllRequests {
    pub fn words(self) -> String {
        let growth = format!("requests cost {} % more", (100.0 * self.change).round());
        let doubt = match self.verdict {
            RequestVerdict::CostMore => return format!("{growth}, and no function stands out"),
            RequestVerdict::OtherTraffic => "the traffic differs",
            RequestVerdict::LessTraffic => "equal code can do that with less traffic",
            RequestVerdict::WarmUp => "that may be the warm-up of new processes",
            RequestVerdict::InexactClock => "this profiler also counts the waiting for a core",
        };
        format!("no verdict: {growth}, but {doubt}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_have_both_numbers_and_the_endpoints() {
        let endpoint = |name: &str, change, cost_of_each| EndpointChange { name: name.into(), change, cost_of_each };
        let change = TrafficChange {
            change: -0.004,
            change_per_instance: Some(-0.5),
            cost_of_each: Some(0.49),
            endpoints: vec![endpoint("a", 2.1, Some(0.01)), endpoint("b", 0.4, Some(-0.3)), endpoint("c", -0.7, None)],
            left_out_minutes: 2,
            ..TrafficChange::default()
        };
        let expected = [
            "requests 0 % (-50 % per instance); cost of each +49 %",
            "A has 3.1 times the requests, at the same cost of each",
            "B has 40 % more requests; cost of each -30 %",
            "C has 70 % fewer requests",
            "2 minutes are left out, because their counts do not fit the profiles",
        ];
        assert_eq!(change.lines(str::to_uppercase), expected);
    }
}
