//! One selection that all clients are asked for, and the comparison of their answers with the right numbers.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use flamestore_tests::Server;
use flamestore_tests::client::Flame;
use serde_json::{Value, json};

use super::workload::{Functions, Measure, Period, SELECTOR, Workload};

/// The relative error of a number that is rounded to whole nanoseconds or bytes.
pub(super) const EXACT: f64 = 1e-6;
/// The relative error of a number in a table, such as `0.45 cores`.
pub(super) const SHOWN: f64 = 0.0125;
/// A merge gives similar weights to the profiles that the ends of its range cut. That moves some work between functions.
const WEIGHT_ERROR: f64 = 0.01;

/// The value of each step, by its start.
pub(super) type Steps = BTreeMap<i64, f64>;

pub(super) type Arithmetic = fn(&Workload, &Measure, Period) -> Functions;

/// All wrong answers, so that one run shows which clients and which kinds of storage a fault affects.
#[derive(Default)]
pub(super) struct Mismatches(RefCell<Vec<String>>);

impl Mismatches {
    /// Both must have the same keys, except for values of 0.
    pub(super) fn compare<K: Ord + Debug>(
        &self,
        what: &str,
        found: &BTreeMap<K, f64>,
        expected: &BTreeMap<K, f64>,
        tolerance: f64,
    ) {
        assert!(!expected.is_empty(), "{what}: nothing is expected");
        for key in BTreeSet::from_iter(found.keys().chain(expected.keys())) {
            let found = found.get(key).copied().unwrap_or(0.0);
            let expected = expected.get(key).copied().unwrap_or(0.0);
            let is_near = (found - expected).abs() <= tolerance * expected;
            if !is_near {
                self.0.borrow_mut().push(format!("{what}: {key:?} has {found}, not {expected}"));
                return;
            }
        }
    }

    pub(super) fn assert_none(&self) {
        let all = self.0.borrow();
        assert!(all.is_empty(), "{} wrong answers:\n{}", all.len(), all.join("\n"));
    }
}

pub(super) struct Question<'a> {
    pub(super) server: &'a Server,
    pub(super) workload: &'a Workload,
    pub(super) measure: &'a Measure,
    pub(super) period: Period,
    pub(super) storage: &'a str,
    pub(super) mismatches: &'a Mismatches,
}

impl Question<'_> {
    fn has_all_profiles(&self) -> bool {
        self.period == self.workload.days()
    }

    fn describe(&self, client: &str) -> String {
        let period = if self.has_all_profiles() { "days" } else { "minutes" };
        format!("{client}, {} of {period} in {}", self.measure.short_type, self.storage)
    }

    /// Compares the total and each function.
    pub(super) fn compare(&self, client: &str, found: &Functions, expected: &Functions, tolerance: f64) {
        let what = self.describe(client);
        let total = |functions: &Functions| BTreeMap::from([("the total", functions.values().sum::<f64>())]);
        self.mismatches.compare(&what, &total(found), &total(expected), tolerance);
        let weight_error = if self.has_all_profiles() { 0.0 } else { WEIGHT_ERROR };
        self.mismatches.compare(&what, found, expected, tolerance + weight_error);
    }

    pub(super) fn compare_steps(&self, client: &str, found: &Steps, expected: &Steps) {
        self.mismatches.compare(&self.describe(client), found, expected, EXACT);
    }

    /// Returns the fields of a request in JSON.
    pub(super) fn request(&self, more: Value) -> Value {
        let mut request = more;
        request["profileTypeID"] = json!(self.measure.profile_type);
        request["labelSelector"] = json!(SELECTOR);
        request["start"] = json!(self.period.from * 1000);
        request["end"] = json!(self.period.until * 1000);
        request
    }

    /// Returns the selection as the text of a query.
    pub(super) fn query(&self) -> String {
        format!("{}{SELECTOR}", self.measure.profile_type)
    }

    /// Returns lengths of steps that suit the period.
    pub(super) fn steps(&self) -> [i64; 2] {
        if self.has_all_profiles() { [300, 3600] } else { [15, 120] }
    }

    pub(super) fn means(&self) -> Functions {
        self.workload.means(self.measure, self.period)
    }

    /// Returns the values of a file, which has no unit for rates: the mean of a gauge, or the amount of work.
    pub(super) fn means_or_amounts(&self) -> Functions {
        if self.measure.is_gauge { self.means() } else { self.workload.amounts(self.measure, self.period) }
    }

    /// Returns the values of a merge without weights: the mean of a gauge, or the sum of the profiles in the period.
    pub(super) fn means_or_sums(&self) -> Functions {
        if self.measure.is_gauge { self.means() } else { self.workload.sums(self.measure, self.period) }
    }

    /// Returns the value of one function or of all, for each step with data.
    pub(super) fn by_step(&self, step: i64, arithmetic: Arithmetic, function: Option<&str>) -> Steps {
        let mut steps = Steps::new();
        for from in (self.period.from..self.period.until).step_by(step as usize) {
            let mut values = arithmetic(self.workload, self.measure, Period { from, until: from + step });
            values.retain(|name, _| function.is_none_or(|function| function == name));
            if !values.is_empty() {
                steps.insert(from, values.values().sum());
            }
        }
        steps
    }

    /// Reads a mean such as `1.25 cores`.
    #[track_caller]
    pub(super) fn read_shown(&self, number: &str, unit: &str) -> f64 {
        let (shown_unit, size) = self.measure.shown_unit;
        assert_eq!(unit, shown_unit, "{number}");
        number.parse::<f64>().expect("a number") * size
    }
}

/// Reads a number of protobuf's JSON, which can be a string and is omitted if it is zero.
pub(super) fn number(value: &Value) -> f64 {
    value.as_f64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0.0)
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Reads one field of the rows of a table, times a factor.
pub(super) fn of_rows(rows: &Value, field: &str, factor: f64) -> Functions {
    let function = |row: &Value| (row["name"].as_str().expect("a name").to_owned(), number(&row[field]) * factor);
    list(rows).iter().map(function).collect()
}

/// Reads the self values of a `FlameGraph` message in JSON, times a factor.
pub(super) fn of_graph(graph: &Value, factor: f64) -> Functions {
    Flame::read(graph).self_values.into_iter().map(|(name, value)| (name, value as f64 * factor)).collect()
}

/// Reads the self values of a pprof, with or without gzip.
pub(super) fn of_pprof(bytes: &[u8]) -> Functions {
    let profile = flamestore_pprof::decode(bytes, 0).expect("a pprof");
    let mut functions = Functions::new();
    for (row, sample) in profile.samples.iter().enumerate() {
        let location = &profile.locations[profile.locations_of(sample)[0] as usize];
        let function = &profile.functions[profile.lines[location.first_line as usize].function as usize];
        *functions.entry(profile.str(function.name).to_owned()).or_default() += profile.values_of(row)[0] as f64;
    }
    functions
}
