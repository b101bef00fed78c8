//! The values that Go counts from the start of a process, by the hashes of their stacks.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use crate::stacks::{Location, Row, Stacks};

/// Go never forgets a stack, but it can describe one differently. So a process is new only if a total has fallen, or more than
/// one of this many values.
const TOLERATED_FALLS: usize = 10;

/// Clones share their memory.
#[derive(Debug, Clone, Default)]
pub(crate) struct Counters {
    /// Sorted by the hash of the row and the column.
    values: Arc<[(u64, i64)]>,
    /// By the name of the column.
    totals: Vec<(String, i64)>,
}

impl Counters {
    pub(crate) fn of(stacks: &Stacks) -> Self {
        let columns = stacks.cumulative_columns();
        let mut totals: Vec<(String, i64)> = columns.iter().map(|(_, name)| (name.clone(), 0)).collect();
        let mut values = HashMap::<u64, i64>::new();
        for (row, row_values) in stacks.rows.iter().filter(|_| !columns.is_empty()) {
            let of_row = hasher_of(row);
            for ((at, name), (_, total)) in columns.iter().zip(&mut totals) {
                let sum = values.entry(key(&of_row, name)).or_default();
                *sum = sum.saturating_add(row_values[*at]);
                *total = total.saturating_add(row_values[*at]);
            }
        }
        let mut values: Vec<(u64, i64)> = values.into_iter().filter(|(_, value)| *value != 0).collect();
        values.sort_unstable();
        Counters { values: values.into(), totals }
    }

    pub(crate) fn bytes(&self) -> usize {
        size_of_val(&*self.values)
    }

    /// Returns whether both are of the same process.
    pub(crate) fn continue_from(&self, before: &Counters) -> bool {
        let has_total = |(name, old): &(String, i64)| self.totals.iter().any(|(own, new)| own == name && new >= old);
        let fallen = before.values.iter().filter(|(key, old)| self.get(*key) < *old).count();
        before.totals.iter().all(has_total) && fallen * TOLERATED_FALLS <= before.values.len()
    }

    /// Leaves in the cumulative columns of a later snapshot what they have gained.
    pub(crate) fn subtract_from(&self, stacks: &mut Stacks) {
        let columns = stacks.cumulative_columns();
        let mut rows: Vec<_> = stacks.rows.iter_mut().map(|(row, values)| (hasher_of(row), values)).collect();
        for (at, name) in &columns {
            let mut left = self.totals.iter().find(|(own, _)| own == name).map_or(0, |(_, total)| *total);
            // Rows that differ only in their files have one counter.
            let mut subtracted = HashMap::<u64, i64>::new();
            let mut new = Vec::new();
            for (of_row, values) in &mut rows {
                let key = key(of_row, name);
                let done = subtracted.entry(key).or_default();
                let old = self.get(key).saturating_sub(*done).min(values[*at]).max(0);
                values[*at] -= old;
                *done += old;
                left = left.saturating_sub(old);
                new.extend((self.get(key) == 0).then_some(&mut values[*at]));
            }
            // The earlier value of a stack that has changed its form is now in a new one.
            new.sort_unstable_by(|a, b| b.cmp(a));
            for value in new {
                let old = left.min(*value).max(0);
                *value -= old;
                left -= old;
            }
        }
    }

    fn get(&self, key: u64) -> i64 {
        self.values.binary_search_by_key(&key, |(own, _)| *own).map_or(0, |at| self.values[at].1)
    }
}

/// Leaves the files out. Go takes that of a function from the first frame that it writes, so it can change in generated code.
fn hasher_of(row: &Row) -> DefaultHasher {
    let mut hasher = DefaultHasher::new();
    for location in &row.stack {
        match &**location {
            Location::Named { frames, .. } => {
                frames.iter().for_each(|frame| (&frame.function, frame.line).hash(&mut hasher))
            }
            Location::Address { address, .. } => address.hash(&mut hasher),
        }
    }
    row.labels.hash(&mut hasher);
    hasher
}

fn key(of_row: &DefaultHasher, column: &str) -> u64 {
    let mut hasher = of_row.clone();
    column.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stacks::tests::heap;

    #[test]
    fn only_cumulative_columns_become_differences() {
        let first = Counters::of(&heap(&[("a", 100, 7), ("b", 50, 0)]));
        let mut second = heap(&[("a", 90, 1), ("a", 40, 2), ("b", 50, 0), ("c", 5, 5)]);
        assert!(Counters::of(&second).continue_from(&first));
        first.subtract_from(&mut second);
        assert_eq!(second.rows, heap(&[("a", 30, 3), ("b", 0, 0), ("c", 5, 5)]).rows);
    }

    #[test]
    fn a_process_is_new_if_its_total_or_many_of_its_stacks_have_fallen() {
        let names: Vec<String> = (0..20).map(|n| format!("f{n}")).collect();
        let counters = |first: usize, bytes: i64| {
            Counters::of(&heap(&Vec::from_iter(names[first..].iter().map(|name| (name.as_str(), bytes, 0)))))
        };
        assert!(counters(1, 200).continue_from(&counters(0, 100)), "one stack has another form");
        assert!(!counters(3, 200).continue_from(&counters(0, 100)));
        assert!(!counters(1, 100).continue_from(&counters(0, 100)));
    }

    #[test]
    fn a_stack_in_another_form_has_only_its_gain() {
        let mut second = heap(&[("a", 130, 0), ("renamed", 1010, 0), ("new", 5, 0)]);
        Counters::of(&heap(&[("a", 100, 0), ("b", 1000, 0)])).subtract_from(&mut second);
        assert_eq!(second.rows, heap(&[("a", 30, 0), ("renamed", 10, 0), ("new", 5, 0)]).rows);
    }

    #[test]
    fn another_file_of_a_function_changes_nothing() {
        let in_file = |file: &str, bytes: i64| {
            let mut stacks = heap(&[]);
            let row = Row { stack: vec![Location::new("parse", file, 7)], labels: Vec::new() };
            stacks.rows.insert(row, vec![bytes, 0]);
            stacks
        };
        let first = Counters::of(&in_file("parser.y", 100));
        let mut second = in_file("yaccpar", 130);
        assert!(Counters::of(&second).continue_from(&first));
        first.subtract_from(&mut second);
        assert_eq!(second.rows, in_file("yaccpar", 30).rows);
    }
}
