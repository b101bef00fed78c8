//! Digests that tell whether two rows have the same profile. Each object numbers, orders and merges stacks in its own way,
//! so a digest is a sum over the samples, and uses names instead of ids.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::num::NonZeroU64;

use crate::pprof::Samples;
use crate::symbols::{Location, Partition};

/// Valid within one process.
#[derive(Debug, Clone, Copy)]
pub struct Content {
    /// Of the total and the duration.
    sums: u64,
    /// Of the stacks with their values and spans. `None` if the symbols were not read.
    stacks: Option<NonZeroU64>,
}

impl Content {
    /// `symbols` has a partition and its [`location_hashes`].
    pub(crate) fn of(samples: &Samples, symbols: Option<(&Partition, &[u64])>) -> Self {
        let total = samples.with_values().fold(0i64, |sum, (_, _, value)| sum.wrapping_add(value));
        let stacks = symbols.and_then(|(partition, locations)| {
            let mut sum = 0u64;
            for (at, stack, value) in samples.with_values() {
                let mut frames = samples.spans.get(at).copied().unwrap_or(0) as u64;
                let add = |location: u32| {
                    let location = locations.get(location as usize).copied().unwrap_or(0);
                    frames = (frames.rotate_left(23) ^ location).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                    Ok(())
                };
                partition.visit_stack(stack as u64, add).ok()?;
                sum = sum.wrapping_add(hash(frames).wrapping_mul(value as u64));
            }
            NonZeroU64::new(sum)
        });
        Content { sums: hash((total, samples.duration_nanos)), stacks }
    }

    pub fn has_stacks(self) -> bool {
        self.stacks.is_some()
    }

    /// Compares the stacks only if both have them.
    pub fn differs_from(self, other: Content) -> bool {
        self.sums != other.sums || self.stacks.zip(other.stacks).is_some_and(|(a, b)| a != b)
    }
}

/// A location counts by its lines, or by its address if it has none.
pub(crate) fn location_hashes(partition: &Partition) -> Vec<u64> {
    let strings: Vec<u64> = partition.strings.iter().map(hash).collect();
    let of_location = |location: &Location| {
        let lines = partition.lines.get(location.lines.start as usize..location.lines.end as usize).unwrap_or_default();
        let start = if lines.is_empty() { hash(location.address) } else { 0 };
        lines.iter().fold(start, |before, line| {
            let texts = partition.functions.get(line.function as usize).map(|function| function.strings);
            hash((before, texts.map(|texts| texts.map(|at| strings.get(at as usize))), line.number))
        })
    };
    partition.locations.iter().map(of_location).collect()
}

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}
