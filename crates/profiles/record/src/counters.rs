//! Gives [`Counters`] the rows of a scraped profile.

use std::hash::{DefaultHasher, Hash, Hasher};

pub(crate) use flamestore_pprof::counters::Counters;
use flamestore_pprof::counters::CumulativeProfile;

use crate::stacks::{Location, Row, Stacks};

impl CumulativeProfile for Stacks {
    fn sample_types(&self) -> impl Iterator<Item = &str> {
        self.columns.iter().map(|(kind, _)| kind.as_str())
    }

    fn rows_mut(&mut self) -> Vec<(u64, &mut [i64])> {
        self.rows.iter_mut().map(|(row, values)| (hash_of(row), values.as_mut_slice())).collect()
    }
}

fn hash_of(row: &Row) -> u64 {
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
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::stacks::tests::heap;

    #[test]
    fn only_cumulative_columns_become_differences() {
        let first = Counters::of(&mut heap(&[("a", 100, 7), ("b", 50, 0)]));
        let mut second = heap(&[("a", 90, 1), ("a", 40, 2), ("b", 50, 0), ("c", 5, 5)]);
        assert!(Counters::of(&mut second).continue_from(&first));
        first.subtract_from(&mut second);
        assert_eq!(second.rows, heap(&[("a", 30, 3), ("b", 0, 0), ("c", 5, 5)]).rows);
    }

    #[test]
    fn a_process_is_new_if_its_total_or_many_of_its_stacks_have_fallen() {
        let names: Vec<String> = (0..20).map(|n| format!("f{n}")).collect();
        let counters = |first: usize, bytes: i64| {
            Counters::of(&mut heap(&Vec::from_iter(names[first..].iter().map(|name| (name.as_str(), bytes, 0)))))
        };
        assert!(counters(1, 200).continue_from(&counters(0, 100)), "one stack has another form");
        assert!(!counters(3, 200).continue_from(&counters(0, 100)));
        assert!(!counters(1, 100).continue_from(&counters(0, 100)));
    }

    #[test]
    fn a_stack_in_another_form_has_only_its_gain() {
        let mut second = heap(&[("a", 130, 0), ("renamed", 1010, 0), ("new", 5, 0)]);
        Counters::of(&mut heap(&[("a", 100, 0), ("b", 1000, 0)])).subtract_from(&mut second);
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
        let first = Counters::of(&mut in_file("parser.y", 100));
        let mut second = in_file("yaccpar", 130);
        assert!(Counters::of(&mut second).continue_from(&first));
        first.subtract_from(&mut second);
        assert_eq!(second.rows, in_file("yaccpar", 30).rows);
    }
}
