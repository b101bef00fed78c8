//! Combines byte ranges into fewer reads.

use std::ops::Range;

use bytes::Bytes;

/// Gaps up to this size cost less than another request.
const SMALL_GAP_BYTES: u64 = 64 << 10;
/// So many requests run at the same time without a noticeable cost. To join them would save no round trip.
const FEW_READS: usize = 8;

/// Returns the reads that cover all of `wanted`. Joins ranges across the smallest gaps, of up to `max_gap` bytes, until at
/// most [`FEW_READS`] remain.
pub(crate) fn plan_reads(wanted: &[Range<u64>], max_gap: u64) -> Vec<Range<u64>> {
    let reads = coalesce(wanted, max_gap.min(SMALL_GAP_BYTES));
    if reads.len() <= FEW_READS {
        return reads;
    }
    let mut gaps: Vec<u64> = reads.windows(2).map(|pair| pair[1].start - pair[0].end).collect();
    gaps.sort_unstable();
    coalesce(&reads, gaps[reads.len() - FEW_READS - 1].min(max_gap))
}

/// Returns sorted, disjoint ranges that cover all of `wanted`. Ranges at most `gap` bytes apart are merged.
fn coalesce(wanted: &[Range<u64>], gap: u64) -> Vec<Range<u64>> {
    let mut sorted: Vec<_> = wanted.iter().filter(|r| r.start < r.end).cloned().collect();
    sorted.sort_unstable_by_key(|r| (r.start, r.end));
    let mut out: Vec<Range<u64>> = Vec::new();
    for r in sorted {
        match out.last_mut() {
            Some(last) if r.start <= last.end.saturating_add(gap) => last.end = last.end.max(r.end),
            _ => out.push(r),
        }
    }
    out
}

/// Extracts a wanted range from the fetched ranges. Returns `None` if the object was shorter.
pub(crate) fn cut(wanted: &Range<u64>, fetched: &[(u64, Bytes)]) -> Option<Bytes> {
    if wanted.start >= wanted.end {
        return Some(Bytes::new());
    }
    let at = fetched.partition_point(|(start, _)| *start <= wanted.start).checked_sub(1)?;
    let (start, bytes) = fetched.get(at)?;
    let from = usize::try_from(wanted.start - start).ok()?;
    let to = usize::try_from(wanted.end - start).ok()?;
    (to <= bytes.len()).then(|| bytes.slice(from..to))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn neighbours_within_the_gap_become_one_read() {
        assert_eq!(coalesce(&[10..20, 0..5, 21..30, 100..100], 1), [0..5, 10..30]);
        assert_eq!(coalesce(&[0..10, 2..4], 0), vec![0..10]);
    }

    #[test]
    fn large_gaps_are_read_only_to_save_many_requests() {
        const KIB: u64 = 1 << 10;
        let with_gaps = |gaps: &[u64]| {
            let mut wanted = vec![Range { start: 0, end: KIB }];
            for gap in gaps {
                let start = wanted[wanted.len() - 1].end + gap * KIB;
                wanted.push(start..start + KIB);
            }
            let reads = plan_reads(&wanted, 512 * KIB);
            (reads.len(), reads.iter().map(|read| (read.end - read.start) / KIB).sum::<u64>())
        };
        assert_eq!(with_gaps(&[64, 400, 400]), (3, 4 + 64));
        assert_eq!(with_gaps(&[400, 100, 400, 400, 200, 400, 400, 400, 400]), (8, 10 + 100 + 200));
        assert_eq!(with_gaps(&[600; 20]), (21, 21));
    }

    proptest! {
        #[test]
        fn every_wanted_byte_is_cut_from_the_right_place(
            wanted in prop::collection::vec((0u64..200, 0u64..40).prop_map(|(a, n)| a..a + n), 0..10),
            gap in 0u64..30,
        ) {
            let object: Vec<u8> = (0..=255u8).collect();
            let reads = coalesce(&wanted, gap);
            prop_assert!(reads.windows(2).all(|w| w[0].end + gap < w[1].start));
            let fetched: Vec<_> = reads.iter()
                .map(|r| (r.start, Bytes::copy_from_slice(&object[r.start as usize..r.end as usize]))).collect();
            for w in &wanted {
                prop_assert_eq!(cut(w, &fetched).unwrap(), &object[w.start as usize..w.end as usize]);
            }
        }
    }
}
