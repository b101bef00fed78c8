//! Adds up the events of one type by stack and labels, and encodes them as a pprof.

use std::borrow::Cow;

use flamestore_model::labels::names;
use flamestore_model::marks::Mark;
use flamestore_model::senders::{THREAD_ID_LABEL, THREAD_POOL_LABEL};
use flamestore_pprof::Mapping;
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use hashbrown::HashMap;

use crate::assumed::Assumed;
use crate::ingest::DEFAULT_PERIOD_NANOS;
use crate::jfr::kinds::ProfileKind;
use crate::jfr::labels::LabelsSnapshot;
use crate::jfr::load::MeasuredLoad;
use crate::jfr::threads;

pub(super) type Map<K, V> = HashMap<K, V, foldhash::fast::RandomState>;

/// Approximate memory of a location without its name.
const LOCATION_BYTES: usize = 128;
/// A profile is marked if this share of its events has a stack that the profiler has cut.
const MIN_CUT_SHARE: f64 = 0.01;

/// Distinguishes samples with the same stack.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Correlation {
    pub(super) context: i64,
    pub(super) span_id: i64,
    pub(super) span_name: i64,
    /// The index of the name that Datadog's profiler has for the span.
    pub(super) endpoint: Option<u32>,
    pub(super) trace_id: (i64, i64),
    pub(super) thread: Thread,
}

/// Has only what the limits ask for.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct Thread {
    pub(super) id: Option<i64>,
    /// The index of its name.
    pub(super) pool: Option<u32>,
}

/// The profile of one event type.
pub(super) struct Series {
    pub(super) profile_kind: ProfileKind,
    pub(super) event: String,
    /// Whether samples count with the default period.
    pub(super) is_assumed: bool,
    pub(super) is_of_jdk_sampler: bool,
    pub(super) events: u64,
    /// The events whose stack the profiler has cut.
    pub(super) cut_events: u64,
    writer: PprofWriter,
    mapping: u64,
    locations: Map<(u32, i64), u64>,
    stacks: Vec<Box<[u64]>>,
    by_locations: Map<Box<[u64]>, u32>,
    samples: Vec<Counts>,
    by_stack: Map<(u32, Correlation), usize>,
}

struct Counts {
    stack: u32,
    correlation: Correlation,
    values: [i64; 2],
}

impl Series {
    pub(super) fn new(profile_kind: ProfileKind, event: String, period: i64) -> Self {
        let mut writer = PprofWriter::new();
        let shape = profile_kind.shape();
        shape.columns.iter().for_each(|(kind, unit)| writer.sample_type(kind, unit));
        let (period_type, period_unit) = shape.period_type;
        if !period_type.is_empty() {
            writer.period(period_type, period_unit, if period_unit == "nanoseconds" { period } else { 0 });
        }
        let has_all = 0b111;
        let none = Default::default();
        let mapping = Mapping {
            memory_start: 0,
            memory_limit: 0,
            file_offset: 0,
            filename: none,
            build_id: none,
            flags: has_all,
        };
        let mapping = writer.mapping(&mapping, 0, 0);
        Series {
            profile_kind,
            event,
            is_assumed: false,
            is_of_jdk_sampler: false,
            events: 0,
            cut_events: 0,
            writer,
            mapping,
            locations: Map::default(),
            stacks: Vec::new(),
            by_locations: Map::default(),
            samples: Vec::new(),
            by_stack: Map::default(),
        }
    }

    /// Returns whether the sample is new.
    pub(super) fn add(&mut self, stack: u32, correlation: Correlation, values: [i64; 2]) -> bool {
        let next = self.samples.len();
        let at = *self.by_stack.entry((stack, correlation)).or_insert(next);
        if at == next {
            self.samples.push(Counts { stack, correlation, values: [0, 0] });
        }
        for (sum, value) in self.samples[at].values.iter_mut().zip(values) {
            *sum = sum.saturating_add(value);
        }
        at == next
    }

    pub(super) fn is_empty(&self) -> bool {
        self.samples.is_empty()
    }

    pub(super) fn clear(&mut self) {
        self.samples.clear();
        self.by_stack.clear();
    }

    pub(super) fn assumed(&self, load: &MeasuredLoad) -> Assumed {
        let mut assumed = if self.is_assumed { Assumed::period(DEFAULT_PERIOD_NANOS) } else { Assumed::default() };
        if self.is_of_jdk_sampler {
            assumed.inexact.insert(Mark::JDK_SAMPLER);
            assumed.measured_millicores = load.millicores();
        }
        // Datadog's profiler keeps 512 frames. Its cut stacks are those of native code that it cannot unwind.
        if !self.profile_kind.is_of_datadog() && self.cut_events as f64 >= MIN_CUT_SHARE * self.events as f64 {
            assumed.inexact.insert(Mark::CUT_STACKS);
        }
        assumed
    }

