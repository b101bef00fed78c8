//! Converts an OTLP profile to one pprof per service of its samples.

use std::borrow::Cow;

use flamestore_codec::fields::{FieldValue, Fields};
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId, Unit};
use flamestore_pprof::decode::MAX_SAMPLE_TYPES;
use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_pprof::{CUT_FRAME, Spy};
use hashbrown::HashMap;

use crate::arrival::Arrival;
use crate::caps::TruncatedStack;
use crate::ingested::{Identity, RawProfile};
use crate::otlp::dictionary::{Dictionary, at, too_long};
use crate::otlp::profile::{Head, Sample};
use crate::otlp::revision::Revision;
use crate::otlp::{Origin, Reader, broken, is_derived, text_bytes};

/// The period types of CPU time: that of OpenTelemetry, and the timers of async-profiler.
const CPU_CLOCKS: [&str; 4] = ["cpu", "itimer", "ctimer", "perf_events"];
const BUILD_ID: &[u8] = b"process.executable.build_id.gnu";
/// The attribute with the frame type of a location.
const FRAME_TYPE: &[u8] = b"profile.frame.type";
const KERNEL_FRAME: &str = "kernel";
const MAX_FRAME_TYPE_BYTES: usize = 32;
/// The eBPF profiler writes this before the names of Go's pprof labels.
const CONTEXT_LABEL_PREFIX: &str = "process.context.label.";
const SPAN_LABELS: [&str; 4] = [names::SPAN_ID, names::TRACE_ID, names::PROFILE_ID, names::SPAN_NAME];
/// Maximum number of attributes of one profile. They become labels, and a series may not have more.
const MAX_PROFILE_ATTRIBUTES: usize = 256;
/// Size of a sample without its stack and labels.
const SAMPLE_BYTES: usize = 16;

impl Reader<'_> {
    /// Converts one profile. If a part of it is invalid, the whole profile is rejected.
    pub(super) fn profile<'a>(
        &mut self,
        message: &'a [u8],
        origin: &Origin<'a>,
        dictionary: &Dictionary<'a>,
    ) -> Result<(), Fault> {
        let head = Head::read(message, self.revision).map_err(broken)?;
        let types = Types::of(&head, dictionary)?;
        let mut by_service: Vec<(Cow<'a, str>, Builder<'_, 'a>)> = Vec::new();
        let mut index: HashMap<Cow<'a, str>, usize, foldhash::fast::RandomState> = HashMap::default();
        let mut sample = Sample::default();
        let mut values = Vec::new();
        for message in head.samples() {
            head.sample(message, self.revision, dictionary, &mut sample)?;
            types.values(&sample, self.revision, &mut values)?;
            if values.is_empty() {
                self.export.ingested.notes.samples_dropped += 1;
                continue;
            }
            let service = self.service(&sample, origin, dictionary)?;
            let at = *index.entry(service).or_insert_with_key(|service| {
                by_service.push((service.clone(), Builder::new(dictionary, &types, &head)));
                by_service.len() - 1
            });
            if let Some((_, builder)) = by_service.get_mut(at) {
                let cost = builder.add(&mut sample, &values, self.caps.max_depth)?;
                self.spend(cost)?;
            }
        }
        let own_labels = self.profile_labels(&head, origin, dictionary)?;
        let mut profiles = Vec::new();
        for (service, builder) in by_service {
            let pprof = builder.writer.finish();
            self.spend(text_bytes(&origin.labels))?;
            let mut labels = vec![(names::PROFILE_NAME.to_owned(), types.name.clone())];
            labels.extend(origin.labels.iter().chain(&own_labels).cloned());
            labels.push((names::SERVICE_NAME.to_owned(), service.into_owned()));
            profiles.push(RawProfile {
                labels: labels.into(),
                pprof: pprof.into(),
                spy: Spy::Other,
                arrival: Arrival::Otlp,
                decoded: None,
                identity: Identity::of_client_id(head.profile_id),
            });
        }
        self.export.ingested.profiles.extend(profiles);
        Ok(())
    }

    /// Converts the attributes of the profile to labels. The attributes of its resource and scope take precedence.
    fn profile_labels(
        &mut self,
        head: &Head<'_>,
        origin: &Origin<'_>,
        dictionary: &Dictionary<'_>,
    ) -> Result<Vec<(String, String)>, Fault> {
        let mut labels: Vec<(String, String)> = Vec::new();
        for index in head.attributes.iter().take(MAX_PROFILE_ATTRIBUTES) {
            let attribute = dictionary.attribute(*index)?;
            let name = String::from_utf8_lossy(attribute.key);
            let is_known =
                is_derived(attribute.key) || origin.labels.iter().chain(&labels).any(|(known, _)| *known == name);
            match attribute.value.text() {
                _ if name.is_empty() || is_known || attribute.as_service().is_some() => {}
                Some(value) => labels.push((name.into_owned(), value.into_owned())),
                None => self.export.ingested.notes.attributes_dropped += 1,
            }
        }
        self.spend(text_bytes(&labels))?;
        Ok(labels)
    }

    /// Returns the service of the sample, or that of the resource if the sample has none.
    fn service<'a>(
        &self,
        sample: &Sample,
        origin: &Origin<'a>,
        dictionary: &Dictionary<'a>,
    ) -> Result<Cow<'a, str>, Fault> {
        for index in &sample.attributes {
            if let Some(service) = dictionary.attribute(*index)?.as_service() {
                return Ok(service);
            }
        }
        Ok(origin.service.clone().unwrap_or_else(|| Cow::Owned(origin.fallback_service.clone())))
    }
}

