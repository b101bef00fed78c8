//! The words for a comparison, so that MCP and flamectl agree.

use flamestore_model::meaning::is_waiting;
use flamestore_model::meaning::table::WALL_TIME;
use flamestore_model::measure::{Gauge, instances};
use flamestore_model::{ProfileType, QuantityKind};

use super::{Conclusion, CostChange, Report, Row, RowKind, Warning};
use crate::traffic::{HOW_TO_COUNT, HOW_TO_COUNT_ENDPOINTS, RequestVerdict, SAME_COST};

/// Numbers of instances differ if their ratio is larger.
pub const MAX_INSTANCE_RATIO: f64 = 1.05;

/// The result of a comparison that has [`Report::benchmark_advice`].
pub const FIXED_TIME: &str = "the runs may have a fixed time, so the profiles show only where that time went";

/// A line of a comparison that is no function.
pub struct SumLine {
    pub kind: &'static str,
    pub words: &'static str,
    pub costs: CostChange,
}

/// Formats a fraction in percent, with its sign unless it rounds to 0.
pub fn signed(fraction: f64) -> String {
    let text = format!("{:+.1}%", fraction * 100.0);
    if text.contains(|c| ('1'..='9').contains(&c)) { text } else { text[1..].to_owned() }
}

impl Report {
    pub fn is_of_runs(&self) -> bool {
        self.left.run_seconds.is_some()
    }

    /// Returns the gauge of the [shown](Self::shown) costs.
    pub fn gauge(&self, profile_type: &ProfileType) -> Gauge {
        Gauge::of(profile_type, self.quantity == QuantityKind::Rate && !self.is_of_runs())
    }

    /// Converts the costs of runs to amounts.
    pub fn shown(&self, costs: CostChange) -> CostChange {
        CostChange::new(
            costs.before * self.left.run_seconds.unwrap_or(1.0),
            costs.after * self.right.run_seconds.unwrap_or(1.0),
        )
    }

    /// Returns the change of the whole, such as `total +98.0%: 1.00 cores → 1.98 cores, 2 → 4 instances`.
    pub fn total_words(&self, gauge: Gauge) -> Option<String> {
        let Report { left, right, .. } = self;
        let change = signed(self.total_change?);
        if self.is_of_runs() {
            return Some(format!(
                "whole run {change}: {} → {}",
                gauge.show(left.sum as f64),
                gauge.show(right.sum as f64)
            ));
        }
        let mut text = format!("total {change}: {} → {}", gauge.show(left.value), gauge.show(right.value));
        if self.has_other_instances() {
            text += &format!(", {} → {}", (left.instances * 10.0).round() / 10.0, instances(right.instances));
        }
        Some(text)
    }

    /// Returns the result that the counts of requests give, if no function has changed by itself.
    pub fn result_of_requests(&self) -> Option<String> {
        if self.verdict == Conclusion::Changed {
            return None;
        }
        let has_traffic = self.breakdown.iter().flat_map(|it| &it.causes).any(|it| it.kind == RowKind::Traffic);
        let requests = self.requests.as_ref()?;
        let has_dearer_endpoint = requests.endpoints.iter().any(|endpoint| endpoint.cost_of_each >= Some(SAME_COST));
        let of_traffic = if has_dearer_endpoint { "mostly the traffic changed" } else { "only the traffic changed" };
        requests.all_requests.map(|all| all.words()).or_else(|| has_traffic.then(|| of_traffic.to_owned()))
    }

    /// Returns the lines with which a comparison starts. `shown` formats the name of an endpoint.
    pub fn request_lines(&self, shown: impl Fn(&str) -> String) -> Vec<String> {
        let Some(requests) = &self.requests else { return Vec::new() };
        let mut lines = requests.lines(shown);
        // Otherwise this is the result.
        if self.verdict == Conclusion::Changed {
            lines.extend(requests.all_requests.map(|all| format!("besides, {}", all.words())));
        }
        lines
    }

