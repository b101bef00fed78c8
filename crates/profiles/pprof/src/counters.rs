//! The values that Go counts from the start of a process, by the hashes of their stacks.

mod of_pprof;

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

pub use of_pprof::vdso_address;

/// Go never forgets a stack, but it can describe one differently. So a process is new only if a total has fallen, or more than
/// one of this many values.
const TOLERATED_FALLS: usize = 10;

/// A profile whose counters can be read and changed.
///
/// The hash of a row must leave the files out. Go takes that of a function from the first frame that it writes, so it can
/// change in generated code.
pub trait CumulativeProfile {
    fn sample_types(&self) -> impl Iterator<Item = &str>;

    /// Returns the hash and the values of each row.
    fn rows_mut(&mut self) -> Vec<(u64, &mut [i64])>;
}

/// Clones share their memory.
#[derive(Debug, Clone, Default)]
pub struct Counters {
    /// Sorted by the hash of the row and the column.
    values: Arc<[(u64, i64)]>,
    /// By the name of the column.
    totals: Vec<(String, i64)>,
}

/// Returns the index and the name of each column that Go counts from the start of the process.
pub fn cumulative_columns(snapshot: &impl CumulativeProfile) -> Vec<(usize, String)> {
    let is_cumulative = |kind: &str| matches!(kind, "alloc_objects" | "alloc_space" | "contentions" | "delay");
    let columns = snapshot.sample_types().enumerate().filter(|(_, kind)| is_cumulative(kind));
    columns.map(|(at, kind)| (at, kind.to_owned())).collect()
}

impl Counters {
    /// Leaves the snapshot unchanged.
    pub fn of(snapshot: &mut impl CumulativeProfile) -> Self {
        let columns = cumulative_columns(snapshot);
        if columns.is_empty() {
            return Counters::default();
        }
        let mut totals: Vec<(String, i64)> = columns.iter().map(|(_, name)| (name.clone(), 0)).collect();
        let mut values = HashMap::<u64, i64>::new();
        for (row, row_values) in snapshot.rows_mut() {
            for ((at, name), (_, total)) in columns.iter().zip(&mut totals) {
                let sum = values.entry(key(row, name)).or_default();
                *sum = sum.saturating_add(row_values[*at]);
                *total = total.saturating_add(row_values[*at]);
            }
        }
        let mut values: Vec<(u64, i64)> = values.into_iter().filter(|(_, value)| *value != 0).collect();
        values.sort_unstable();
        Counters { values: values.into(), totals }
    }

    pub fn bytes(&self) -> usize {
        size_of_val(&*self.values)
    }

    /// Returns whether both are of the same process.
    pub fn continue_from(&self, before: &Counters) -> bool {
        let has_total = |(name, old): &(String, i64)| self.totals.iter().any(|(own, new)| own == name && new >= old);
        let fallen = before.values.iter().filter(|(key, old)| self.get(*key) < *old).count();
        before.totals.iter().all(has_total) && fallen * TOLERATED_FALLS <= before.values.len()
    }

    /// Leaves in the cumulative columns of a later snapshot what they have gained.
    pub fn subtract_from(&self, snapshot: &mut impl CumulativeProfile) {
        let columns = cumulative_columns(snapshot);
        let mut rows = snapshot.rows_mut();
        for (at, name) in &columns {
            let mut left = self.totals.iter().find(|(own, _)| own == name).map_or(0, |(_, total)| *total);
            // Rows that differ only in their files have one counter.
            let mut subtracted = HashMap::<u64, i64>::new();
            let mut new = Vec::new();
            for (row, values) in &mut rows {
                let key = key(*row, name);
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

fn key(row: u64, column: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (row, column).hash(&mut hasher);
    hasher.finish()
}