/// The value types in terms of pprof.
struct Types {
    /// `__name__`.
    name: String,
    columns: Vec<(String, String)>,
    period_type: (String, String),
    period: i64,
    /// The column with sample counts that are multiplied with the period to get time.
    timed: Option<usize>,
}

impl Types {
    fn of(head: &Head<'_>, dictionary: &Dictionary<'_>) -> Result<Types, Fault> {
        if head.sample_types.len() > MAX_SAMPLE_TYPES {
            return Err(too_long("sample_type of a profile", MAX_SAMPLE_TYPES));
        }
        let pair = |(kind, unit): (u64, u64)| -> Result<(String, String), Fault> {
            Ok((dictionary.text(kind)?.into_owned(), dictionary.text(unit)?.into_owned()))
        };
        let mut columns = head.sample_types.iter().map(|t| pair(*t)).collect::<Result<Vec<_>, _>>()?;
        if columns.is_empty() {
            return Err(Fault::of(
                FaultId::OtlpMalformed,
                "OTLP: a profile has no sample_type, so the meaning of its values is unknown",
            ));
        }
        let mut period_type: (String, String) = match head.period_type {
            (0, 0) => Default::default(),
            indexes => pair(indexes)?,
        };
        let has_period = head.period != 0 && !period_type.0.is_empty();
        let period_nanos = match Unit::parse(&period_type.1) {
            Unit::Time(nanos) if has_period => Some(head.period.saturating_mul(nanos)),
            _ => None,
        };
        let of_cpu = period_nanos.is_some() && CPU_CLOCKS.contains(&period_type.0.as_str());
        let has_time =
            columns.iter().any(|(kind, unit)| *kind == period_type.0 && matches!(Unit::parse(unit), Unit::Time(_)));
        // async-profiler calls its counts like their clock.
        let counts_periods = |(kind, unit): &(String, String)| {
            unit == "count" && (of_cpu && kind == "samples" || *kind == period_type.0 && (of_cpu || kind == "wall"))
        };
        let timed = columns.iter().position(counts_periods).filter(|_| period_nanos.is_some() && !has_time);
        let mut period = head.period;
        if let Some((column, nanos)) = timed.and_then(|at| columns.get_mut(at)).zip(period_nanos) {
            *column = (if of_cpu { "cpu" } else { "wall" }.to_owned(), "nanoseconds".to_owned());
            period_type = column.clone();
            period = nanos;
        }
        let name = match &columns[..] {
            _ if timed.is_some() && of_cpu => "process_cpu".to_owned(),
            // A profile with both count and time exists only up to 1.7.
            [_, _, ..] if of_cpu => "process_cpu".to_owned(),
            _ if has_period => period_type.0.clone(),
            [(kind, unit), ..] => name_of(kind, unit).to_owned(),
            [] => String::new(),
        };
        if name.is_empty() {
            return Err(Fault::of(FaultId::OtlpMalformed, "OTLP: the sample_type of a profile has no name"));
        }
        Ok(Types { name, columns, period_type, period, timed })
    }

