//! Lists the spans of consecutive profiles of a series, or only the largest ones with the sum of the others. This code is hot: a
//! day has millions.

use std::cmp::Reverse;
use std::ops::Range;

use flamestore_flamegraph::heatmap::{Observation, OmittedSpans};
use flamestore_model::Point;
use foldhash::HashMap;

/// A piece with fewer spans lists all, so that small answers are exact.
const MIN_THINNED_SPANS: usize = 256;
/// The spans of this many profiles at each end of a piece are listed, because they may continue in another piece.
const BORDER_PROFILES: usize = 2;
/// So are those of this time, which has more profiles if processes have equal labels.
const BORDER_NANOS: u64 = 30_000_000_000;

#[derive(Clone, Copy)]
pub(crate) struct SpanSample {
    /// The index of its profile in the piece.
    pub(crate) profile: usize,
    pub(crate) span: u64,
    pub(crate) trace: u128,
    pub(crate) value: i64,
}

#[derive(Default)]
struct SpanSum {
    total: i64,
    is_listed: bool,
}

/// Keeps the samples of one piece at a time.
#[derive(Default)]
pub(crate) struct SpanList {
    pub(crate) samples: Vec<SpanSample>,
    sums: HashMap<u64, SpanSum>,
}

impl SpanList {
    pub(crate) fn held_bytes(&self) -> usize {
        self.samples.capacity() * size_of::<SpanSample>() + self.sums.capacity() * size_of::<(u64, SpanSum)>()
    }

    /// Returns the total of each span in each profile, and forgets the samples. With `largest`, other spans may be omitted.
    pub(crate) fn end_piece(&mut self, profiles: &[Point], largest: Option<usize>) -> (Vec<Observation>, OmittedSpans) {
        let omitted = largest.map(|largest| self.thin(inner_profiles(profiles), largest)).unwrap_or_default();
        let key = |sample: &SpanSample| (sample.profile, sample.span, sample.trace);
        self.samples.sort_unstable_by_key(key);
        let observe = |same: &[SpanSample]| {
            let Point { time_nanos, profile_id, .. } = profiles[same[0].profile];
            let value = same.iter().map(|sample| sample.value).fold(0, i64::saturating_add);
            Observation { time_nanos, value, profile_id, span_id: same[0].span, trace_id: same[0].trace }
        };
        let observed = self.samples.chunk_by(|a, b| key(a) == key(b)).map(observe).collect();
        self.samples.clear();
        (observed, omitted)
    }

    /// Keeps the samples of the largest spans within the piece, and of those at its borders.
    fn thin(&mut self, inner: Range<usize>, largest: usize) -> OmittedSpans {
        self.sums.clear();
        for sample in &self.samples {
            let sum = self.sums.entry(sample.span).or_default();
            sum.total = sum.total.saturating_add(sample.value);
            sum.is_listed |= !inner.contains(&sample.profile);
        }
        let mut others = Vec::from_iter(self.sums.iter_mut().filter(|(_, sum)| !sum.is_listed));
        let largest = largest.max(1);
        if others.len() < MIN_THINNED_SPANS.max(largest + 1) {
            return OmittedSpans::default();
        }
        others.select_nth_unstable_by_key(largest, |(span, sum)| (Reverse(sum.total), **span));
        let (listed, omitted) = others.split_at_mut(largest);
        listed.iter_mut().for_each(|(_, sum)| sum.is_listed = true);
        let total = omitted.iter().map(|(_, sum)| sum.total).fold(0, i64::saturating_add);
        let omitted = OmittedSpans { count: omitted.len() as u64, total };
        self.samples.retain(|sample| self.sums[&sample.span].is_listed);
        omitted
    }
}

/// The profiles of a piece that are not at its borders.
fn inner_profiles(all: &[Point]) -> Range<usize> {
    let near = |end: Option<&Point>| {
        let is_near = |it: &&Point| end.is_some_and(|end| end.time_nanos.abs_diff(it.time_nanos) < BORDER_NANOS);
        all.iter().filter(is_near).count().max(BORDER_PROFILES)
    };
    near(all.first())..all.len().saturating_sub(near(all.last()))
}
