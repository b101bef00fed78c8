//! The result of decoding an upload.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use flamestore_model::labels::names;
use flamestore_pprof::{Profile, Spy};

use crate::arrival::Arrival;
use crate::assumed::Assumed;

/// The most types of ignored events that are counted, and that a message names.
const MAX_IGNORED_TYPES: usize = 256;
const NAMED_IGNORED_TYPES: usize = 5;

/// A pprof with the series labels from the upload.
#[derive(Debug, Clone)]
pub struct RawProfile {
    /// Labels in the order of creation, neither validated nor deduplicated. Validation must be able to detect duplicate
    /// names.
    pub labels: Arc<[(String, String)]>,
    /// The unchanged file if the client sent pprof, which may be compressed with gzip. Otherwise the converted profile,
    /// uncompressed.
    pub pprof: Bytes,
    /// The client type. Normalising repairs its known mistakes.
    pub spy: Spy,
    /// The endpoint that received the profile. It determines how a missing or implausible time is replaced.
    pub arrival: Arrival,
    /// The decoded `pprof`, if it was already needed to determine the labels.
    pub decoded: Option<Box<Profile>>,
    pub identity: Identity,
}

/// The evidence that two equal profiles are one profile and its retry.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Identity {
    /// Equal profiles are different ones.
    #[default]
    None,
    /// The profiler has written its own time into the file, unless that time is missing.
    Clock,
    /// The client has given the profile an id.
    ClientId(Bytes),
    /// The client has given the request an id. This is a hash of the whole request, which stands for the content: the
    /// converted profile may have the time of its arrival.
    Request(u128),
}

impl Identity {
    /// The identity of a file with a clock. An id that is empty or all zeros means that there is none.
    pub fn of_client_id(id: &[u8]) -> Self {
        if id.iter().all(|byte| *byte == 0) { Identity::Clock } else { Identity::ClientId(Bytes::copy_from_slice(id)) }
    }
}

impl RawProfile {
    /// Returns the first label with this name.
    pub fn label(&self, name: &str) -> Option<&str> {
        self.labels.iter().find(|(n, _)| n == name).map(|(_, v)| v.as_str())
    }

    /// Returns `__name__`, for messages.
    pub fn name(&self) -> &str {
        self.label(names::PROFILE_NAME).unwrap_or("")
    }
}

/// Counts of skipped and repaired data. All lost data is counted here.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Notes {
    /// Lines of text without a count or without information.
    pub lines_without_count: u64,
    /// Form parts that were accepted although they have no filename.
    pub parts_without_filename: u64,
    /// Ignored form parts.
    pub parts_ignored: u64,
    pub bytes_of_parts_ignored: u64,
    /// Chunks of a recording that are incomplete or damaged, if other chunks were read.
    pub chunks_unreadable: u64,
    pub bytes_of_chunks_unreadable: u64,
    /// Samples in whose stack the file ends.
    pub samples_cut: u64,
    /// Bytes in use that the first line of a heap profile counts, but that are in none of its stacks.
    pub heap_bytes_missing: u64,
    /// Time in which the profiled thread was idle, in a profile that is stored as CPU time.
    pub idle_millis: u64,
    /// Samples without a stack or without a positive value.
    pub samples_dropped: u64,
    /// Samples that the profiler reported as lost.
    pub samples_lost: u64,
    /// Invalid events of a recording whose other events were read.
    pub events_unreadable: u64,
    /// Events and samples that have a stack, but no profile type, by their name.
    pub events_ignored: BTreeMap<String, u64>,
    /// Samples of a gauge that are the difference of two snapshots.
    pub gauge_changes: u64,
    /// Attributes that cannot become labels (lists, maps, floats, bytes).
    pub attributes_dropped: u64,
    /// Frames without a closing event. They are treated as if they end with the profile.
    pub frames_without_end: u64,
    /// Texts in the name that are no complete labels.
    pub labels_ignored: u64,
    /// Sample rates that are not positive numbers. The default is used instead.
    pub rates_ignored: u64,
}

impl Notes {
    pub(crate) fn ignore_part(&mut self, body: &[u8]) {
        self.parts_ignored += 1;
        self.bytes_of_parts_ignored += body.len() as u64;
    }

    pub(crate) fn ignore_events(&mut self, name: &str, count: u64) {
        if let Some(known) = self.events_ignored.get_mut(name) {
            *known += count;
        } else if self.events_ignored.len() < MAX_IGNORED_TYPES {
            self.events_ignored.insert(name.to_owned(), count);
        }
    }

    /// Returns the names of the most frequent ignored events.
    fn ignored_event_names(&self) -> String {
        let mut all = Vec::from_iter(&self.events_ignored);
        all.sort_by_key(|(_, count)| Reverse(**count));
        let names = all.iter().take(NAMED_IGNORED_TYPES).map(|(name, _)| name.as_str());
        Vec::from_iter(names.chain((all.len() > NAMED_IGNORED_TYPES).then_some("and others"))).join(", ")
    }

    pub(crate) fn add_idle(&mut self, nanos: i64) {
        self.idle_millis = self.idle_millis.saturating_add(nanos.unsigned_abs().div_ceil(1_000_000));
    }

