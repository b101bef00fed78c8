//! The record of the labels that a series has lost at a limit, and the queries that it makes incomplete.
//!
//! The record is itself a label, so logs, blocks and summaries keep it.

use std::collections::BTreeSet;

use crate::labels::names::is_within_service;
use crate::labels::{LabelLookup, LabelsBuilder};
use crate::profilers::PROFILER_LABELS;
use crate::selector::{MatchOp, Matcher, Selector};

/// Has the names of the lost labels, sorted and separated by commas.
pub const DROPPED_LABEL: &str = "__dropped__";
/// The value of [`DROPPED_LABEL`] if the names are not kept. Each label that the series lacks may then be lost.
pub const ANY_NAME: &str = "*";
const MAX_VALUE_BYTES: usize = 4 << 10;

/// No limit drops the labels of the service, of the type or of the profiler.
pub fn can_be_lost(name: &str) -> bool {
    is_within_service(name) && !PROFILER_LABELS.contains(&name)
}

/// Adds names to the record of a series.
pub fn record<'a>(labels: &mut LabelsBuilder, names: impl IntoIterator<Item = &'a str>) {
    let known = labels.value(DROPPED_LABEL).cloned().unwrap_or_default();
    let mut all: BTreeSet<&str> = known.split(',').collect();
    for name in names {
        all.insert(if name.contains(',') { ANY_NAME } else { name });
    }
    all.remove("");
    let is_listed = !all.contains(ANY_NAME);
    let list = Vec::from_iter(all).join(",");
    labels.set(DROPPED_LABEL, if is_listed && list.len() <= MAX_VALUE_BYTES { &list } else { ANY_NAME });
}

/// The labels by which a query selects or groups, as far as a series can lose them.
#[derive(Debug, Clone)]
pub struct UsedLabels<'a> {
    selector: &'a Selector,
    names: Vec<&'a str>,
}

impl<'a> UsedLabels<'a> {
    /// Returns `None` if there are none.
    pub fn of(selector: &'a Selector, group_by: &'a [String]) -> Option<Self> {
        // The "all" of a dashboard.
        let takes_all = |matcher: &Matcher| matcher.op == MatchOp::Regex && matcher.value == ".*";
        let selected = selector.matchers.iter().filter(|matcher| !takes_all(matcher)).map(|matcher| &matcher.name);
        let all = selected.chain(group_by).map(String::as_str);
        let names = Vec::from_iter(all.filter(|name| can_be_lost(name)));
        (!names.is_empty()).then_some(UsedLabels { selector, names })
    }

    pub fn names(&self) -> &[&'a str] {
        &self.names
    }

    /// Returns whether a series has lost one of these labels, and may have been selected with it.
    ///
    /// `record` is its value of [`DROPPED_LABEL`]. `has` tells the labels that it still has, and `may_match` the conditions that
    /// it can meet.
    pub fn are_lost(&self, record: &str, has: impl Fn(&str) -> bool, may_match: impl Fn(&Matcher) -> bool) -> bool {
        let is_recorded = |name: &str| record == ANY_NAME || record.split(',').any(|lost| lost == name);
        let is_lost = |name: &str| can_be_lost(name) && is_recorded(name) && !has(name);
        self.names.iter().any(|name| is_lost(name))
            && self.selector.matchers.iter().all(|matcher| is_lost(&matcher.name) || may_match(matcher))
    }

    /// The same for a series with all its labels.
    pub fn are_lost_in(&self, labels: &impl LabelLookup) -> bool {
        let has = |name: &str| labels.get(name).is_some();
        labels.get(DROPPED_LABEL).is_some_and(|record| self.are_lost(record, has, |matcher| matcher.matches(labels)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Labels;

    fn recorded(rounds: &[&[&str]]) -> String {
        let mut labels = Labels::builder();
        for names in rounds {
            record(&mut labels, names.iter().copied());
        }
        labels.get(DROPPED_LABEL).unwrap_or_default().to_owned()
    }

    #[test]
    fn a_record_has_each_name_once_or_stands_for_all() {
        assert_eq!(recorded(&[&["b", "", "a"], &["b", "c"]]), "a,b,c");
        assert_eq!(recorded(&[&[""]]), "");
        assert_eq!(recorded(&[&["a,b"], &["c"]]), ANY_NAME);
        assert_eq!(recorded(&[&["a".repeat(5000).as_str()]]), ANY_NAME);
    }

    #[test]
    fn only_a_query_that_uses_a_lost_label_of_a_selected_series_is_incomplete() {
        for (record, selector, group_by, is_lost) in [
            ("customer,id", r#"{customer="a"}"#, None, true),
            ("customer,id", r#"{customer!="a", pod="p"}"#, None, true),
            ("customer,id", "{}", Some("id"), true),
            ("customer,id", r#"{customer="a", pod="other"}"#, None, false),
            ("customer,id", r#"{customer=~".*"}"#, Some("pod"), false),
            ("customer,id", r#"{custom="a"}"#, None, false),
            (ANY_NAME, r#"{zone="a"}"#, None, true),
            (ANY_NAME, r#"{pod="p", __sampled__!="true", otel_scope_name=""}"#, Some("service_name"), false),
        ] {
            let labels = Labels::from_pairs([(DROPPED_LABEL, record), ("pod", "p")]);
            let parsed = Selector::parse(selector).unwrap();
            let group_by = Vec::from_iter(group_by.map(str::to_owned));
            let found = UsedLabels::of(&parsed, &group_by).is_some_and(|used| used.are_lost_in(&labels));
            assert_eq!(found, is_lost, "{record} {selector} {group_by:?}");
        }
    }
}