    /// Writes the values of a sample to `out`, one per column.
    fn values(&self, sample: &Sample, revision: Revision, out: &mut Vec<i64>) -> Result<(), Fault> {
        out.clear();
        let values_of_sample = sample.values.iter().map(|v| *v as i64);
        if revision.has_stack_table() {
            out.push(match (sample.values.len(), sample.times) {
                // The sample has no information and is skipped.
                (0, 0) => return Ok(()),
                (0, times) => times as i64,
                // Several observations of the same stack are summed.
                _ => values_of_sample.fold(0, i64::saturating_add),
            });
        } else {
            match (sample.values.len(), self.columns.len()) {
                (0, 1) if sample.times > 0 => out.push(sample.times as i64),
                (values, columns) if values == columns => out.extend(values_of_sample),
                (values, columns) => {
                    return Err(Fault::of(
                        FaultId::OtlpMalformed,
                        format!("OTLP: a sample has {values} values, but the profile has {columns} sample types"),
                    ));
                }
            }
        }
        if let Some(value) = self.timed.and_then(|at| out.get_mut(at)) {
            *value = value.saturating_mul(self.period);
        }
        Ok(())
    }
}

/// Returns `__name__` for a profile without a period, depending on its sample type.
pub(super) fn name_of<'k>(kind: &'k str, unit: &str) -> &'k str {
    let begins = |words: &[&str]| words.iter().any(|word| kind.starts_with(word));
    match kind {
        "cpu" | "samples" => "process_cpu",
        "objects" | "space" => "memory",
        "contentions" | "delay" => "mutex",
        // As the eBPF profiler called it at first.
        "events" if unit == "nanoseconds" => "off_cpu",
        _ if begins(&["alloc", "inuse", "live", "heap"]) => "memory",
        _ => kind,
    }
}

type ById<T> = HashMap<u64, T, foldhash::fast::RandomState>;

/// The pprof of one service.
struct Builder<'d, 'a> {
    dictionary: &'d Dictionary<'a>,
    writer: PprofWriter,
    /// Ids in the pprof, by index in the dictionary.
    locations: ById<u64>,
    strings: ById<u32>,
    /// Encoded labels, by index of the attribute in the dictionary. `bytes` includes their text.
    attributes: ById<Option<EncodedLabel<'static>>>,
    stack: Vec<u64>,
    labels: Vec<EncodedLabel<'static>>,
    /// Lower bound for the size of the file.
    bytes: usize,
}

impl<'d, 'a> Builder<'d, 'a> {
    fn new(dictionary: &'d Dictionary<'a>, types: &Types, head: &Head<'_>) -> Self {
        let mut writer = PprofWriter::new();
        types.columns.iter().for_each(|(kind, unit)| writer.sample_type(kind, unit));
        if !types.period_type.0.is_empty() {
            writer.period(&types.period_type.0, &types.period_type.1, types.period);
        }
        writer.time_nanos(head.time_nanos);
        writer.duration_nanos(head.duration_nanos.max(0));
        Builder {
            dictionary,
            writer,
            locations: ById::default(),
            strings: ById::default(),
            attributes: ById::default(),
            stack: Vec::new(),
            labels: Vec::new(),
            bytes: 0,
        }
    }

