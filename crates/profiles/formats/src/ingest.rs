//! Processes a request to `/ingest`: reads its parameters, selects the format and decodes the body.

use bytes::Bytes;
use flamestore_model::labels::names;
use flamestore_model::marks::Mark;
use flamestore_model::senders::{ASSUMED_LABEL, INTERVAL_LABEL, PERF_EVENT};
use flamestore_model::time::SECOND_NANOS;
use flamestore_model::{Fault, Kind, Unit, time_text};

use crate::app_name::AppName;
use crate::arrival::Arrival;
use crate::assumed::Assumed;
use crate::austin;
use crate::caps::DecodeLimits;
use crate::detect::{self, Format, TAKEN};
use crate::folded;
use crate::form::{self, Form};
use crate::heap_text;
use crate::inflate;
use crate::ingest_params::IngestParams;
use crate::ingested::{Ingested, Notes, RawProfile};
use crate::jfr;
use crate::multipart;
use crate::perf_script;
use crate::speedscope;
use crate::stacks::{PprofHead, Stacks};
use crate::suffix::{self, Clock, TreeType};
use crate::text;
use crate::tree;
use crate::trie;
use crate::v8;

pub(crate) const SERVICE_NAME: &str = names::SERVICE_NAME;
/// The sample period if the client sends no valid rate: 100 samples per second.
pub const DEFAULT_PERIOD_NANOS: i64 = 10_000_000;
/// The default of Python's `profiling.sampling`.
const PYTHON_PERIOD_NANOS: i64 = 1_000_000;
/// No machine has so many cores.
const MAX_CORES: i64 = 2_000;
/// A program can have more, but then its upload must state the rate.
const MAX_WAITING_THREADS: i64 = 20_000;
/// The counts of an upload without a duration must fit into this time.
const UNSTATED_DURATION_NANOS: i64 = 60 * SECOND_NANOS;

/// A request to `/ingest` with its complete body.
#[derive(Debug, Clone)]
pub struct IngestRequest<'a> {
    pub params: &'a IngestParams,
    /// Header values. Empty if the header is missing.
    pub content_type: &'a str,
    pub content_encoding: &'a str,
    pub body: Bytes,
    pub now_nanos: i64,
    pub caps: DecodeLimits,
}

/// The parts of the request that all decoders need.
pub(crate) struct Upload<'a> {
    pub(crate) name: AppName,
    pub(crate) from_nanos: i64,
    /// `until` minus `from`. 0 if the request lacks one of them.
    pub(crate) duration_nanos: i64,
    /// The period of the request, if it has one.
    pub(crate) requested_period_nanos: Option<i64>,
    /// The period of the request, or the default.
    pub(crate) period_nanos: i64,
    /// The unit of the numbers in formats that have none.
    pub(crate) unit: Unit,
    /// The unit as it was sent, if it is an event such as `cycles`.
    pub(crate) event: Option<&'a str>,
    pub(crate) spy_name: &'a str,
    /// All of the application name is the service, even if it has dots.
    pub(crate) is_untyped: bool,
    /// The type of stacks with numbers if the application name has none.
    pub(crate) default_type: &'static str,
    /// If true, sample counts are not converted to time, regardless of the name and the rate.
    pub(crate) counts_only: bool,
    /// Whether guesses become a label. Pyroscope's clients send `from` and `until`, and in their protocol no rate means
    /// 100 Hz, so their series keep the labels that they have there.
    pub(crate) marks_assumed: bool,
    pub(crate) caps: DecodeLimits,
}

/// The duration of a profile according to its file, in nanoseconds. 0 means that the file has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lasted {
    /// The profiler has written its start and its end.
    Exactly(i64),
    /// The samples cover this time. The program may have been idle before, between and after them.
    AtLeast(i64),
}

impl Lasted {
    pub(crate) const UNKNOWN: Lasted = Lasted::AtLeast(0);
}

/// Returns the format that the request declares, if any.
fn named_format(format: &str, content_type: &str) -> Option<Format> {
    match (Format::parse(format), content_type.to_ascii_lowercase().as_str()) {
        (Some(Format::Trie), _) | (_, "binary/octet-stream+trie") => Some(Format::Trie),
        (Some(Format::Tree), _) | (_, "binary/octet-stream+tree") => Some(Format::Tree),
        (named, _) => named,
    }
}

/// Detects the format of a body if the request declares no known format.
fn detected_format(request: &IngestRequest<'_>, body: &Bytes) -> Result<Format, Fault> {
    let word = request.params.format.trim();
    // An empty upload is accepted in any format.
    if body.is_empty() {
        return Ok(Format::Folded);
    }
    match detect::detect("", body) {
        Ok(Format::Lines) if word.is_empty() => Ok(Format::Folded),
        Ok(format) => Ok(format),
        Err(_) if !word.is_empty() => Err(Fault::invalid(format!(
            "format: {word:?} is unknown, and the format cannot be detected from the body either: use {TAKEN}"
        ))),
        Err(fault) => Err(fault),
    }
}

