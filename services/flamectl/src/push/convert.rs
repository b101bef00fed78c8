//! Converts a file with the decoders of the server, but without its limits of size.

use std::collections::BTreeMap;
use std::io::Read;

use bytes::Bytes;
use flamestore_formats::{Assumed, DecodeLimits, IngestParams, IngestRequest, Notes, PerfParts, ingest};
use flamestore_model::Fault;
use flamestore_pprof::{FitLimits, NormalizeOptions, Profile, fit, normalize, repair, sum};
use flate2::read::MultiGzDecoder;

use super::MAX_FILE_BYTES;
use super::request::Request;
use crate::failure::Failure;
use crate::times;

/// So much of `perf script` is decoded at a time.
const PART_BYTES: usize = 32 << 20;
/// So many stacks of a profile are kept from one part to the next.
const MAX_HELD: FitLimits = FitLimits { max_samples: 100_000, max_bytes: usize::MAX };

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Series {
    pub(super) labels: Vec<(String, String)>,
    sample_types: Vec<String>,
}

#[derive(Default)]
pub(super) struct Converted {
    pub(super) profiles: BTreeMap<Series, Profile>,
    pub(super) notes: Notes,
    pub(super) assumed: Assumed,
}

/// The labels that all profiles of a file share, and their duration. That is 0 if they have none.
pub(super) struct Extent {
    pub(super) labels: Vec<(String, String)>,
    pub(super) duration_nanos: i64,
}

impl Converted {
    pub(super) fn extent(&self) -> Option<Extent> {
        let mut labels = self.profiles.keys().next()?.labels.clone();
        labels.retain(|label| self.profiles.keys().all(|series| series.labels.contains(label)));
        Some(Extent { labels, duration_nanos: self.profiles.values().map(|it| it.duration_nanos).max()? })
    }

    pub(super) fn of_file(request: &Request, file: Bytes) -> Result<Self, Failure> {
        let mut converted = Converted::default();
        converted.read(request, file, times::now_nanos())?;
        Ok(converted)
    }

    /// Reads `perf script` of any length in bounded memory.
    pub(super) fn of_perf<'a>(
        name: &str,
        request: &Request,
        input: impl Read + 'a,
        is_gzip: bool,
    ) -> Result<Self, Failure> {
        let text: Box<dyn Read + 'a> = if is_gzip { Box::new(MultiGzDecoder::new(input)) } else { Box::new(input) };
        let mut parts = PerfParts::new(text, PART_BYTES);
        let mut converted = Converted::default();
        let now_nanos = times::now_nanos();
        while let Some(part) = parts.next_part().map_err(|error| Failure::file(name, &error))? {
            converted.read(request, part.into(), now_nanos)?;
        }
        for profile in converted.profiles.values_mut() {
            profile.duration_nanos = profile.duration_nanos.max(parts.span_nanos());
        }
        Ok(converted)
    }

    fn read(&mut self, request: &Request, body: Bytes, now_nanos: i64) -> Result<(), Failure> {
        let (_, query) = request.path.split_once('?').unwrap_or_default();
        let params = &IngestParams::from_pairs(form_urlencoded::parse(query.as_bytes()));
        let caps = DecodeLimits {
            max_inflated_bytes: MAX_FILE_BYTES as usize,
            max_profile_bytes: MAX_FILE_BYTES as usize,
            max_samples: 0,
            ..DecodeLimits::default()
        };
        let upload = IngestRequest { params, content_type: "", content_encoding: "", body, now_nanos, caps };
        let ingested = ingest::read(&upload).map_err(malformed)?;
        self.notes.add(&ingested.notes);
        self.assumed.include(ingested.assumed);
        for raw in ingested.profiles {
            let mut profile = decode(&raw.pprof)?;
            let sample_types = profile.sample_types.iter().map(|it| profile.str(it.kind).to_owned()).collect();
            let series = Series { labels: raw.labels.to_vec(), sample_types };
            if let Some(earlier) = self.profiles.remove(&series) {
                profile = decode(&fitted(decode(&sum(&[&earlier, &profile]))?, MAX_HELD)?)?;
            }
            self.profiles.insert(series, profile);
        }
        Ok(())
    }
}

pub(super) fn decode(pprof: &[u8]) -> Result<Profile, Failure> {
    flamestore_pprof::decode(pprof, MAX_FILE_BYTES as usize).map_err(malformed)
}

/// Reduces a profile as an ingester would.
pub(super) fn fitted(mut profile: Profile, limits: FitLimits) -> Result<Vec<u8>, Failure> {
    if let (_, Some(repaired)) = repair(&mut profile, 0) {
        profile = decode(&repaired)?;
    }
    fit(&normalize(profile, &NormalizeOptions::default()), limits).map_err(malformed)
}

fn malformed(fault: Fault) -> Failure {
    Failure::usage(fault.message)
}
