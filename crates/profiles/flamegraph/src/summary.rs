//! The rows of a summary: the sums of a tenant for an hour or a day. See docs/reference/summary-format.md.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::TimeRange;
use flamestore_model::frame::CodeKind;

use crate::CodeCost;

/// One profile type of one service.
#[derive(Debug, Clone)]
pub struct Section {
    pub profile_type: Arc<str>,
    pub service: Arc<str>,
    /// A JSON object with the value of each label that all series share, and null for the other labels.
    pub labels: Arc<str>,
    /// The times of the first and the last profile. `None` if only an earlier profile reaches into the window.
    pub times: Option<TimeRange>,
    /// The sum of all samples.
    pub total: i64,
    /// The amount that its functions share.
    pub amount: f64,
    pub has_annotations: bool,
    /// The lookup tables on which the names of native code depend, as text.
    pub symbol_tables: Arc<str>,
    /// Its rows in the other files.
    pub load: Range<u64>,
    pub functions: Range<u64>,
    pub libraries: Range<u64>,
}

impl Section {
    /// Memory without the texts that neighbours share.
    pub fn bytes(&self) -> usize {
        size_of::<Self>() + self.service.len() + self.labels.len()
    }

    pub fn rows(&self, table: CodeTable) -> Range<u64> {
        match table {
            CodeTable::Functions => self.functions.clone(),
            CodeTable::Libraries => self.libraries.clone(),
        }
    }
}

/// The integrals of a service over a time without a gap, within one minute or hour. A row without a length only counts a
/// profile whose time is the end of the data.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct LoadRow {
    pub from_nanos: i64,
    /// Excluded.
    pub until_nanos: i64,
    /// The rate or level, times seconds.
    pub amount: f64,
    /// The part of `amount` that is no estimate.
    pub measured_amount: f64,
    /// `profiled_seconds`, and the seconds in which instances lack data.
    pub instance_seconds: f64,
    /// The seconds in which instances ran, summed over the instances.
    pub profiled_seconds: f64,
    /// The sum and the number of the profiles that start in this time.
    pub total: i64,
    pub profiles: u64,
}

impl LoadRow {
    /// Appends a load, or adds it to the last one if it continues that and `may_join` allows it.
    pub fn append_to(self, loads: &mut Vec<LoadRow>, may_join: bool) {
        let continues = |last: &&mut LoadRow| may_join && last.until_nanos == self.from_nanos;
        let Some(last) = loads.last_mut().filter(continues) else { return loads.push(self) };
        last.until_nanos = self.until_nanos;
        last.amount += self.amount;
        last.measured_amount += self.measured_amount;
        last.instance_seconds += self.instance_seconds;
        last.profiled_seconds += self.profiled_seconds;
        last.total = last.total.saturating_add(self.total);
        last.profiles += self.profiles;
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CodeTable {
    Functions,
    Libraries,
}

/// The sums of a function or a library in a section.
#[derive(Debug, Clone, Copy)]
pub struct CodeRow<'a> {
    /// Empty for a library.
    pub function: &'a str,
    /// Empty unless [only the file](flamestore_model::frame::Frame::file_beside_name) tells the function from its namesakes.
    pub file: &'a str,
    pub library: &'a str,
    /// The kind without the limit `own_code`.
    pub kind: CodeKind,
    /// The plain sums of the profiles whose time is in the window.
    pub cost: CodeCost,
    pub amount: CodeAmount,
}

/// The parts of the amount of a section in the stacks that end in some code, and in those that contain it.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct CodeAmount {
    pub own: f64,
    pub total: f64,
}

impl CodeAmount {
    /// `weight` is the amount of a stored value of 1.
    pub fn of(cost: CodeCost, weight: f64) -> Self {
        CodeAmount { own: cost.self_value as f64 * weight, total: cost.total as f64 * weight }
    }
}