    /// Returns the location of a frame, and the approximate memory if it is new.
    pub(super) fn location(&mut self, name: u32, line: i64, all: &[String]) -> (u64, usize) {
        if let Some(location) = self.locations.get(&(name, line)) {
            return (*location, 0);
        }
        let name_text = all.get(name as usize).map_or("", String::as_str);
        let text = self.writer.string(name_text);
        let function = self.writer.function(text, 0, 0, 0);
        let location = self.writer.location(self.mapping, 0, &[(function, line)], false);
        self.locations.insert((name, line), location);
        (location, LOCATION_BYTES + name_text.len())
    }

    /// Returns the index of a stack, and whether it is new.
    pub(super) fn stack(&mut self, locations: Vec<u64>) -> (u32, bool) {
        let locations = locations.into_boxed_slice();
        if let Some(stack) = self.by_locations.get(&locations) {
            return (*stack, false);
        }
        let stack = self.stacks.len() as u32;
        self.stacks.push(locations.clone());
        self.by_locations.insert(locations, stack);
        (stack, true)
    }

    /// The last column has the bytes or the time.
    pub(super) fn largest_pools(&self, count: usize) -> Vec<u32> {
        let column = self.profile_kind.shape().columns.len() - 1;
        let value = |counts: &Counts| Some((counts.correlation.thread.pool?, *counts.values.get(column)?));
        threads::largest(self.samples.iter().filter_map(value), count)
    }

    /// Returns the pprof, or `None` if it would exceed `max_bytes`.
    pub(super) fn finish<'s>(
        mut self,
        time_nanos: i64,
        duration_nanos: i64,
        texts_of: impl Fn(&Correlation) -> Vec<(&'s str, Cow<'s, str>)>,
        max_bytes: usize,
    ) -> Option<Vec<u8>> {
        self.writer.time_nanos(time_nanos);
        self.writer.duration_nanos(duration_nanos);
        let columns = self.profile_kind.shape().columns.len();
        let mut bytes = 0usize;
        for counts in &self.samples {
            let texts = texts_of(&counts.correlation);
            let labels: Vec<EncodedLabel<'_>> =
                texts.iter().map(|(key, text)| EncodedLabel::Text { key, text }).collect();
            let stack = self.stacks.get(counts.stack as usize).map_or(&[][..], |stack| stack);
            // A frame takes at least one byte, and a label at least six.
            bytes += stack.len() + 6 * labels.len();
            if bytes > max_bytes {
                return None;
            }
            self.writer.sample(stack, counts.values.get(..columns).unwrap_or_default(), &labels);
        }
        Some(self.writer.finish())
    }
}

impl Correlation {
    /// Returns the labels of samples. The span id has its old name, which JFR clients use.
    pub(super) fn texts<'s>(
        &self,
        snapshot: &'s LabelsSnapshot,
        all_names: &'s [String],
        pool_name: impl Fn(u32) -> &'s str,
    ) -> Vec<(&'s str, Cow<'s, str>)> {
        let mut texts: Vec<(&str, Cow<'_, str>)> =
            snapshot.labels(self.context).map(|(key, value)| (key, Cow::Borrowed(value))).collect();
        if self.span_id != 0 {
            texts.push((names::PROFILE_ID, Cow::Owned(format!("{:016x}", self.span_id))));
        }
        let endpoint = self.endpoint.and_then(|name| all_names.get(name as usize)).map(String::as_str);
        if let Some(name) = snapshot.text(self.span_name).filter(|_| self.span_name != 0).or(endpoint) {
            texts.push((names::SPAN_NAME, Cow::Borrowed(name)));
        }
        if self.trace_id != (0, 0) {
            texts.push((names::TRACE_ID, Cow::Owned(format!("{:016x}{:016x}", self.trace_id.0, self.trace_id.1))));
        }
        if texts.iter().all(|(name, _)| *name != THREAD_POOL_LABEL) {
            texts.extend(self.thread.pool.map(|pool| (THREAD_POOL_LABEL, Cow::Borrowed(pool_name(pool)))));
        }
        texts.extend(self.thread.id.map(|id| (THREAD_ID_LABEL, Cow::Owned(id.to_string()))));
        texts
    }
}
