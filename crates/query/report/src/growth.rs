//! The response of `/api/v1/growth`, and its wording.

use flamestore_model::frame::label_of;
use flamestore_model::measure::Measure;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::regressions::SourcePosition;

/// Values are those of one instance, in the unit of the profile.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GrowthReport {
    pub profile_type: String,
    pub unit: String,
    /// The number of processes that were read. A restart begins another process. 0 means too little data.
    pub processes: usize,
    /// The time of these processes together.
    pub seconds: f64,
    /// The number of processes that start with [an assumed restart](findings.md#growth): a fall of
    /// the level. A cache that is emptied looks the same.
    pub assumed_restarts: usize,
    /// The number of instances that were ranked by their totals.
    #[serde(default)]
    pub instances: usize,
    /// The number of these instances whose stacks were not searched.
    pub unread_instances: usize,
    /// The reason why the profiler cannot see a leak, if it cannot.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_judged: Option<String>,
    /// The change of the mean process in an hour, in `unit`. It is measured between the ends that each process has in the range.
    pub per_hour: f64,
    /// The number of rows before `limit`.
    pub matched: usize,
    /// Steady rows first, then those that may be load, and then the largest growth.
    pub rows: Vec<GrowthRow>,
}

/// The stacks with the same innermost own function.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GrowthRow {
    /// The own function, or its call of a library that has most of its growth. The own function is then the `caller`.
    pub name: String,
    /// The nearest own code in these stacks, unless the function is own code itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    /// The end of the path that tells `name` from its [namesakes](frames.md#functions-of-one-name).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The same for `caller`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller_file: Option<String>,
    /// The line that has most of a steady growth, if the own function has no name. Only the first five rows have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<SourcePosition>,
    /// The growth in one process. Unless the row is steady or may be load, it is measured between the ends of the process.
    pub per_hour: f64,
    /// The number of processes that the growth is of: those that have the function, or those in which it grows
    /// steadily or like load.
    pub processes: usize,
    /// The level at the end of the latest process.
    pub level: f64,
    /// The level grows throughout, beyond its scatter, and by at least 20 samples and 0.5 % of the value of a process.
    pub is_steady: bool,
    /// The level grows in the same way, but has also fallen from about that level in a process of the range. `isSteady` is then false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_be_load: bool,
    /// The instances, if a steady growth is confined to a few. Only the first five rows have them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instance_names: Vec<String>,
}

impl GrowthRow {
    /// Returns the label of the own code that holds the growth, or else that of the function.
    pub fn own_label(&self) -> String {
        match &self.caller {
            Some(caller) => label_of(caller, self.caller_file.as_deref()),
            None => label_of(&self.name, self.file.as_deref()),
        }
    }

    fn trend(&self) -> &'static str {
        if self.is_steady {
            "steady"
        } else if self.may_be_load {
            "load?"
        } else {
            "-"
        }
    }

    /// Says which code holds the growth, such as `bytes.Clone, called by main.remember (only in shop-1)`.
    fn place(&self) -> String {
        let mut place = label_of(&self.name, self.file.as_deref());
        if let Some(caller) = &self.caller {
            place += &format!(", called by {}", label_of(caller, self.caller_file.as_deref()));
        }
        if let Some(source) = &self.source {
            place += &format!(", at {source}");
        }
        if !self.instance_names.is_empty() {
            place += &format!(" (only in {})", self.instance_names.join(", "));
        }
        place
    }
}

impl GrowthReport {
    pub const COLUMNS: [&str; 5] = ["growth", "trend", "level", "processes", "function"];

    pub fn cells(&self) -> Vec<[String; 5]> {
        self.rows.iter().map(|row| self.cells_of(row)).collect()
    }

    fn cells_of(&self, row: &GrowthRow) -> [String; 5] {
        [
            self.hourly(row.per_hour),
            row.trend().to_owned(),
            Measure::of(&self.unit).show_mean(row.level),
            format!("{}/{}", row.processes, self.processes),
            row.place(),
        ]
    }

    fn hourly(&self, growth: f64) -> String {
        let measure = Measure::of(&self.unit);
        let size = measure.show_mean(growth.abs());
        let sign = if growth < 0.0 && size != measure.show_mean(0.0) { '-' } else { '+' };
        format!("{sign}{size}/h")
    }

    /// Returns the largest steady growth.
    pub fn leak(&self) -> Option<&GrowthRow> {
        self.rows.iter().find(|row| row.is_steady)
    }

    /// Returns the reason if the absence of steady rows is no all-clear.
    pub fn why_not_judged(&self) -> Option<&str> {
        match &self.not_judged {
            _ if self.leak().is_some() => None,
            Some(reason) => Some(reason.as_str()),
            None if self.processes == 0 => Some("No process sent such profiles for long enough in this range."),
            None => None,
        }
    }

    /// Returns the verdict, and then its limits.
    pub fn notes(&self) -> Vec<String> {
        if let Some(reason) = self.why_not_judged() {
            return vec![format!("Not judged. {reason}")];
        }
        let has_leak = self.leak().is_some();
        let has_load = self.rows.iter().any(|row| row.may_be_load);
        let verdict = if has_leak {
            "The steady rows may be leaks, or follow a rising load."
        } else if has_load {
            "The rows with \"load?\" may be load or leaks."
        } else {
            "No function grows steadily."
        };
        let whole = self.hourly(self.per_hour);
        let mut notes = vec![format!("{verdict} Values are those of one process; the mean one changes by {whole}.")];
        if has_load {
            notes.push("With \"load?\", a function grows, but has also fallen from about that level.".to_owned());
        }
        if has_leak && self.assumed_restarts > 0 {
            notes.push("Sudden falls count as restarts. If the program empties a cache, this is no leak.".to_owned());
        }
        if self.unread_instances > 0 {
            let unread = self.unread_instances;
            notes.push(format!("Instances that grow less or ran only briefly, and were not read: {unread}."));
        }
        notes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unread_instance_need_not_grow_less() {
        let report = GrowthReport { processes: 1, unread_instances: 2, ..GrowthReport::default() };
        assert!(report.notes()[1].contains("or ran only briefly"));
    }
}
