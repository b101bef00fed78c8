//! The response of `/api/v1/advice`. `docs/reference/openapi.yaml` describes its fields.

use flamestore_model::measure::{Column, Gauge};
use serde::{Deserialize, Serialize};

/// Maximum number of services in a note.
const MAX_NAMED: usize = 10;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AdviceReport {
    /// The most expensive first.
    pub advice: Vec<Advice>,
    /// The number of items before the limit.
    pub matched: usize,
    pub from_ms: i64,
    pub until_ms: i64,
    /// The number of services with CPU time.
    pub services: usize,
    /// The number of those for which the absence of advice means that they have no such waste.
    pub judged: usize,
    /// The services with too few profiles to tell waste from start-up work, and those without CPU time.
    pub not_judged: Vec<String>,
    /// The services that may have waste, but are too large or beyond those that one request reads.
    pub skipped: Vec<String>,
    /// The services in which much code is of unknown origin, so that the rules cannot recognise it.
    #[serde(default)]
    pub with_unknown_code: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Advice {
    pub service: String,
    pub rule: String,
    pub title: String,
    /// The function that does the work.
    pub function: String,
    /// The nearest own code that calls it. For garbage collection, the own code that allocates most.
    pub caller: Option<String>,
    /// The number of further callers that `cost` includes. Each has too little for an item of its own.
    pub other_callers: usize,
    /// The cores of all instances, as a mean over the range.
    pub cost: f64,
    /// The same over the time in which the service ran, as in a flame graph.
    pub cost_while_running: f64,
    /// The part of the CPU time of the service.
    pub share: f64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
    pub remedy: String,
    pub profile_type: String,
    /// Selects the profiles of the service.
    pub query: String,
    /// The functions that its stacks contain.
    pub stacks_with: Vec<String>,
    /// A regular expression for all functions that do the work, if `function` is only the largest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function_pattern: Option<String>,
    pub link: String,
}

impl Advice {
    /// Returns the values of `keep` with which the UI shows the whole cost.
    pub fn kept_frames(&self) -> impl Iterator<Item = String> {
        self.stacks_with.iter().map(|function| match &self.function_pattern {
            Some(pattern) if *function == self.function => format!("/{pattern}/"),
            _ => function.clone(),
        })
    }

    /// Says which code does the work, such as `regexp.MustCompile, called by main.validate`.
    pub fn place(&self) -> String {
        match (&self.caller, self.other_callers) {
            (None, _) => self.function.clone(),
            (Some(caller), 0) if !self.stacks_with.contains(caller) => {
                format!("{}; {caller} allocates most", self.function)
            }
            (Some(caller), 0) => format!("{}, called by {caller}", self.function),
            (Some(caller), others) => format!("{}, called by {caller} and {others} more", self.function),
        }
    }
}

impl AdviceReport {
    pub const COLUMNS: [&str; 5] = ["cost", "share", "service", "rule", "function"];

    pub fn cells(&self) -> Vec<[String; 5]> {
        let column = Column::of(Gauge::Cores(1.0), self.advice.iter().map(|item| item.cost));
        let cells = |item: &Advice| {
            let cost = format!("{}{}", if item.is_estimate { "~" } else { "" }, column.show(item.cost));
            [cost, format!("{:.1}%", item.share * 100.0), item.service.clone(), item.rule.clone(), item.place()]
        };
        self.advice.iter().map(cells).collect()
    }

    /// Returns sentences about the services for which the absence of advice means nothing, and about the limit of the items.
    pub fn notes(&self) -> Vec<String> {
        let kinds = [
            ("Not judged, for too few CPU profiles", &self.not_judged),
            ("Not read, so select them", &self.skipped),
            (
                "Waste may be missed in code of unknown origin, such as a bundle without a source map",
                &self.with_unknown_code,
            ),
        ];
        let note = |(title, services): (&str, &Vec<String>)| {
            let more = if services.len() > MAX_NAMED {
                format!(" and {} more", services.len() - MAX_NAMED)
            } else {
                String::new()
            };
            (!services.is_empty())
                .then(|| format!("{title}: {}{more}.", services[..services.len().min(MAX_NAMED)].join(", ")))
        };
        let mut notes: Vec<String> = kinds.into_iter().filter_map(note).collect();
        if !self.advice.is_empty() {
            notes.push("If processes live for only minutes, an item can be their start-up work.".to_owned());
        }
        notes
    }
}
