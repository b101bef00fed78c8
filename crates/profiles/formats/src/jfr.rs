//! Decodes Java Flight Recorder recordings of async-profiler, the JDK and Datadog.
//!
//! A recording is a sequence of independent chunks. A chunk contains events, the types of its values (metadata) and the
//! values to which events refer (constant pools). All values are decoded by means of the metadata, so unknown events
//! and fields can be skipped. `benches/formats.rs` measures this code.
//!
//! The layout is defined by `jdk.jfr.internal` and `hotspot/share/jfr` of the JDK, and described in
//! <https://www.morling.dev/blog/jdk-flight-recorder-file-format/>.

mod allocations;
mod chunk;
mod cursor;
mod datadog;
mod kinds;
mod labels;
mod load;
mod metadata;
mod pools;
mod recording;
mod sampling;
mod series;
pub(crate) mod threads;

use bytes::Bytes;
use flamestore_model::Fault;

use crate::inflate;
use crate::ingest::Upload;
use crate::ingested::Ingested;
use crate::jfr::labels::LabelsSnapshot;
use crate::jfr::recording::Recording;
use crate::multipart;
pub(crate) use chunk::MAGIC;

/// Decoding stops after this many invalid chunks.
const MAX_BROKEN_CHUNKS: u32 = 16;

/// Reads a recording, which is either the body or the part `jfr` of a form. The form may have a part `labels`. Both
/// parts may be compressed with gzip.
///
/// Errors: `Unprocessable` if there is no recording or none of its chunks is valid. Single invalid chunks are skipped
/// and counted in the notes.
pub(crate) fn read(upload: &Upload<'_>, content_type: &str, body: &Bytes, out: &mut Ingested) -> Result<(), Fault> {
    let cap = upload.caps.max_inflated_bytes;
    let mut recording = None::<Bytes>;
    let mut snapshot = LabelsSnapshot::default();
    if multipart::is_multipart(content_type) {
        for part in multipart::parts(content_type, body)? {
            match part.name.as_str() {
                "jfr" => recording.replace(part.body.clone()).iter().for_each(|earlier| out.notes.ignore_part(earlier)),
                "labels" => {
                    let bytes = inflate::inflated(&part.body, cap, "the part labels")?;
                    snapshot = LabelsSnapshot::read(&bytes).map_err(|_| {
                        Fault::unprocessable("the form part labels is not a LabelsSnapshot in protobuf")
                    })?;
                }
                _ => {
                    out.notes.ignore_part(&part.body);
                    continue;
                }
            }
            out.notes.parts_without_filename += u64::from(!part.has_filename);
        }
    } else {
        recording = Some(body.clone());
    }
    let recording = recording.ok_or_else(|| Fault::unprocessable("the form has no part jfr, the recording itself"))?;
    let recording = inflate::inflated(&recording, cap, "the part jfr")?;

    let mut events = Recording::new(upload.requested_period_nanos, &upload.caps);
    let mut rest = &recording[..];
    let mut is_any_read = false;
    let mut broken = 0;
    let mut first_reason = None;
    while !rest.is_empty() {
        match chunk::split(rest).and_then(|(chunk, tail)| Ok((events.chunk(chunk, &mut out.notes)?, tail))) {
            Ok(((), tail)) => {
                rest = tail;
                is_any_read = true;
            }
            Err(chunk::Broken::LimitExceeded(fault)) => return Err(fault),
            Err(chunk::Broken::Malformed(reason)) => {
                broken += 1;
                // The size of an invalid chunk may be wrong, too.
                let tail = if broken < MAX_BROKEN_CHUNKS { chunk::next(rest) } else { &[] };
                out.notes.chunks_unreadable += 1;
                out.notes.bytes_of_chunks_unreadable += (rest.len() - tail.len()) as u64;
                rest = tail;
                first_reason.get_or_insert(reason);
            }
        }
    }
    match first_reason {
        Some(reason) if !is_any_read => {
            Err(Fault::unprocessable(format!("the recording is not JFR that can be read: {reason}")))
        }
        _ => events.finish(upload, &snapshot, out),
    }
}

#[cfg(test)]
pub(crate) mod tests;
