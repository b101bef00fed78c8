//! Converts stacks to a pprof within the limits of a profile.

use bytes::Bytes;
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId};
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};

use super::{NodeId, Source, StackFrame, Stacks, name_of, source_of};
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

/// Returns whether a fault is that of the limit of samples or of bytes.
pub(crate) fn is_over_limit(fault: &Fault) -> bool {
    [FaultId::TooManySamples, FaultId::ProfileTooLarge].contains(&fault.id)
}

impl Stacks {
    /// Returns the pprof of all stacks with a value, or `None` if there are none. Lines multiply the stacks, so a pprof
    /// that would exceed a limit loses them, and then its paths.
    ///
    /// Errors: `Invalid` if it still exceeds the limit for samples or bytes.
    pub(crate) fn to_pprof(&self, head: &PprofHead<'_>, caps: &DecodeLimits) -> Result<Option<Bytes>, Fault> {
        let whole = self.encode(head, caps);
        if self.is_full || self.sources.is_empty() {
            return whole;
        }
        whole
            .or_else(|_| self.reduced(caps, |source| Source { line: 0, ..source }).encode(head, caps))
            .or_else(|_| self.reduced(caps, |_| Source::default()).encode(head, caps))
    }

    /// Returns the same stacks with other sources. Stacks that become equal are merged.
    fn reduced(&self, caps: &DecodeLimits, reduce: impl Fn(Source) -> Source) -> Stacks {
        let mut reduced = Stacks { paths: self.paths.clone(), ..Stacks::new(caps, self.factor) };
        let mut threads = self.threads.iter();
        let mut new_nodes = vec![NodeId::ROOT];
        for node in &self.nodes[1..] {
            if node.depth == 0 {
                reduced.start_thread(threads.next().map_or("", |(_, name)| name));
                new_nodes.push(reduced.root());
                continue;
            }
            let name = name_of(&self.text, &self.ends, node.frame);
            let source = reduce(source_of(&self.sources, node.frame));
            let new_node = reduced.child(new_nodes[node.parent as usize], StackFrame { name, source });
            reduced.add(new_node, node.value);
            new_nodes.push(new_node);
        }
        reduced
    }

    fn encode(&self, head: &PprofHead<'_>, caps: &DecodeLimits) -> Result<Option<Bytes>, Fault> {
        let samples = self.valued().count();
        if samples == 0 && !self.is_full {
            return Ok(None);
        }
        if samples > or_unlimited(caps.max_samples) {
            let problem = format_args!("the profile has {samples} samples");
            return Err(Fault::over(FaultId::TooManySamples, problem, caps.max_samples));
        }
        // Each frame of a stack takes at least one byte.
        let depths: usize = self.valued().map(|(id, _)| self.node(id.0).depth as usize).sum();
        if self.is_full || depths > self.max_bytes {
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
        if pprof.len() > self.max_bytes { Err(profile_too_large(caps)) } else { Ok(Some(pprof.into())) }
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