    /// Adds a sample and returns the number of processed and written bytes. Stacks deeper than `max_depth` keep their
    /// leaf and their root side.
    fn add(&mut self, sample: &mut Sample, values: &[i64], max_depth: usize) -> Result<usize, Fault> {
        let TruncatedStack { leaf, has_cut_frame, rest } = TruncatedStack::of(&sample.stack, max_depth);
        let cut = sample.stack.len() - rest.len();
        let before = self.bytes;
        self.stack.clear();
        if let Some(leaf) = leaf {
            let leaf = self.known_location(*leaf)?;
            self.stack.push(leaf);
        }
        if has_cut_frame {
            self.stack.push(self.writer.frame(CUT_FRAME));
        }
        for index in rest {
            let id = self.known_location(*index)?;
            self.stack.push(id);
        }
        // A sample may refer to an attribute several times. pprof needs it only once.
        sample.attributes.sort_unstable();
        sample.attributes.dedup();
        self.labels.clear();
        for index in &sample.attributes {
            let label = match self.attributes.get(index) {
                Some(label) => *label,
                None => self.label(*index)?,
            };
            self.labels.extend(label);
        }
        if let Some(link) = sample.link {
            let (trace_id, span_id) = self.link(link)?;
            for (key, hex) in [(names::TRACE_ID, trace_id), (names::SPAN_ID, span_id)] {
                let Some(text) = hex.map(|hex| self.writer.string(&hex)) else { continue };
                self.labels.push(EncodedLabel::Interned { key: self.writer.string(key), text });
            }
        }
        self.writer.sample(&self.stack, values, &self.labels);
        self.bytes += SAMPLE_BYTES + self.stack.len() + 8 * self.labels.len();
        Ok(self.bytes - before + cut)
    }

    fn known_location(&mut self, index: u64) -> Result<u64, Fault> {
        if let Some(id) = self.locations.get(&index) {
            return Ok(*id);
        }
        let id = self.location(index)?;
        self.locations.insert(index, id);
        Ok(id)
    }

