//! Sends a file as it is, or reduced if it is too large for the server to read.

use std::time::Duration;

use bytes::Bytes;
use flamestore_formats::detect::is_gzip;
use flamestore_formats::{DecodeLimits, Format};
use flamestore_model::FaultId;
use flamestore_pprof::FitLimits;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries, RawSample};
use flamestore_proto::types::v1::LabelPair;
use indicatif::ProgressBar;
use prost::Message;

use super::convert::{Converted, decode, fitted};
use super::request::Request;
use crate::client::{Client, Kept, Upload};
use crate::failure::Failure;

/// The limits of a server with default settings.
const MAX_SENT: FitLimits = FitLimits { max_samples: 16_000, max_bytes: 4 << 20 };

pub(super) struct Sender<'a> {
    pub(super) client: &'a Client,
    pub(super) file: &'a str,
    pub(super) retry_for: Duration,
    pub(super) bar: &'a ProgressBar,
}

impl Sender<'_> {
    pub(super) fn send_file(&self, request: &Request, format: Format, file: &Bytes) -> Result<Kept, Failure> {
        let send = |file: Vec<u8>| {
            self.post(&request.path, request.content_type, request.says_gzip, &request.changes.apply(file)?)
        };
        let refusal = match send(file.to_vec()) {
            Err(failure) if is_too_large(&failure, format) => failure,
            result => return result,
        };
        match format {
            Format::Otlp | Format::OtlpJson => Err(refusal),
            Format::Pprof => send(fitted(decode(file).map_err(|_| refusal)?, MAX_SENT)?),
            Format::PerfScript => {
                self.send_converted(Converted::of_perf(self.file, request, &file[..], is_gzip(file))?)
            }
            _ => self.send_converted(Converted::of_file(request, file.clone())?),
        }
    }

    /// Sends each profile alone, so that a refusal concerns only that one.
    pub(super) fn send_converted(&self, converted: Converted) -> Result<Kept, Failure> {
        let mut all = Kept { assumed: converted.assumed, left_out: converted.notes.to_string(), ..Kept::default() };
        let mut profiles = 0;
        for (series, profile) in converted.profiles {
            let kept = self.post_pprof(&series.labels, fitted(profile, MAX_SENT)?)?;
            profiles += kept.profiles.unwrap_or(1);
            all.totals.extend(kept.totals);
            add_left_out(&mut all, &kept.left_out);
        }
        Ok(Kept { profiles: Some(profiles), ..all })
    }

    fn post_pprof(&self, labels: &[(String, String)], pprof: Vec<u8>) -> Result<Kept, Failure> {
        let series = RawProfileSeries {
            labels: labels.iter().cloned().map(|(name, value)| LabelPair { name, value }).collect(),
            samples: vec![RawSample { raw_profile: pprof.into(), id: String::new() }],
            annotations: Vec::new(),
        };
        let body = PushRequest { series: vec![series] }.encode_to_vec();
        self.post("/push.v1.PusherService/Push", "application/proto", false, &body)
    }

    fn post(&self, path: &str, content_type: &str, gzip: bool, bytes: &[u8]) -> Result<Kept, Failure> {
        let is_large = bytes.len() > DecodeLimits::default().max_inflated_bytes;
        let upload = Upload { path, content_type, gzip, length: bytes.len() as u64, is_large };
        let before = self.bar.position();
        let body = || {
            self.bar.set_position(before);
            self.bar.wrap_read(bytes)
        };
        let waits = |why: &Failure, wait: Duration| {
            let seconds = wait.as_secs_f64();
            self.bar.suspend(|| note!("flamectl: {}: {why}; trying again in {seconds:.1} s", self.file));
        };
        self.client.push(&upload, self.retry_for, body, waits)
    }
}

fn is_too_large(failure: &Failure, format: Format) -> bool {
    let has = |ids: [FaultId; 2]| ids.iter().any(|id| failure.message.contains(id.as_str()));
    // A server stores the other profiles of a flight recording if it refuses one, so they must not be sent again.
    let exceeds_memory = failure.message.contains(FaultId::TooLargeForMemory.as_str());
    has([FaultId::UnfoldsTooLarge, FaultId::BodyTooLarge])
        || (exceeds_memory && !failure.message.contains("do not send them again"))
        || (format != Format::Jfr && has([FaultId::TooManySamples, FaultId::ProfileTooLarge]))
}

fn add_left_out(kept: &mut Kept, text: &str) {
    if kept.left_out.contains(text) {
        return;
    }
    if !kept.left_out.is_empty() {
        kept.left_out.push_str(", ");
    }
    kept.left_out.push_str(text);
}
