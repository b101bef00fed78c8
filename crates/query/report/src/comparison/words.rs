//! Formats the numbers and rows of a comparison. Its judgement in words is its [answer](crate::answer).

use flamestore_model::measure::Gauge;
use flamestore_model::{ProfileType, QuantityKind};

use super::{CostChange, Report, Row, RowKind};

/// Numbers of instances differ if their ratio is larger.
pub const MAX_INSTANCE_RATIO: f64 = 1.05;
/// A caller or callee is named if it has at least this part of the change of a function.
pub const MIN_CALL_PART: f64 = 0.1;

/// A line of a comparison that is no function.
pub struct SumLine<'a> {
    pub kind: &'a str,
    pub words: String,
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

    /// Returns the lines below the first `listed` causes. With these causes, they add up to the last line.
    pub fn lines_after(&self, listed: usize) -> Vec<SumLine<'_>> {
        let Some(breakdown) = &self.breakdown else { return Vec::new() };
        let unlisted = breakdown.causes.iter().skip(listed).map(|cause| cause.costs).chain(breakdown.other_causes);
        let mut lines = Vec::new();
        if let Some(costs) = unlisted.reduce(|a, b| CostChange::new(a.before + b.before, a.after + b.after)) {
            lines.push(SumLine { kind: "", words: "(further causes)".to_owned(), costs });
        }
        if let Some(rest) = &self.answer.rest {
            lines.push(SumLine { kind: &rest.kind, words: rest.words(), costs: breakdown.rest });
        }
        lines.push(SumLine { kind: "total", words: "(all functions)".to_owned(), costs: breakdown.whole });
        lines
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
