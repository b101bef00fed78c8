//! Identifies sets of labels by a hash, so that merging the results of many blocks reads none of their texts.
//!
//! The hash has 128 bits and a seed that clients do not know, so different sets practically never have the same one.

use std::hash::BuildHasher;
use std::sync::LazyLock;

use flamestore_model::Label;
use foldhash::fast::RandomState;
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// One seed for the process, because cached results keep their hashes.
static SEED: LazyLock<u64> = LazyLock::new(|| RandomState::default().hash_one(0));

/// Keeps its buffer between sets.
#[derive(Clone, Default)]
pub(super) struct LabelHasher(Vec<u8>);

impl LabelHasher {
    pub(super) fn hash(&mut self, labels: std::slice::Iter<'_, Label>) -> u128 {
        self.0.clear();
        for text in labels.flat_map(|label| [&label.name, &label.value]) {
            self.0.extend_from_slice(text.as_bytes());
            // UTF-8 never has this byte.
            self.0.push(0xff);
        }
        xxh3_128_with_seed(&self.0, *SEED)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::Labels;

    use super::*;

    #[test]
    fn the_hash_depends_on_where_names_and_values_end() {
        let mut hasher = LabelHasher::default();
        let mut hash = |pairs: &[(&str, &str)]| hasher.hash(Labels::from_pairs(pairs.iter().copied()).iter());
        assert_eq!(hash(&[("a", "bc")]), hash(&[("a", "bc")]));
        assert_ne!(hash(&[("a", "bc")]), hash(&[("ab", "c")]));
        assert_ne!(hash(&[("a", "b"), ("c", "d")]), hash(&[("a", "bcd")]));
    }
}