    pub fn word(&self, kind: RowKind) -> &'static str {
        let has_no_speed = self.quantity == QuantityKind::Level || self.benchmark_advice.is_some();
        let waits = || ProfileType::parse(&self.profile_type).is_ok_and(|it| is_waiting(&it));
        match kind {
            RowKind::Slower if has_no_speed => "grew",
            RowKind::Faster if has_no_speed => "shrank",
            RowKind::Slower if waits() => "waited more",
            RowKind::Faster if waits() => "waited less",
            RowKind::Slower => "slower",
            RowKind::Faster => "faster",
            RowKind::Moved => "moved",
            RowKind::Follows => "follows",
            RowKind::Traffic => "traffic",
            RowKind::Noise if self.common != 0.0 => "no cause",
            RowKind::Noise => "noise",
        }
    }

    /// Returns the lines below the first `listed` causes. With these causes, they add up to the last line.
    pub fn lines_after(&self, listed: usize) -> Vec<SumLine> {
        let Some(breakdown) = &self.breakdown else { return Vec::new() };
        let unlisted = breakdown.causes.iter().skip(listed).map(|cause| cause.costs).chain(breakdown.other_causes);
        let unlisted = unlisted.reduce(|a, b| CostChange::new(a.before + b.before, a.after + b.after));
        let mut lines = Vec::from_iter(unlisted.map(|costs| SumLine { kind: "", words: "(further causes)", costs }));
        // Threads that wait longer in one function are idle for less time, which is no change of the load.
        let is_less_idle = self.is_wall_time() && self.common < 0.0 && !breakdown.causes.is_empty();
        if breakdown.is_load && !is_less_idle {
            lines.push(SumLine {
                kind: if self.is_of_runs() || self.do_all_requests_cost_more() { "alike" } else { "load" },
                words: self.load_words(),
                costs: breakdown.rest,
            });
        } else if !breakdown.causes.is_empty() || breakdown.other_causes.is_some() {
            lines.push(SumLine { kind: "", words: "(everything else)", costs: breakdown.rest });
        }
        lines.push(SumLine { kind: "total", words: "(all functions)", costs: breakdown.whole });
        lines
    }

    /// Returns the limits of the comparison.
    pub fn caveats(&self) -> Vec<&str> {
        let mut caveats = Vec::from_iter(self.benchmark_advice.as_deref());
        if self.warnings.contains(&Warning::WarmingUp) {
            caveats.push(
                "The runtime compiles more than before, as it does after a start. That is not counted as a cause.",
            );
        }
        if self.warnings.contains(&Warning::Unsampled) {
            caveats.push(
                "The sides differ in their time without a stack, as on a busy machine. Only the total counts that change.",
            );
        }
        if self.is_wall_time() {
            caveats.push("Wall time includes idle threads, so a change can be a small percentage of it.");
        }
        if self.quantity == QuantityKind::Level {
            caveats.push(
                "A comparison cannot tell a leak from more use, and can miss a small one. Use `growth` for that.",
            );
        } else if self.rows.first().is_some_and(|row| row.kind == RowKind::Slower) {
            caveats.extend(self.caveats_on_calls());
        }
        if self.warnings.contains(&Warning::UnusedRequests) {
            caveats.push(
                "The counts of requests are not used: they do not cover both sides, or lack a label of the selection.",
            );
        }
        caveats
    }

    fn caveats_on_calls(&self) -> Vec<&'static str> {
        const CALLS: &str = "Profiles do not count calls: a slower function has more calls, or slower ones.";
        match &self.requests {
            None if self.is_of_runs() || self.warnings.contains(&Warning::UnusedRequests) => vec![CALLS],
            None => vec![CALLS, HOW_TO_COUNT],
            Some(requests) if !requests.knows_endpoints && !self.is_of_runs() => vec![CALLS, HOW_TO_COUNT_ENDPOINTS],
            Some(_) => Vec::new(),
        }
    }

    fn do_all_requests_cost_more(&self) -> bool {
        let all = self.requests.as_ref().and_then(|requests| requests.all_requests);
        all.is_some_and(|all| all.verdict == RequestVerdict::CostMore)
    }

    fn is_wall_time(&self) -> bool {
        ProfileType::parse(&self.profile_type).is_ok_and(|it| WALL_TIME.includes(&it))
    }

    fn has_other_instances(&self) -> bool {
        !self.concurrent && (self.right.instances / self.left.instances).ln().abs() > MAX_INSTANCE_RATIO.ln()
    }

    fn load_words(&self) -> &'static str {
        let has_grown = self.common > 0.0;
        // The change of all instances together is then nearer to none than that of one instance.
        let together = (1.0 + self.common) * self.right.instances / self.left.instances;
        let is_spread = self.has_other_instances() && together.ln().abs() < self.common.ln_1p().abs();
        let of_requests = self.requests.as_ref().map(|it| it.change_per_instance.unwrap_or(it.change));
        let has_such_requests = !is_spread && of_requests.is_some_and(|change| change / self.common > 0.5);
        match (self.quantity, has_grown) {
            (_, true) if self.do_all_requests_cost_more() => "(requests cost more: most functions grew alike)",
            (_, true) if has_such_requests => "(more requests: most functions grew alike)",
            (_, false) if has_such_requests => "(fewer requests: most functions shrank alike)",
            (_, true) if self.is_of_runs() => "(most functions grew alike, as on a slower machine)",
            (_, false) if self.is_of_runs() => "(most functions shrank alike, as on a faster machine)",
            (QuantityKind::Rate, true) if is_spread => "(the load is spread over fewer instances)",
            (QuantityKind::Rate, false) if is_spread => "(the load is spread over more instances)",
            (QuantityKind::Rate, true) => "(more load, or a slower machine: most functions grew alike)",
            (QuantityKind::Rate, false) => "(less load, or a faster machine: most functions shrank alike)",
            (QuantityKind::Level, true) => "(more load, or a leak in many places: most functions grew alike)",
            (QuantityKind::Level, false) => "(less load, or a restart: most functions shrank alike)",
        }
    }
}

impl Row {
    /// Returns the own function, its library call and the function of the row, as far as they are known and differ.
    pub fn path(&self) -> Vec<&str> {
        let mut path = vec![self.caller.as_deref().unwrap_or(&self.name)];
        path.extend(self.call.as_deref());
        if !path.contains(&&*self.name) {
            path.push(&self.name);
        }
        path
    }

    /// Returns the endpoint and the instances that have the change, such as `only in GET /cart`. `shown` formats their names.
    pub fn place_words(&self, shown: impl Fn(&str) -> String) -> Option<String> {
        let places = Vec::from_iter(self.endpoint.iter().chain(&self.instance_names).map(|name| shown(name)));
        let start = if self.kind == RowKind::Traffic { "because of the requests of" } else { "only in" };
        (!places.is_empty()).then(|| format!("{start} {}", places.join(", ")))
    }
}
