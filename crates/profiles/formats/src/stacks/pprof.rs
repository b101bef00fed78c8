//! Converts stacks to a pprof.

use bytes::Bytes;
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};

use super::{Stacks, name_of, source_of};
use crate::caps::{DecodeLimits, or_unlimited, profile_too_large};
use crate::suffix::TreeType;

/// The label with the name of a thread.
const THREAD: &str = "profile_name";

/// The metadata of a pprof.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PprofHead<'a> {
    pub(crate) tree_type: TreeType,
    /// The span id of all samples, in hex.
    pub(crate) span_id: Option<&'a str>,
    pub(crate) time_nanos: i64,
    pub(crate) duration_nanos: i64,
}

impl Stacks {
    /// Returns the pprof of all stacks with a value, or `None` if there are none. A gauge is then 0, and has a pprof.
    ///
    /// Errors: `Invalid` if it has too many samples or bytes to be read and reduced.
    pub(crate) fn to_pprof(&self, head: &PprofHead<'_>, caps: &DecodeLimits) -> Result<Option<Bytes>, Fault> {
        let samples = self.valued().count();
        if samples == 0 && !self.is_full && !head.tree_type.is_gauge() {
            return Ok(None);
        }
        if samples > or_unlimited(caps.max_samples) {
            let problem = format_args!("the profile has {samples} samples");
            return Err(Fault::over(FaultId::TooManySamples, problem, caps.max_samples));
        }
        // Each frame of a stack takes at least one byte in the file, and four when it is decoded.
        let depths: usize = self.valued().map(|(id, _)| self.node(id.0).depth as usize).sum();
        if self.is_full || depths > caps.max_inflated_bytes.min(caps.max_column_bytes() / size_of::<u32>()) {
            return Err(profile_too_large(caps));
        }
        let mut w = PprofWriter::new();
        w.sample_type(head.tree_type.sample_type, head.tree_type.sample_unit);
        let (period_type, period_unit) = head.tree_type.period_type;
        if !period_type.is_empty() {
            w.period(period_type, period_unit, head.tree_type.period);
        }
        w.time_nanos(head.time_nanos);
        w.duration_nanos(head.duration_nanos);
        let locations = self.write_locations(&mut w);
        let span = head.span_id.map(|text| EncodedLabel::Text { key: names::PROFILE_ID, text });
        let mut labels = Vec::from_iter(span);
        let mut threads = self.threads.iter().peekable();
        let mut stack = Vec::new();
        for (node, value) in self.valued() {
            // The nodes of a thread follow its root.
            while let Some((_, name)) = threads.next_if(|(root, _)| root.0 < node.0) {
                let thread = || EncodedLabel::Interned { key: w.string(THREAD), text: w.string(name) };
                labels = span.into_iter().chain((!name.is_empty()).then(thread)).collect();
            }
            stack.clear();
            stack.extend(self.leaf_first(node).filter_map(|frame| locations.get(frame as usize)));
            w.sample(&stack, &[value], &labels);
        }
        let pprof = w.finish();
        if pprof.len() > caps.max_inflated_bytes { Err(profile_too_large(caps)) } else { Ok(Some(pprof.into())) }
    }

    /// Returns the location of each frame.
    fn write_locations(&self, w: &mut PprofWriter) -> Vec<u64> {
        let mut paths = vec![""; self.paths.len() + 1];
        self.paths.iter().for_each(|(path, id)| paths[*id as usize] = path);
        let location = |id| {
            let source = source_of(&self.sources, id);
            let name = w.string(&String::from_utf8_lossy(name_of(&self.text, &self.ends, id)));
            let file = w.string(paths[source.file as usize]);
            let binary = paths[source.binary as usize];
            let mapping = if binary.is_empty() { 0 } else { w.symbolized_mapping(binary) };
            let function = w.function(name, name, file, source.start_line.into());
            w.location(mapping, 0, &[(function, source.line.into())], false)
        };
        (0..self.ends.len() as u32).map(location).collect()
    }
}
