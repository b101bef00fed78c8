//! Counts the parts of an accepted upload that were not stored.

use std::fmt;

use flamestore_contract::DroppedLabels;
use flamestore_formats::Notes;
use flamestore_pprof::{Dropped, Repairs};

/// The parts of an accepted upload that were not stored.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LeftOut {
    pub notes: Notes,
    pub dropped: Dropped,
    pub repairs: Repairs,
    /// Number of samples that the tenant's rules dropped.
    pub by_rules: u64,
    /// Number of samples with a label value that was cut.
    pub cut_labels: u64,
    /// Labels that stored samples have lost.
    pub dropped_labels: DroppedLabels,
    /// Number of long profiles that are stored whole, so that ranges after their first hour lack them.
    pub undivided: u64,
    /// Number of oversized profiles that have lost details to fit.
    pub reduced: u64,
    /// Number of refused profiles, if others were stored.
    pub refused: u64,
    /// The reason for the first refused profile.
    pub refusal: String,
}

impl LeftOut {
    pub fn add(&mut self, other: &LeftOut) {
        self.notes.add(&other.notes);
        self.dropped.add(&other.dropped);
        self.repairs.add(&other.repairs);
        self.by_rules += other.by_rules;
        self.cut_labels += other.cut_labels;
        self.dropped_labels.insert_all(other.dropped_labels.names());
        self.undivided += other.undivided;
        self.reduced += other.reduced;
        self.refuse(other.refused, &other.refusal);
    }

    /// Adds refused profiles. Only the first reason is kept.
    pub fn refuse(&mut self, profiles: u64, why: impl fmt::Display) {
        if profiles > 0 && self.refused == 0 {
            self.refusal = why.to_string();
        }
        self.refused += profiles;
    }

    pub fn is_nothing(&self) -> bool {
        self.to_string().is_empty()
    }
}

impl fmt::Display for LeftOut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |count: u64, words: &str| if count == 0 { String::new() } else { format!("{count} {words}") };
        let dropped =
            if self.dropped.broken() == 0 { String::new() } else { format!("samples: {}", self.dropped.lossy()) };
        let refused = match self.refused {
            0 => String::new(),
            refused => format!("{refused} profiles ({})", self.refusal),
        };
        let cut_labels = match self.cut_labels {
            0 => String::new(),
            samples => format!("the end of a label value in {samples} samples (limits.max_label_value_length)"),
        };
        let dropped_labels = match self.dropped_labels.names() {
            [] => String::new(),
            names => format!("the labels {names:?} of some samples (limits of series and labels)"),
        };
        let undivided = match self.undivided {
            0 => String::new(),
            profiles => format!("the length of {profiles} long profiles (all their work counts within 62 minutes)"),
        };
        let reduced = match self.reduced {
            0 => String::new(),
            profiles => format!("details of {profiles} oversized profiles (their totals are exact)"),
        };
        let parts = [
            self.notes.to_string(),
            dropped,
            self.repairs.to_string(),
            count(self.by_rules, "samples by the tenant's rules"),
            cut_labels,
            dropped_labels,
            undivided,
            reduced,
            refused,
        ];
        let parts: Vec<String> = parts.into_iter().filter(|part| !part.is_empty()).collect();
        f.write_str(&parts.join(", "))
    }
}
