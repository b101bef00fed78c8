//! Stores the samples of all profiles of a dataset as columns.

use flamestore_model::{Fault, Links, Values};

use crate::arena::{Arena, At};

/// The samples of one profile, as columns of equal length. A stack may occur several times with different spans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Samples<'a> {
    /// Ids in the dataset's [`flamestore_stacks::StackTree`].
    pub stacks: &'a [u32],
    /// Never 0, except in the only sample of a gauge at 0.
    pub values: Values<'a>,
    /// 0 means none. Empty if no sample of the profile has a span.
    pub span_ids: &'a [u64],
    /// 0 means none. Empty if no sample of the profile has a trace.
    pub trace_ids: &'a [u128],
}

impl<'a> Samples<'a> {
    /// The indexes of the samples with one of the spans and traces.
    pub(crate) fn with(self, links: &Links) -> impl Iterator<Item = usize> {
        (0..self.stacks.len()).filter(move |&i| {
            let span = self.span_ids.get(i).copied().unwrap_or(0);
            links.hold(span, self.trace_ids.get(i).copied().unwrap_or(0))
        })
    }
}

/// A reference to the samples of one profile.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SamplesRef {
    stacks: At,
    values: ValuesAt,
    len: u32,
    /// Index in [`SampleStore::links`], or [`NO_LINKS`].
    links: u32,
}

#[derive(Debug, Clone, Copy)]
enum ValuesAt {
    Narrow(At),
    Wide(At),
}

const NO_LINKS: u32 = u32::MAX;

/// Buffers for the columns of one profile. They are reused.
#[derive(Debug, Default)]
pub(crate) struct SampleBuffers {
    pub(crate) stacks: Vec<u32>,
    pub(crate) values: Vec<i64>,
    /// Same length as `stacks`, or empty.
    pub(crate) span_ids: Vec<u64>,
    /// Same length as `stacks`, or empty.
    pub(crate) trace_ids: Vec<u128>,
}

impl SampleBuffers {
    pub(crate) fn clear(&mut self) {
        self.stacks.clear();
        self.values.clear();
        self.span_ids.clear();
        self.trace_ids.clear();
    }

    pub(crate) fn with_capacity(samples: usize) -> Self {
        SampleBuffers { stacks: Vec::with_capacity(samples), values: Vec::with_capacity(samples), ..Self::default() }
    }
}

#[derive(Debug, Default)]
pub(crate) struct SampleStore {
    /// Stack ids and narrow values.
    words: Arena<u32>,
    wide: Arena<i64>,
    span_ids: Arena<u64>,
    trace_ids: Arena<u128>,
    /// Spans and traces of the few profiles that have them.
    links: Vec<(Option<At>, Option<At>)>,
}

impl SampleStore {
    /// Stores the samples of a profile. `same_stacks` refers to a stored profile with equal stacks, which are then
    /// shared. The sample types of one pprof usually have the same stacks.
    pub(crate) fn put(&mut self, g: &SampleBuffers, same_stacks: Option<&SamplesRef>) -> SamplesRef {
        let stacks = match same_stacks {
            Some(samples_ref) => samples_ref.stacks,
            None => self.words.put(g.stacks.iter().copied()),
        };
        // The upper halves of all values are 0 if and only if that of their bitwise OR is 0.
        let narrow = g.values.iter().fold(0, |all, v| all | v) as u64 <= u64::from(u32::MAX);
        let values = if narrow {
            ValuesAt::Narrow(self.words.put(g.values.iter().map(|v| *v as u32)))
        } else {
            ValuesAt::Wide(self.wide.put(g.values.iter().copied()))
        };
        let spans = g.span_ids.iter().any(|id| *id != 0).then(|| self.span_ids.put(g.span_ids.iter().copied()));
        let traces = g.trace_ids.iter().any(|id| *id != 0).then(|| self.trace_ids.put(g.trace_ids.iter().copied()));
        let links = if spans.is_none() && traces.is_none() {
            NO_LINKS
        } else {
            self.links.push((spans, traces));
            (self.links.len() - 1) as u32
        };
        SamplesRef { stacks, values, len: g.stacks.len() as u32, links }
    }

    pub(crate) fn get(&self, samples_ref: &SamplesRef) -> Samples<'_> {
        let (spans, traces) = self.links.get(samples_ref.links as usize).copied().unwrap_or_default();
        Samples {
            stacks: self.words.get(samples_ref.stacks, samples_ref.len),
            values: match samples_ref.values {
                ValuesAt::Narrow(at) => Values::Narrow(self.words.get(at, samples_ref.len)),
                ValuesAt::Wide(at) => Values::Wide(self.wide.get(at, samples_ref.len)),
            },
            span_ids: spans.map_or(&[], |at| self.span_ids.get(at, samples_ref.len)),
            trace_ids: traces.map_or(&[], |at| self.trace_ids.get(at, samples_ref.len)),
        }
    }

    /// Returns the number of samples of a profile and their size. Shared stacks count for each profile.
    pub(crate) fn size_of(&self, samples_ref: &SamplesRef) -> (u64, u64) {
        let (spans, traces) = self.links.get(samples_ref.links as usize).copied().unwrap_or_default();
        let value = match samples_ref.values {
            ValuesAt::Narrow(_) => 4,
            ValuesAt::Wide(_) => 8,
        };
        let each = 4 + value + if spans.is_some() { 8 } else { 0 } + if traces.is_some() { 16 } else { 0 };
        (u64::from(samples_ref.len), u64::from(samples_ref.len) * each)
    }

    /// Checks that `more` profiles can be stored.
    pub(crate) fn check_capacity(&self, more: usize) -> Result<(), Fault> {
        if self.links.len() + more >= NO_LINKS as usize {
            return Err(Fault::unavailable(
                "the head of this service has the maximum of 4294967295 profiles with spans: push again after the next flush",
            ));
        }
        Ok(())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.words.bytes()
            + self.wide.bytes()
            + self.span_ids.bytes()
            + self.trace_ids.bytes()
            + self.links.capacity() * size_of::<(Option<At>, Option<At>)>()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_narrow_only_while_all_fit() {
        for (values, narrow) in [
            (vec![1, i64::from(u32::MAX)], true),
            (vec![1, i64::from(u32::MAX) + 1], false),
            (vec![-1, 1], false),
            (vec![i64::MIN], false),
        ] {
            let mut store = SampleStore::default();
            let g = SampleBuffers { stacks: vec![7; values.len()], values: values.clone(), ..SampleBuffers::default() };
            let samples_ref = store.put(&g, None);
            let got = store.get(&samples_ref);
            assert_eq!(matches!(got.values, Values::Narrow(_)), narrow, "{values:?}");
            assert_eq!(got.values.iter().collect::<Vec<_>>(), values);
        }
    }

    #[test]
    fn ids_that_are_all_zero_are_not_stored() {
        let mut store = SampleStore::default();
        let g = SampleBuffers { stacks: vec![1, 2], values: vec![1, 2], span_ids: vec![0, 9], trace_ids: vec![0, 0] };
        let samples_ref = store.put(&g, None);
        let got = store.get(&samples_ref);
        assert_eq!((got.span_ids, got.trace_ids), ([0, 9].as_slice(), [].as_slice()));
    }
}
