//! Groups Java threads into pools by their names.

use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The value for the pools beyond the limit.
pub const OTHER_POOLS: &str = "other";
const MAX_CHARS: usize = 64;

/// Returns the name of a thread without its numbers, such as `http-nio-exec` for `http-nio-8080-exec-12`.
pub fn pool_of(thread: &str) -> String {
    let thread: String = thread.chars().take(2 * MAX_CHARS).collect();
    let mut pool = String::new();
    let mut separator = "";
    for piece in thread.split_inclusive(|c: char| !c.is_alphanumeric()) {
        let word = piece.trim_end_matches(|c: char| !c.is_alphanumeric());
        let kept = without_number(word);
        if !kept.is_empty() {
            pool.extend([separator, kept]);
            separator = &piece[word.len()..];
        }
    }
    if pool.is_empty() { OTHER_POOLS.to_owned() } else { pool.chars().take(MAX_CHARS).collect() }
}

fn without_number(word: &str) -> &str {
    let letters = word.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_id = word.chars().all(|c| c.is_ascii_hexdigit()) && word.contains(|c: char| c.is_ascii_digit());
    match (letters.len(), word.len()) {
        // Names such as C2, G1 and s3.
        (1, 2) => word,
        _ if is_id => "",
        _ => letters,
    }
}

/// Returns the pools with the largest sums, sorted.
pub(super) fn largest(values: impl Iterator<Item = (u32, i64)>, count: usize) -> Vec<u32> {
    let mut sums = BTreeMap::<u32, i64>::new();
    for (pool, value) in values {
        let sum = sums.entry(pool).or_default();
        *sum = sum.saturating_add(value);
    }
    let mut pools: Vec<u32> = sums.keys().copied().collect();
    pools.sort_by_key(|pool| Reverse(sums.get(pool)));
    pools.truncate(count);
    pools.sort_unstable();
    pools
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pool_is_the_name_without_numbers_and_ids() {
        for (thread, pool) in [
            ("main", "main"),
            ("http-nio-8080-exec-12", "http-nio-exec"),
            ("ForkJoinPool.commonPool-worker-3", "ForkJoinPool.commonPool-worker"),
            ("qtp1860754643-17", "qtp"),
            ("C2 CompilerThread0", "C2 CompilerThread"),
            ("GC Thread#1", "GC Thread"),
            ("orders-3f2b8c1e-9a4d-4e7b-b1c2-0d5e6f7a8b9c-StreamThread-1", "orders-StreamThread"),
            ("RMI TCP Connection(7)-10.0.0.1", "RMI TCP Connection"),
            ("größe-2", "größe"),
            ("17", "other"),
        ] {
            assert_eq!(pool_of(thread), pool);
        }
    }

    #[test]
    fn the_largest_pools_keep_their_names() {
        assert_eq!(largest([(1, 5), (2, 4), (3, 6), (2, 4)].into_iter(), 2), [2, 3]);
    }
}