    /// Converts an attribute to a label. Returns `None` for the service, because it is already a series label.
    fn label(&mut self, index: u64) -> Result<Option<EncodedLabel<'static>>, Fault> {
        let attribute = self.dictionary.attribute(index)?;
        let value = attribute.value.text().filter(|_| attribute.as_service().is_none());
        let label = value.map(|value| {
            self.bytes += attribute.key.len() + value.len();
            let key = self.writer.string(label_name(&String::from_utf8_lossy(attribute.key)));
            EncodedLabel::Interned { key, text: self.writer.string(&value) }
        });
        self.attributes.insert(index, label);
        Ok(label)
    }

    /// Returns the trace id and the span id in hex, or `None` if they are zero.
    fn link(&self, index: u64) -> Result<(Option<String>, Option<String>), Fault> {
        let mut trace_id = None;
        let mut span_id = None;
        for field in Fields::of(at(&self.dictionary.links, index, "link_table")?) {
            match field.map_err(broken)? {
                (1, FieldValue::Bytes(id)) => trace_id = hex(id, 16),
                (2, FieldValue::Bytes(id)) => span_id = hex(id, 8),
                _ => {}
            }
        }
        Ok((trace_id, span_id))
    }

    fn location(&mut self, index: u64) -> Result<u64, Fault> {
        let location = self.dictionary.location(index)?;
        let frame_type = self.frame_type(&location.attributes)?;
        let mut mapping = self.mapping(location.mapping, frame_type == KERNEL_FRAME)?;
        if mapping == 0 && !frame_type.is_empty() {
            // pprof has no frame types, so the type becomes a mapping, such as `[jvm]`.
            mapping = self.writer.symbolized_mapping(&format!("[{frame_type}]"));
        }
        let mut lines = Vec::with_capacity(location.lines.len());
        for (function, line) in &location.lines {
            lines.push((self.function(*function)?, *line));
        }
        self.bytes += 4 + 2 * lines.len();
        Ok(self.writer.location(mapping, location.address, &lines, location.is_folded))
    }

    /// Returns the type of a frame, unless it is ordinary native code.
    fn frame_type(&self, attributes: &[u64]) -> Result<Cow<'a, str>, Fault> {
        for index in attributes {
            let attribute = self.dictionary.attribute(*index)?;
            if attribute.key == FRAME_TYPE {
                let is_kept = |text: &Cow<'_, str>| text != "native" && text.len() <= MAX_FRAME_TYPE_BYTES;
                return Ok(attribute.value.text().filter(is_kept).unwrap_or_default());
            }
        }
        Ok(Cow::default())
    }

    fn function(&mut self, index: u64) -> Result<u64, Fault> {
        let mut name = 0;
        let mut system_name = 0;
        let mut filename = 0;
        let mut start_line = 0;
        for field in Fields::of(at(&self.dictionary.functions, index, "function_table")?) {
            match field.map_err(broken)? {
                (1, value) => name = value.number(),
                (2, value) => system_name = value.number(),
                (3, value) => filename = value.number(),
                (4, value) => start_line = value.number() as i64,
                _ => {}
            }
        }
        let [name, system_name, filename] = [self.string(name)?, self.string(system_name)?, self.string(filename)?];
        Ok(self.writer.function(name, system_name, filename, start_line))
    }

    /// Returns the id of the mapping, or 0 if it is missing or empty.
    fn mapping(&mut self, index: u64, is_of_kernel: bool) -> Result<u64, Fault> {
        let entry = match at(&self.dictionary.mappings, index, "mapping_table") {
            Ok(entry) if !entry.is_empty() => entry,
            Ok(_) => return Ok(0),
            // Up to 1.7, the mapping of a location is optional.
            Err(_) if index == 0 => return Ok(0),
            Err(fault) => return Err(fault),
        };
        let mut attributes = Vec::new();
        let mut memory_start = 0;
        let mut memory_limit = 0;
        let mut file_offset = 0;
        let mut filename = 0;
        for field in Fields::of(entry) {
            match field.map_err(broken)? {
                (1, value) => memory_start = value.number(),
                (2, value) => memory_limit = value.number(),
                (3, value) => file_offset = value.number(),
                (4, value) => filename = value.number(),
                (5, value) => value.numbers(&mut attributes).map_err(broken)?,
                _ => {}
            }
        }
        let mut build_id = Cow::Borrowed("");
        for index in attributes {
            let attribute = self.dictionary.attribute(index)?;
            if attribute.key == BUILD_ID {
                build_id = attribute.value.text().unwrap_or_default();
            }
        }
        let name = self.dictionary.text(filename)?;
        let mut filename = self.string(filename)?;
        // The bare name of a kernel module would look like that of a program.
        if is_of_kernel && name != "vmlinux" && !name.contains(['[', '.']) {
            filename = self.writer.string(&format!("{name}.ko"));
        }
        let build_id = self.writer.string(&build_id);
        let mapping = flamestore_pprof::Mapping {
            memory_start,
            memory_limit,
            file_offset,
            filename: Default::default(),
            build_id: Default::default(),
            flags: u8::from(!self.dictionary.lacks_functions(index)),
        };
        Ok(self.writer.mapping(&mapping, filename, build_id))
    }

    fn string(&mut self, index: u64) -> Result<u32, Fault> {
        if let Some(id) = self.strings.get(&index) {
            return Ok(*id);
        }
        let text = self.dictionary.text(index)?;
        let id = self.writer.string(&text);
        self.strings.insert(index, id);
        self.bytes += text.len();
        Ok(id)
    }
}

/// Gives the labels of spans their usual names. Otherwise each span would be a series.
fn label_name(key: &str) -> &str {
    key.strip_prefix(CONTEXT_LABEL_PREFIX).filter(|name| SPAN_LABELS.contains(name)).unwrap_or(key)
}

/// Formats an id of `length` bytes in hex. Returns `None` if it has another length or is zero.
fn hex(id: &[u8], length: usize) -> Option<String> {
    (id.len() == length && id.iter().any(|b| *b != 0)).then(|| id.iter().map(|b| format!("{b:02x}")).collect())
}
