//! The totals of one bucket by stack, with limited memory.

use foldhash::fast::RandomState;
use hashbrown::HashMap;

/// The totals of a bucket by stack id, limited to `i64::MAX`. A bucket with too many stacks is not written, and neither are
/// the longer buckets that include it.
pub(crate) struct Sums {
    by_stack: HashMap<u32, i64, RandomState>,
    max_stacks: usize,
    too_many: bool,
    sorted: Vec<(u32, i64)>,
}

impl Sums {
    pub(crate) fn new(max_stacks: usize) -> Self {
        Sums { by_stack: HashMap::default(), max_stacks, too_many: false, sorted: Vec::new() }
    }

    pub(crate) fn add_one(&mut self, stack: u32, value: i64) {
        if self.too_many {
            return;
        }
        let sum = self.by_stack.entry(stack).or_insert(0);
        *sum = sum.saturating_add(value);
        if self.by_stack.len() > self.max_stacks {
            self.too_many = true;
            self.by_stack = HashMap::default();
        }
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.by_stack.allocation_size() + self.sorted.capacity() * size_of::<(u32, i64)>()
    }

    /// Adds the totals of a shorter bucket. `part` is `None` if that has too many stacks.
    pub(crate) fn add(&mut self, part: Option<&[(u32, i64)]>) {
        match part {
            Some(part) => part.iter().for_each(|(stack, value)| self.add_one(*stack, *value)),
            None => {
                self.too_many = true;
                self.by_stack = HashMap::default();
            }
        }
    }

    /// Returns the totals sorted by stack id and resets them. `None` if there are too many stacks.
    pub(crate) fn take(&mut self) -> Option<&[(u32, i64)]> {
        if std::mem::take(&mut self.too_many) {
            return None;
        }
        self.sorted.clear();
        self.sorted.extend(self.by_stack.drain());
        self.sorted.sort_unstable_by_key(|(stack, _)| *stack);
        Some(&self.sorted)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_saturate_and_are_reset_by_take() {
        let mut sums = Sums::new(100);
        sums.add(Some(&[(7, i64::MAX), (3, 1)]));
        sums.add_one(7, 1);
        assert_eq!(sums.take(), Some(&[(3, 1), (7, i64::MAX)][..]));
        assert_eq!(sums.take(), Some(&[][..]));
    }

    #[test]
    fn a_bucket_with_too_many_stacks_is_dropped_with_those_that_include_it() {
        let mut part = Sums::new(100);
        let mut whole = Sums::new(100);
        (0..=100).for_each(|stack| part.add_one(stack, 1));
        whole.add_one(1, 1);
        whole.add(part.take());
        whole.add(Some(&[(2, 2)]));
        assert_eq!(whole.take(), None);
        whole.add_one(5, 5);
        assert_eq!(whole.take(), Some(&[(5, 5)][..]), "the next one is not touched by it");
    }
}