    /// Returns the number of samples, events and lines that were lost. A chunk or a form part counts once.
    pub fn lost_items(&self) -> u64 {
        let samples = self.samples_dropped.saturating_add(self.samples_lost).saturating_add(self.samples_cut);
        samples.saturating_add(
            self.lines_without_count + self.events_unreadable + self.chunks_unreadable + self.parts_ignored,
        )
    }

    /// Returns the size of the lost chunks and form parts.
    pub fn lost_bytes(&self) -> u64 {
        self.bytes_of_chunks_unreadable + self.bytes_of_parts_ignored
    }

    /// Adds the notes of another upload.
    pub fn add(&mut self, other: &Notes) {
        let Notes {
            lines_without_count,
            parts_without_filename,
            parts_ignored,
            bytes_of_parts_ignored,
            chunks_unreadable,
            bytes_of_chunks_unreadable,
            samples_cut,
            heap_bytes_missing,
            idle_millis,
            samples_dropped,
            samples_lost,
            events_unreadable,
            events_ignored,
            gauge_changes,
            attributes_dropped,
            frames_without_end,
            labels_ignored,
            rates_ignored,
        } = other;
        self.lines_without_count += lines_without_count;
        self.parts_without_filename += parts_without_filename;
        self.parts_ignored += parts_ignored;
        self.bytes_of_parts_ignored += bytes_of_parts_ignored;
        self.chunks_unreadable += chunks_unreadable;
        self.bytes_of_chunks_unreadable += bytes_of_chunks_unreadable;
        self.samples_cut += samples_cut;
        self.heap_bytes_missing += heap_bytes_missing;
        self.idle_millis += idle_millis;
        self.samples_dropped += samples_dropped;
        self.samples_lost += samples_lost;
        self.events_unreadable += events_unreadable;
        events_ignored.iter().for_each(|(name, count)| self.ignore_events(name, *count));
        self.gauge_changes += gauge_changes;
        self.attributes_dropped += attributes_dropped;
        self.frames_without_end += frames_without_end;
        self.labels_ignored += labels_ignored;
        self.rates_ignored += rates_ignored;
    }
}

/// Lists the skipped data. Empty if nothing was skipped.
impl fmt::Display for Notes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let chunks =
            format!("incomplete or damaged chunks of the recording ({} bytes)", self.bytes_of_chunks_unreadable);
        let form_parts = format!("form parts that no format reads ({} bytes)", self.bytes_of_parts_ignored);
        let ignored = format!("events or samples without a profile type ({})", self.ignored_event_names());
        let parts = [
            (self.chunks_unreadable, chunks.as_str()),
            (self.samples_cut, "samples in which the file ends"),
            (self.heap_bytes_missing, "bytes in use without a stack: the file is cut short"),
            (self.idle_millis, "ms of (idle), which are no CPU time: --type wall or name=app.wall keeps them"),
            (self.lines_without_count, "lines without a count"),
            (self.parts_ignored, form_parts.as_str()),
            (self.samples_dropped, "samples without a stack or a value"),
            (self.samples_lost, "samples that the profiler says it lost"),
            (self.events_unreadable, "events that cannot be read"),
            (self.events_ignored.values().sum(), ignored.as_str()),
            (self.gauge_changes, "changes of the live heap, which a file fetched with ?seconds has in its place"),
            (self.attributes_dropped, "attributes that cannot be labels"),
            (self.frames_without_end, "ends of frames, taken to be the end of the profile"),
            (self.labels_ignored, "texts in the name that are no labels: write name=app{key=value}"),
            (self.rates_ignored, "sampleRate that is no number above 0: 100 is used"),
        ];
        let mut separator = "";
        for (count, words) in parts.into_iter().filter(|(count, _)| *count > 0) {
            write!(f, "{separator}{count} {words}")?;
            separator = ", ";
        }
        Ok(())
    }
}

/// A decoded upload. It has no profiles if the upload was empty.
#[derive(Debug, Clone, Default)]
pub struct Ingested {
    pub profiles: Vec<RawProfile>,
    pub notes: Notes,
    pub assumed: Assumed,
}

impl Ingested {
    /// Adds a converted profile that has its own time. A retry converts to the same bytes, and so gets the same id.
    pub(crate) fn push_timed(&mut self, labels: Vec<(String, String)>, pprof: Vec<u8>, arrival: Arrival) {
        self.profiles.push(RawProfile {
            labels: labels.into(),
            pprof: pprof.into(),
            spy: Spy::Other,
            arrival,
            decoded: None,
            identity: Identity::Clock,
        });
    }

    /// Returns its heap memory in bytes.
    pub fn held_bytes(&self) -> usize {
        let of_pair = |(name, value): &(String, String)| size_of::<(String, String)>() + name.len() + value.len();
        let of_profile = |profile: &RawProfile| {
            let decoded = profile.decoded.as_ref().map_or(0, |decoded| decoded.held_bytes());
            let labels = profile.labels.iter().map(of_pair).sum::<usize>();
            size_of::<RawProfile>() + labels + profile.pprof.len() + decoded
        };
        self.profiles.iter().map(of_profile).sum()
    }
}