/// Returns the declared inflated size of an upload. It may be wrong, because the upload is not inflated.
pub fn declared_bytes(request: &IngestRequest<'_>) -> usize {
    let of_file = |file: &[u8]| match inflate::is_zstd(file) {
        true => inflate::declared_zstd_bytes(file),
        false => flamestore_pprof::declared_bytes(file),
    };
    if multipart::is_multipart(request.content_type)
        && let Ok(parts) = multipart::parts(request.content_type, &request.body)
    {
        parts.iter().map(|part| of_file(&part.body)).sum()
    } else {
        of_file(&request.body)
    }
}

/// Decodes an upload.
///
/// Errors: `Invalid` (400) for an invalid name, type suffix, time or format; `Unprocessable` (422) if the body does not
/// have the declared format; `TooLarge` (413) if the inflated body exceeds [`DecodeLimits::max_inflated_bytes`];
/// `Invalid` with a discard reason if a profile exceeds the other limits.
pub fn read(request: &IngestRequest<'_>) -> Result<Ingested, Fault> {
    let params = request.params;
    let time = |name: &str, text: &str, default: i64| match text {
        "" => Ok(default),
        text => time_text::parse_parameter(name, text, request.now_nanos),
    };
    let until_nanos = time("until", &params.until, request.now_nanos)?;
    if let Some((wrong, right)) = &params.misnamed {
        return Err(Fault::invalid(format!("{wrong}: /ingest has no parameter of this name: use {right}")));
    }
    let mut name = AppName::parse(&params.name)?;
    if params.ignores_suffix {
        name.app.truncate(name.app.rfind('.').unwrap_or(name.app.len()));
    }
    let from_nanos = time("from", &params.from, until_nanos)?;
    let upload = Upload {
        name,
        from_nanos,
        duration_nanos: if params.until.is_empty() { 0 } else { until_nanos.saturating_sub(from_nanos).max(0) },
        requested_period_nanos: params.period_nanos,
        period_nanos: params.period_nanos.unwrap_or(DEFAULT_PERIOD_NANOS),
        unit: suffix::unit_of(&params.units),
        event: suffix::event_of_units(&params.units),
        spy_name: &params.spy_name,
        is_untyped: params.ignores_suffix,
        default_type: suffix::of_units(&params.units),
        counts_only: false,
        marks_assumed: params.marks_assumed || params.from.is_empty() || params.until.is_empty(),
        caps: request.caps,
    };
    let mut out = Ingested::default();
    out.notes.labels_ignored = upload.name.labels_ignored;
    out.notes.rates_ignored = u64::from(params.has_invalid_rate);
    let named = named_format(&params.format, request.content_type);
    let body = without_content_encoding(request)?;
    if named == Some(Format::Jfr) {
        let body = inflate::inflated(&body, request.caps.max_inflated_bytes, "the body")?;
        jfr::read(&upload, request.content_type, &body, &mut out)?;
        return Ok(out);
    }
    let (body, configs) = match multipart::is_multipart(request.content_type) {
        true => {
            let body = inflate::inflated(&body, request.caps.max_inflated_bytes, "the body")?;
            let form = Form::of(&multipart::parts(request.content_type, &body)?, &mut out.notes)?;
            (form.profile, form.configs)
        }
        false => (body, None),
    };
    let format = match named {
        Some(format) => format,
        // Forms of existing clients contain pprof.
        None if multipart::is_multipart(request.content_type) => detect::detect("", &body).unwrap_or(Format::Pprof),
        None => detected_format(request, &body)?,
    };
    upload.read(format, &body, configs, &mut out).map_err(|fault| with_found_format(fault, format, &body))?;
    Ok(out)
}

/// Adds the detected format of the body to an error, if it differs from the format that was used.
fn with_found_format(mut fault: Fault, read_as: Format, body: &Bytes) -> Fault {
    if fault.kind == Kind::Unprocessable
        && let Ok(found) = detect::detect("", body)
        && found != read_as
        // Counting each line once would store other values.
        && found != Format::Lines
    {
        fault.message = format!("{}; the body looks like format={}", fault.message, found.word()).into();
    }
    fault
}

/// Returns the body without its content encoding. Gzip is kept: all formats may be compressed with gzip, and a pprof is
/// stored unchanged.
pub(crate) fn without_content_encoding(request: &IngestRequest<'_>) -> Result<Bytes, Fault> {
    match request.content_encoding.trim().to_ascii_lowercase().as_str() {
        "" | "identity" | "gzip" | "x-gzip" => Ok(request.body.clone()),
        "zstd" => inflate::unzstd(&request.body, request.caps.max_inflated_bytes, "the body"),
        encoding => Err(Fault::unprocessable(format!(
            "the Content-Encoding {encoding:?} is not known here: send the body as gzip, zstd or plain"
        ))),
    }
}

