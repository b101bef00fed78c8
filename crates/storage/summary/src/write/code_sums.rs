//! Adds up the functions or the libraries of a section.

use std::collections::BTreeMap;

use flamestore_flamegraph::CodeCost;
use flamestore_flamegraph::summary::{CodeAmount, CodeRow, FunctionHour, Section};
use flamestore_model::frame::CodeKind;

/// Sums by function and library.
#[derive(Debug, Default)]
pub struct CodeSums(BTreeMap<CodeKey, CodeSum>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct CodeKey {
    function: String,
    library: String,
    file: String,
}

#[derive(Debug)]
struct CodeSum {
    kind: CodeKind,
    cost: CodeCost,
    amount: CodeAmount,
    /// Empty unless it is a function of a day that gets details.
    hours: Vec<FunctionHour>,
}

impl CodeKey {
    fn of(row: &CodeRow<'_>) -> Self {
        CodeKey { function: row.function.to_owned(), library: row.library.to_owned(), file: row.file.to_owned() }
    }
}

impl CodeSums {
    pub fn add(&mut self, row: CodeRow<'_>) {
        self.add_key(CodeKey::of(&row), row.kind, row.cost, row.amount);
    }

    /// Adds a function of the section of an hour to its day, and keeps the sums of that hour. `number` counts the hours of the day.
    pub fn add_of_hour(&mut self, row: CodeRow<'_>, hour: &Section, number: usize) {
        let hours = &mut self.add_key(CodeKey::of(&row), row.kind, row.cost, row.amount).hours;
        hours.resize(FunctionHour::ROWS, FunctionHour::default());
        let added = FunctionHour::of(&row, hour);
        hours[number].total = hours[number].total.saturating_add(added.total);
        hours[number].extra_share += added.extra_share;
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn has_hours(&self) -> bool {
        !self.0.is_empty() && self.0.values().all(|sum| !sum.hours.is_empty())
    }

    pub(super) fn hours(&self) -> impl Iterator<Item = &FunctionHour> {
        self.0.values().flat_map(|sum| &sum.hours)
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = CodeRow<'_>> {
        self.0.iter().map(|(CodeKey { function, library, file }, &CodeSum { kind, cost, amount, .. })| CodeRow {
            function,
            file,
            library,
            kind,
            cost,
            amount,
        })
    }

    pub(super) fn merge(&mut self, other: CodeSums) {
        for (key, CodeSum { kind, cost, amount, .. }) in other.0 {
            self.add_key(key, kind, cost, amount);
        }
    }

    fn add_key(&mut self, key: CodeKey, kind: CodeKind, cost: CodeCost, amount: CodeAmount) -> &mut CodeSum {
        let empty = CodeSum { kind, cost: CodeCost::default(), amount: CodeAmount::default(), hours: Vec::new() };
        let sum = self.0.entry(key).or_insert(empty);
        sum.cost.self_value = sum.cost.self_value.saturating_add(cost.self_value);
        sum.cost.total = sum.cost.total.saturating_add(cost.total);
        sum.amount.own += amount.own;
        sum.amount.total += amount.total;
        sum
    }
}
