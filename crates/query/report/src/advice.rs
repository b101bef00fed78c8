//! The response of `/api/v1/advice`.

use flamestore_model::measure::{Column, Gauge};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum number of services in a note.
const MAX_NAMED: usize = 10;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AdviceReport {
    /// The items, the most expensive first.
    pub advice: Vec<Advice>,
    /// The number of items before `limit`.
    pub matched: usize,
    /// The start of the range that was read.
    pub from_ms: i64,
    pub until_ms: i64,
    /// The number of services with CPU time.
    pub services: usize,
    /// The number of services with CPU time that are in none of the lists. For them, no advice means no such waste.
    pub judged: usize,
    /// The services with too few profiles to tell waste from start-up work, and those that send no CPU time.
    pub not_judged: Vec<String>,
    /// The services that have the functions of a rule, but are too large to read or beyond the 30 with the most. A
    /// query that selects them gets their advice.
    pub skipped: Vec<String>,
    /// The services with so much code of [unknown origin](frames.md#unknown-origin) that waste may be missed.
    #[serde(default)]
    pub with_unknown_code: Vec<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Advice {
    pub service: String,
    /// The id of the rule. `title` and `remedy` are its words.
    pub rule: String,
    pub title: String,
    /// The function that does the work.
    pub function: String,
    /// The nearest own code that calls it. For garbage collection, the own code that allocates most.
    pub caller: Option<String>,
    /// The number of further callers that `cost` includes. Each has too little for an item of its own.
    pub other_callers: usize,
    /// The cores of all instances, as a mean over the range, as in [costs](../using/advice.md#add-up-the-fleet).
    pub cost: f64,
    /// The mean of the cores over the time in which the service ran. The page of a service shows this one, like its
    /// flame graph.
    pub cost_while_running: f64,
    /// The part of the CPU time of the service.
    pub share: f64,
    /// The profiles are [estimates](quantities.md#estimates), or only a part of the range was read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
    pub remedy: String,
    pub profile_type: String,
    /// The query for the profiles of the service.
    pub query: String,
    /// The functions that its stacks contain.
    pub stacks_with: Vec<String>,
    /// A regular expression for the functions that do the work, if `function` is only the largest of several. `link`
    /// has it in place of `function`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub function_pattern: Option<String>,
    /// The page of these stacks in the UI.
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