impl Upload<'_> {
    /// Returns an upload without parameters, whose whole name is the service.
    pub(crate) fn named(name: AppName, caps: DecodeLimits) -> Self {
        Upload {
            name,
            from_nanos: 0,
            duration_nanos: 0,
            requested_period_nanos: None,
            period_nanos: DEFAULT_PERIOD_NANOS,
            unit: Unit::Count,
            event: None,
            spy_name: "",
            is_untyped: true,
            default_type: "cpu",
            counts_only: false,
            marks_assumed: false,
            caps,
        }
    }

    /// Decodes a body, which may be compressed.
    pub(crate) fn read(
        &self,
        format: Format,
        body: &Bytes,
        configs: Option<form::TypeConfigs>,
        out: &mut Ingested,
    ) -> Result<(), Fault> {
        let max_bytes = self.caps.max_inflated_bytes;
        if format == Format::Pprof {
            return match inflate::is_gzip_twice(body) || inflate::is_zstd(body) || inflate::is_lz4(body) {
                true => form::read(
                    self,
                    &inflate::inflated(body, max_bytes, "the body")?,
                    configs,
                    crate::Identity::Clock,
                    out,
                ),
                false => form::read(self, body, configs, crate::Identity::Clock, out),
            };
        }
        let body = inflate::inflated(body, max_bytes, "the body")?;
        // The body may be compressed twice: as a file and for the transfer.
        let body = inflate::inflated(&body, max_bytes, "the body")?;
        match format {
            Format::Trie => return self.push_stacks(out, |s, _| trie::read(&body, s)),
            Format::Tree => return self.push_stacks(out, |s, _| tree::read(&body, &self.caps, s)),
            Format::Jfr => return jfr::read(self, "", &body, out),
            _ => {}
        }
        let body = text::to_utf8(&body, max_bytes)?;
        match format {
            Format::Folded if austin::is_start(&body) => austin::read(self, &body, out),
            Format::Folded if !self.counts_only && folded::is_of_python(&body) => {
                let period_nanos = self.requested_period_nanos.unwrap_or(PYTHON_PERIOD_NANOS);
                let python = Upload { name: self.name.clone(), period_nanos, default_type: "wall", ..*self };
                python.push_stacks(out, |s, notes| folded::groups(&body, s, notes))
            }
            Format::Folded if !self.counts_only && folded::is_of_pytorch(&body) => {
                let pytorch =
                    Upload { name: self.name.clone(), unit: Unit::parse("us"), default_type: "wall", ..*self };
                pytorch.push_stacks(out, |s, notes| folded::groups(&body, s, notes))
            }
            Format::Folded => self.push_stacks(out, |s, notes| folded::groups(&body, s, notes)),
            Format::Lines => self.push_stacks(out, |s, _| folded::lines(&body, s)),
            Format::Speedscope => speedscope::read(self, &body, out),
            Format::PerfScript => perf_script::read(self, &body, out),
            Format::CpuProfile => self.read_cpuprofile(&body, out),
            Format::HeapProfile => {
                let in_use = suffix::plain("memory", "inuse_space", "bytes");
                let labels = self.labels_with_service(in_use.name, &self.name.app);
                self.push_tree(&v8::read_heap(&body, &self.caps)?, in_use, labels, Lasted::UNKNOWN, out)
            }
            Format::HeapText => match heap_text::read(&body, self.from_nanos, &self.caps, &mut out.notes)? {
                // The text has no clock: the pprof gets its time from the request.
                Some(pprof) => form::read(self, &pprof.into(), None, crate::Identity::None, out),
                None => Ok(()),
            },
            Format::Otlp | Format::OtlpJson => Err(Fault::unprocessable(
                "the body is an export request of OpenTelemetry: send it to /v1development/profiles",
            )),
            Format::Pprof | Format::Trie | Format::Tree | Format::Jfr => Ok(()),
        }
    }

    fn read_cpuprofile(&self, body: &[u8], out: &mut Ingested) -> Result<(), Fault> {
        let named = self.named_type().filter(|named| named.sample_unit == "nanoseconds");
        let service = if named.is_some() { self.service() } else { &self.name.app };
        let options = v8::CpuOptions {
            period_nanos: self.requested_period_nanos,
            keeps_idle: self.counts_only || named.is_some_and(|named| !named.is_cpu_time()),
        };
        let v8::CpuStacks { stacks, lasted, assumed, clock } = v8::read_cpu(body, options, &self.caps, &mut out.notes)?;
        let tree_type = named.unwrap_or(clock.tree_type(self.period_nanos));
        let mut labels = self.labels_with_service(tree_type.name, service);
        let mut assumed = Assumed { clock: named.is_none() && clock == Clock::Unknown, ..assumed };
        if clock == Clock::Cpu && tree_type.is_cpu_time() {
            assumed.inexact.insert(Mark::V8_CLOCK);
        }
        self.assume(assumed, &mut labels, out);
        self.push_tree(&stacks, tree_type, labels, lasted, out)
    }

    /// Returns the service and the profile type from the application name.
    pub(crate) fn service_and_type(&self) -> Result<(&str, TreeType), Fault> {
        let app = self.name.app.as_str();
        if self.counts_only {
            return Ok((app, suffix::plain("samples", "samples", "count")));
        }
        let (service, suffix) = self.split_name().unwrap_or((app, self.default_type));
        let tree_type = suffix::tree_type(suffix, self.period_nanos).ok_or_else(|| suffix::unknown(app, suffix))?;
        Ok((service, tree_type.in_unit(self.unit)))
    }

    /// Returns the parts of the application name before and after its last dot.
    fn split_name(&self) -> Option<(&str, &str)> {
        self.name.app.rsplit_once('.').filter(|_| !self.is_untyped)
    }

    /// Returns the type in the application name, if it has one.
    pub(crate) fn named_type(&self) -> Option<TreeType> {
        suffix::tree_type(self.split_name()?.1, self.period_nanos)
    }

    /// Returns the application name without its type, if it has one.
    pub(crate) fn service(&self) -> &str {
        self.named_type().and(self.split_name()).map_or(&self.name.app, |(service, _)| service)
    }

    /// Returns whether a type is CPU time only because the request names none.
    pub(crate) fn assumes_clock(&self, tree_type: TreeType) -> bool {
        tree_type.is_cpu_time() && self.named_type() != Some(suffix::cpu(self.period_nanos))
    }

    /// Returns the duration to store, or 0 if neither the file nor the request has one.
    pub(crate) fn duration_nanos(&self, lasted: Lasted) -> i64 {
        match lasted {
            Lasted::Exactly(nanos @ 1..) => nanos,
            Lasted::Exactly(_) => self.duration_nanos,
            Lasted::AtLeast(nanos) => self.duration_nanos.max(nanos),
        }
    }

    pub(crate) fn arrival(&self) -> Arrival {
        Arrival::Ingest { from_nanos: self.from_nanos, duration_nanos: self.duration_nanos }
    }

    /// Returns the labels of a series with the name `profile_name`, without its service.
    pub(crate) fn labels(&self, profile_name: &str) -> Vec<(String, String)> {
        let mut labels = vec![
            (names::PROFILE_NAME.to_owned(), profile_name.to_owned()),
            (names::DELTA.to_owned(), "false".to_owned()),
        ];
        labels.extend(self.derived(names::SPY, self.spy_name));
        labels.extend(self.name.public_labels().cloned());
        labels
    }

    /// Like [`Upload::labels`], with the service. If the labels contain another service, the application name becomes
    /// the label `app_name`.
    pub(crate) fn labels_with_service(&self, profile_name: &str, service: &str) -> Vec<(String, String)> {
        let mut labels = self.labels(profile_name);
        labels.extend(self.derived(SERVICE_NAME, service).or_else(|| self.derived(names::APP_NAME, service)));
        labels
    }

    /// Returns a label for the server to add, unless the client has sent one with this name. A relay sends those that it
    /// has derived itself.
    pub(crate) fn derived(&self, name: &str, value: &str) -> Option<(String, String)> {
        self.name.label(name).is_none().then(|| (name.to_owned(), value.to_owned()))
    }

    /// Adds a profile from stacks with numbers. The application name contains its type.
    fn push_stacks(
        &self,
        out: &mut Ingested,
        read: impl Fn(&mut Stacks, &mut Notes) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let (service, tree_type) = self.service_and_type()?;
        if let Some(event) = self.counted_event(tree_type) {
            return self.push_events(service, Some(event), out, read);
        }
        let mut stacks = Stacks::new(&self.caps, tree_type.factor());
        let mut notes = Notes::default();
        read(&mut stacks, &mut notes)?;
        if tree_type.is_cpu_time() {
            notes.add_idle(stacks.remove_idle_task());
        }
        if let Err(fault) = self.check_counts(tree_type, stacks.total()) {
            if self.named_type().is_some() {
                return Err(fault);
            }
            drop(stacks);
            out.assumed.events = true;
            return self.push_events(service, None, out, read);
        }
        out.notes.add(&notes);
        let labels = self.labels_with_service(tree_type.name, service);
        let assumed = Assumed { clock: self.assumes_clock(tree_type), ..self.assumed_for_counts(tree_type) };
        out.assumed.include(assumed);
        self.push_timeless(&stacks, tree_type, labels, assumed, out)
    }

    /// Returns the event in `units`, if the numbers would otherwise be samples. A type in the name holds, but cycles are a
    /// measure of `cpu` too. `count` can mean both, so a rate makes it samples.
    fn counted_event(&self, tree_type: TreeType) -> Option<&str> {
        let event = self.event.filter(|_| tree_type.period == self.period_nanos)?;
        let is = |word: &str| event.eq_ignore_ascii_case(word);
        let has_rate = self.requested_period_nanos.is_some();
        let is_samples = match self.named_type() {
            Some(named) => has_rate || !named.is_cpu_time() || !is("cycles"),
            None => has_rate && (is("count") || is("counts")),
        };
        (!is_samples).then_some(event)
    }

    /// Adds the numbers unchanged, with the type that `perf script` has for events.
    fn push_events(
        &self,
        service: &str,
        event: Option<&str>,
        out: &mut Ingested,
        read: impl Fn(&mut Stacks, &mut Notes) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        let mut stacks = Stacks::new(&self.caps, 1);
        read(&mut stacks, &mut out.notes)?;
        let mut labels = self.labels_with_service(suffix::events().name, service);
        labels.extend(event.and_then(|event| self.derived(PERF_EVENT, event)));
        self.push_timeless(&stacks, suffix::events(), labels, Assumed::default(), out)
    }

    /// Adds a profile of a format that has no times.
    fn push_timeless(
        &self,
        stacks: &Stacks,
        tree_type: TreeType,
        mut labels: Vec<(String, String)>,
        assumed: Assumed,
        out: &mut Ingested,
    ) -> Result<(), Fault> {
        // Queries guess a missing duration.
        let duration = self.duration_nanos == 0 && self.name.label(INTERVAL_LABEL).is_none();
        self.add_label(Assumed { duration, ..assumed }, &mut labels);
        self.push_tree(stacks, tree_type, labels, Lasted::UNKNOWN, out)
    }

    /// Fails for counts of samples that no machine can have taken in the time of the upload. Pyroscope's clients state their rate,
    /// and may send the sum of a fleet.
    fn check_counts(&self, tree_type: TreeType, total_nanos: i64) -> Result<(), Fault> {
        let has_duration = self.duration_nanos > 0;
        let duration_nanos = if has_duration { self.duration_nanos } else { UNSTATED_DURATION_NANOS };
        let threads = total_nanos / duration_nanos;
        let is_of_client = self.requested_period_nanos.is_some() && !self.marks_assumed;
        let max_waiting = if has_duration { MAX_WAITING_THREADS } else { MAX_CORES };
        let is_possible = match tree_type.is_cpu_time() {
            true => threads <= MAX_CORES || is_of_client || matches!(self.unit, Unit::Time(_)),
            false => threads <= max_waiting || self.assumed_for_counts(tree_type).rate_hz.is_none(),
        };
        if is_possible {
            return Ok(());
        }
        Err(Fault::unprocessable(format!(
            "the numbers are too large for samples: they would keep {threads} threads busy for {} s. If they are times, \
             name their unit, as in units=nanoseconds (flamectl: --units nanoseconds). If they are events, send units=cycles \
             and no type. If they are samples, send the right sampleRate, from and until",
            duration_nanos as f64 / SECOND_NANOS as f64
        )))
    }

    /// Returns what is assumed if numbers without a unit are stored as this type.
    pub(crate) fn assumed_for_counts(&self, tree_type: TreeType) -> Assumed {
        let is_stated = self.requested_period_nanos.is_some() || matches!(self.unit, Unit::Time(_));
        if is_stated || tree_type.period != self.period_nanos {
            return Assumed::default();
        }
        Assumed::period(self.period_nanos)
    }

    /// Records the assumptions about a profile in its labels, and for the response.
    pub(crate) fn assume(&self, assumed: Assumed, labels: &mut Vec<(String, String)>, out: &mut Ingested) {
        out.assumed.include(assumed);
        self.add_label(assumed, labels);
    }

    fn add_label(&self, assumed: Assumed, labels: &mut Vec<(String, String)>) {
        let marked =
            if self.marks_assumed { assumed } else { Assumed { inexact: assumed.inexact, ..Assumed::default() } };
        if marked != Assumed::default() {
            labels.push((ASSUMED_LABEL.to_owned(), marked.label()));
        }
    }

    /// Adds a profile from stacks.
    pub(crate) fn push_tree(
        &self,
        stacks: &Stacks,
        tree_type: TreeType,
        mut labels: Vec<(String, String)>,
        lasted: Lasted,
        out: &mut Ingested,
    ) -> Result<(), Fault> {
        // A profile id in the name is the span id of all samples, so it is moved there.
        let span = labels.iter().position(|(name, _)| name == names::PROFILE_ID).map(|at| labels.remove(at).1);
        let head = PprofHead {
            tree_type,
            span_id: span.as_deref(),
            time_nanos: self.from_nanos,
            duration_nanos: self.duration_nanos(lasted),
        };
        if let Some(pprof) = stacks.to_pprof(&head, &self.caps)? {
            out.profiles.push(RawProfile {
                labels: labels.into(),
                pprof,
                spy: flamestore_pprof::Spy::Other,
                arrival: self.arrival(),
                decoded: None,
                identity: crate::Identity::None,
            });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inflate::tests::gzip;
    use crate::testing::{NOW, folded, ingest, ingest_text};

    fn labels(profile: &RawProfile) -> String {
        profile.labels.iter().map(|(k, v)| format!("{k}={v}")).collect::<Vec<_>>().join(",")
    }

    #[test]
    fn a_request_may_declare_its_format_by_parameter_or_content_type() {
        for (format, content_type, expected) in [
            ("folded", "text/plain", Some(Format::Folded)),
            ("GROUPS", "", Some(Format::Folded)),
            ("", "Binary/Octet-Stream+Tree", Some(Format::Tree)),
            ("pprof", "binary/octet-stream+trie", Some(Format::Trie)),
            ("nosuch", "", None),
            ("", "application/octet-stream", None),
        ] {
            assert_eq!(named_format(format, content_type), expected, "{format} {content_type}");
        }
    }

    #[test]
    fn without_a_known_format_name_the_body_decides() {
        let types = |format: &str, body: Bytes| {
            let ingested = ingest("svc", format, "", "", body)?;
            Ok::<_, Fault>(ingested.profiles.iter().map(folded).collect::<Vec<_>>())
        };
        let folded = ["svc process_cpu:cpu:nanoseconds:cpu:nanoseconds a;b 50000000"];
        assert_eq!(types("nosuch", Bytes::from_static(b"a;b 5\n")).unwrap(), folded);
        assert_eq!(types("", pprof()).unwrap(), ["svc process_cpu:samples:count:: main 1"]);
        assert_eq!(types("", gzip(&pprof())).unwrap().len(), 1);
        let fault = types("nosuch", Bytes::from_static(b"some words")).unwrap_err();
        assert_eq!(fault.kind, flamestore_model::Kind::Invalid);
        assert!(fault.message.starts_with("format: \"nosuch\""), "{fault}");
        assert!(types("", Bytes::from_static(b"{\"traceEvents\":[]}")).unwrap_err().message.contains("Chrome trace"));
        assert!(types("", Bytes::from_static(b"a;b x")).unwrap_err().message.contains("line 1"));
        assert!(
            types("pprof", Bytes::from_static(b"a;b 5\n")).unwrap_err().message.contains("looks like format=folded")
        );
        assert!(types("lines", pprof()).unwrap_err().message.contains("looks like format=pprof"));
    }

    #[test]
    fn the_profile_part_of_a_form_may_have_any_format() {
        let form = |name: &str, format: &str, file: &[u8]| {
            let head = format!("--BB\r\nContent-Disposition: form-data; name=\"{name}\"; filename=\"f\"\r\n\r\n");
            let body = [head.as_bytes(), file, b"\r\n--BB--\r\n"].concat();
            ingest("svc", format, "multipart/form-data; boundary=BB", "", body.into())
        };
        for format in ["", "folded"] {
            assert_eq!(form("profile", format, b"a;b 5\n").unwrap().profiles.len(), 1, "{format:?}");
        }
        assert_eq!(form("profile", "pprof", &pprof()).unwrap().profiles.len(), 1);
        let fault = form("file", "pprof", &pprof()).unwrap_err();
        assert!(fault.message.contains("no part called profile, only [\"file\"]"), "{fault}");
    }

    #[test]
    fn the_error_for_an_invalid_parameter_names_it() {
        for (key, value, message) in [
            ("until", "soon", "until: \"soon\""),
            ("startTime", "1", "startTime: /ingest has no parameter of this name: use from"),
            ("type", "wall", "type: /ingest has no parameter of this name: use name=app.cpu"),
        ] {
            let params = IngestParams::from_pairs([("name", "a"), (key, value)]);
            let request = IngestRequest {
                params: &params,
                content_type: "",
                content_encoding: "",
                body: Bytes::new(),
                now_nanos: NOW,
                caps: DecodeLimits::default(),
            };
            let fault = read(&request).unwrap_err();
            assert!(fault.message.starts_with(message), "{fault}");
        }
    }

    #[test]
    fn clock_events_contain_their_period() {
        let script = "x 1 2.5: 5 cpu-clock:\n\t1 main (x)\n\nx 1 3.5: 7 cycles:\n\t1 main (x)\n\n\
                      x 1 4.5: 9 page-faults:\n\t1 main (x)\n";
        let profiles: Vec<String> = ingest_text("svc", "perf", script).unwrap().profiles.iter().map(folded).collect();
        let of_events = |value| format!("svc perf:events:count:: x;main {value}");
        let of_cpu = "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds x;main 5".to_owned();
        assert_eq!(profiles, [of_cpu, of_events(7), of_events(9)]);
    }

    fn with_parameters(pairs: &[(&str, &str)], body: &'static str) -> RawProfile {
        let params = IngestParams::from_pairs(pairs.iter().copied());
        let (body, caps) = (Bytes::from_static(body.as_bytes()), DecodeLimits::default());
        let request =
            IngestRequest { params: &params, content_type: "", content_encoding: "", body, now_nanos: NOW, caps };
        read(&request).unwrap().profiles.remove(0)
    }

    #[test]
    fn numbers_in_a_declared_unit_are_no_sample_counts() {
        for (name, units, expected) in [
            ("svc", "nanoseconds", "process_cpu:cpu:nanoseconds:cpu:nanoseconds a 3"),
            ("svc.wall", "us", "wall:wall:nanoseconds:cpu:nanoseconds a 3000"),
            ("svc.off_cpu", "usec", "off_cpu:off_cpu:nanoseconds:: a 3000"),
            ("svc.cpu", "mSecs", "process_cpu:cpu:nanoseconds:cpu:nanoseconds a 3000000"),
            ("svc", "nanos", "process_cpu:cpu:nanoseconds:cpu:nanoseconds a 3"),
            ("svc.lock_duration", "ms", "block:delay:nanoseconds:: a 3000000"),
            ("svc", "kB", "memory:samples:bytes:: a 3072"),
            ("svc.alloc_objects", "bytes", "memory:alloc_objects:count:: a 3"),
            ("svc", "samples", "process_cpu:cpu:nanoseconds:cpu:nanoseconds a 30000000"),
        ] {
            let profile = with_parameters(&[("name", name), ("units", units), ("sampleRate", "100")], "a 3");
            assert_eq!(folded(&profile), format!("svc {expected}"), "{name} {units}");
        }
    }

    #[test]
    fn cycles_and_other_events_are_stored_as_they_are() {
        const CYCLES: &str = "a 1409508518000";
        let stored = |query: &str, body| {
            let pairs = Vec::from_iter(query.split('&').filter_map(|pair| pair.split_once('=')));
            let profile = with_parameters(&pairs, body);
            (folded(&profile), profile.label(PERF_EVENT).map(str::to_owned))
        };
        for (query, body, event) in [
            ("name=svc", CYCLES, None),
            ("name=svc&sampleRate=99", CYCLES, None),
            ("name=svc&from=now-1h&until=now", CYCLES, None),
            ("name=svc.cpu&units=cycles", CYCLES, Some("cycles")),
            ("name=svc&units=page-faults", "a 3", Some("page-faults")),
            ("name=svc&units=count", "a 3", Some("count")),
        ] {
            let expected = (format!("svc perf:events:count:: {body}"), event.map(str::to_owned));
            assert_eq!(stored(query, body), expected, "{query}");
        }
        for query in [
            "name=svc.cpu&units=count",
            "name=svc.cpu&units=ticks",
            "name=svc.cpu&units=ticks&sampleRate=100",
            "name=svc.cpu&units=cycles&sampleRate=100",
            "name=svc.wall&units=cycles",
            "name=svc&units=count&sampleRate=100",
            "name=svc&units=Samples",
        ] {
            assert!(stored(query, "a 3").0.ends_with("cpu:nanoseconds a 30000000"), "{query}");
        }
        assert_eq!(stored("name=svc.off_cpu&units=hz", "a 3").0, "svc off_cpu:off_cpu:nanoseconds:: a 30000000");
        assert_eq!(stored("name=svc.alloc_objects&units=things", "a 3").0, "svc memory:alloc_objects:count:: a 3");
    }

    #[test]
    fn a_request_has_a_duration_only_if_it_has_both_ends() {
        for (from, until, seconds) in
            [("now-1m", "now-45s", 15), ("now-1m", "", 0), ("", "now", 0), ("now", "now-1m", 0)]
        {
            let profile = with_parameters(&[("name", "svc"), ("from", from), ("until", until)], "a 3");
            assert_eq!(crate::testing::duration(&profile), seconds * 1_000_000_000, "{from} {until}");
        }
    }

    #[test]
    fn a_profile_of_folded_text_has_the_start_time() {
        let ingested = ingest_text("svc.cpu{region=eu,__private__=x}", "folded", "a;b 2\na 1").unwrap();
        let [profile] = &ingested.profiles[..] else { panic!("{ingested:?}") };
        assert_eq!(folded(profile), "svc process_cpu:cpu:nanoseconds:cpu:nanoseconds a 10000000, a;b 20000000");
        assert_eq!(
            labels(profile),
            "__name__=process_cpu,__delta__=false,pyroscope_spy=unknown,region=eu,service_name=svc"
        );
        let decoded = flamestore_pprof::decode(&profile.pprof, 0).unwrap();
        assert_eq!((decoded.time_nanos, decoded.duration_nanos), (NOW - 10_000_000_000, 10_000_000_000));
    }

    #[test]
    fn a_service_name_label_takes_precedence_and_the_application_is_kept() {
        let ingested = ingest_text("app.cpu{service_name=svc}", "", "a 1").unwrap();
        assert!(labels(&ingested.profiles[0]).ends_with("service_name=svc,app_name=app"));
    }

    #[test]
    fn a_profile_id_in_the_name_is_the_span_of_all_samples() {
        let ingested = ingest_text("app{profile_id=00000000000000ab}", "", "a 1").unwrap();
        assert_eq!(ingested.profiles[0].label("profile_id"), None);
        let decoded = flamestore_pprof::decode(&ingested.profiles[0].pprof, 0).unwrap();
        let [label] = decoded.labels[..] else { panic!("one label") };
        assert_eq!((decoded.str(label.key), decoded.str(label.text)), ("profile_id", "00000000000000ab"));
    }

    #[test]
    fn a_body_without_stacks_succeeds_without_profiles() {
        for (format, body) in [("", ""), ("", "a 0"), ("lines", ""), ("trie", ""), ("tree", "\0\0\0")] {
            assert!(ingest_text("svc", format, body).unwrap().profiles.is_empty(), "{format:?} {body:?}");
        }
    }

    #[test]
    fn a_compressed_body_is_inflated_with_and_without_the_header() {
        for encoding in ["", "gzip"] {
            let ingested = ingest("svc", "", "", encoding, gzip(b"a 1")).unwrap();
            assert_eq!(ingested.profiles.len(), 1, "{encoding:?}");
        }
        assert!(ingest("svc", "", "", "br", gzip(b"a 1")).unwrap_err().message.contains("\"br\""));
    }

    fn pprof() -> Bytes {
        let mut w = flamestore_pprof::encode::PprofWriter::new();
        w.sample_type("samples", "count");
        let frame = w.frame("main");
        w.sample(&[frame], &[1], &[]);
        w.finish().into()
    }

    #[test]
    fn the_declared_size_is_known_before_decoding() {
        let text = "main;work 3\n".repeat(1000);
        let (zstd, gzip) = (zstd::bulk::compress(text.as_bytes(), 3).unwrap(), gzip(text.as_bytes()));
        let form = [b"--BB\r\nContent-Disposition: form-data; name=\"profile\"\r\n\r\n", &gzip[..], b"\r\n--BB--\r\n"]
            .concat();
        for (content_type, content_encoding, body) in [
            ("", "", text.clone().into_bytes()),
            ("", "gzip", gzip.to_vec()),
            ("", "zstd", zstd),
            ("multipart/form-data; boundary=BB", "", form),
        ] {
            let params = IngestParams::from_pairs([("name", "svc")]);
            let (body, caps) = (body.into(), DecodeLimits::default());
            let request = IngestRequest { params: &params, content_type, content_encoding, body, now_nanos: NOW, caps };
            assert_eq!(declared_bytes(&request), text.len(), "{content_type} {content_encoding}");
        }
    }

    #[test]
    fn a_pprof_is_stored_unchanged() {
        for body in [pprof(), gzip(&pprof())] {
            let ingested = ingest("my.app{a=b}", "pprof", "", "", body.clone()).unwrap();
            let [profile] = &ingested.profiles[..] else { panic!("{ingested:?}") };
            assert_eq!(profile.pprof, body);
            assert_eq!(profile.arrival.time_nanos(0, NOW).0, NOW - 10_000_000_000);
            assert_eq!(
                labels(profile),
                "__name__=process_cpu,__delta__=false,pyroscope_spy=unknown,a=b,service_name=my.app"
            );
        }
        let twice = ingest("my.app", "pprof", "", "gzip", gzip(&gzip(&pprof()))).unwrap();
        assert_eq!(twice.profiles[0].pprof, gzip(&pprof()));
    }

    #[test]
    fn an_invalid_pprof_is_unprocessable_and_an_empty_body_is_accepted() {
        for body in [Bytes::from_static(b"text"), gzip(&pprof()).slice(..30)] {
            let fault = ingest("svc", "pprof", "", "", body).unwrap_err();
            assert_eq!(fault.kind, flamestore_model::Kind::Unprocessable);
        }
        assert!(ingest("svc", "pprof", "", "", Bytes::new()).unwrap().profiles.is_empty());
    }

    fn form(parts: &[(&str, &[u8])]) -> Result<Ingested, Fault> {
        let mut body = Vec::new();
        for (disposition, bytes) in parts {
            body.extend(format!("--BB\r\nContent-Disposition: form-data; {disposition}\r\n\r\n").bytes());
            body.extend_from_slice(bytes);
            body.extend(b"\r\n");
        }
        body.extend(b"--BB--\r\n");
        ingest("svc", "", "multipart/form-data; boundary=BB", "", body.into())
    }

    #[test]
    fn a_form_has_a_profile_and_its_display_names() {
        let config = br#"{"samples": {"display-name": "mutex_count"}}"#;
        let pprof = pprof();
        let ingested = form(&[
            ("name=\"sample_type_config\"; filename=\"c\"", config),
            ("name=\"profile\"; filename=\"p\"", b"first"),
            ("name=\"profile\"", &pprof),
            ("name=\"other\"", b"xy"),
        ])
        .unwrap();
        assert_eq!((ingested.profiles[0].name(), &ingested.profiles[0].pprof), ("mutex", &pprof));
        assert_eq!(ingested.notes.parts_without_filename, 1);
        assert_eq!(ingested.notes.to_string(), "2 form parts that no format reads (7 bytes)");
    }

    #[test]
    fn a_previous_profile_is_rejected_with_the_reason() {
        let fault = form(&[("name=\"prev_profile\"; filename=\"p\"", b"x")]).unwrap_err();
        assert_eq!(fault.kind, flamestore_model::Kind::Unprocessable);
        assert!(fault.message.contains("cumulative"), "{fault}");
    }

    #[test]
    fn too_many_samples_are_rejected() {
        let body: String = (0..=crate::caps::MAX_READ_SAMPLES).map(|i| format!("f{i} 1\n")).collect();
        let fault = ingest_text("svc", "", &body).unwrap_err();
        assert_eq!(fault.discard, Some(flamestore_model::Discard::SamplesLimit));
    }
}
