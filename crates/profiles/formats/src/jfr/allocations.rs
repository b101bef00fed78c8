//! Bounds the weights of the JDK's allocation samples.
//!
//! A sample stands for the bytes that its thread has allocated since its previous one. In JDK 17, the first sample of a thread also has
//! all bytes from before the recording, which can outweigh the rest of the profile.

use hashbrown::HashSet;

use crate::jfr::chunk::Chunk;
use crate::jfr::metadata::{Record, Slot, Types};

pub(super) const ALLOCATION_SAMPLE: &str = "jdk.ObjectAllocationSample";
/// The first samples of further threads count as later ones.
const MAX_THREADS: usize = 10_000;

/// Returns the largest weight among the samples that are not the first of their thread, if those are the majority.
pub(super) fn largest_later_weight(chunk: &Chunk<'_>, types: &mut Types) -> Option<i64> {
    if !types.has_name(ALLOCATION_SAMPLE) {
        return None;
    }
    let mut threads = HashSet::new();
    let mut record = Record::default();
    let mut largest = None;
    let mut later_samples = 0;
    for (id, mut cursor) in chunk.events().map_while(Result::ok) {
        if types.name(id) == Some(ALLOCATION_SAMPLE) && types.value(id, &mut cursor, &mut record).is_ok() {
            let is_first = threads.len() < MAX_THREADS && threads.insert(record.number(Slot::Thread));
            if !is_first {
                later_samples += 1;
                largest = largest.max(Some(record.number(Slot::Weight)));
            }
        }
    }
    largest.filter(|_| later_samples > threads.len())
}
