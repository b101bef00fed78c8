//! Decodes the request message of `push.v1` within the request's memory budget.

use std::sync::Arc;

use bytes::Bytes;
use flamestore_formats::{Arrival, Identity, RawProfile};
use flamestore_memory::RequestBudget;
use flamestore_model::{Fault, Kind};
use flamestore_pprof::Spy;
use flamestore_proto::push::v1::PushRequest;
use prost::Message;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

/// Maximum total number of series, labels, annotations and profiles of one push. Clients send a few hundred. Without a
/// limit, empty objects, which have two bytes in the message, could use 50 times as much memory.
pub const MAX_OBJECTS: usize = 1 << 17;
/// Memory of a decoded object, without its text.
const OBJECT_BYTES: usize = 128;

/// Decodes a message without copying the bytes of profiles.
///
/// # Errors
/// `Invalid` if the message is malformed, `TooLarge` if it has too many objects, and `Unavailable` if
/// there is no free memory in time.
pub(crate) async fn read(message: Bytes, request_budget: &RequestBudget) -> Result<PushRequest, Fault> {
    let count = objects(&message);
    if count > MAX_OBJECTS {
        let why = format!(
            "the push has more than {MAX_OBJECTS} series, labels, annotations and profiles in total: send several smaller ones"
        );
        return Err(Fault::new(Kind::TooLarge, why));
    }
    let bytes = count * OBJECT_BYTES;
    let (read, reservation) = request_budget.work(bytes, move || (PushRequest::decode(message), bytes)).await?;
    request_budget.keep(reservation);
    read.map_err(|e| Fault::invalid(format!("cannot decode the message: {e}")))
}

/// Returns one upload for each sample. `identity` gets its id. The annotations that clients send are ignored, because the
/// server creates its own.
pub(crate) fn uploads(
    request: PushRequest,
    arrival: Arrival,
    identity: fn(&str) -> Identity,
) -> impl Iterator<Item = RawProfile> + Send {
    request.series.into_iter().flat_map(move |series| {
        let labels: Arc<[_]> = series.labels.into_iter().map(|l| (l.name, l.value)).collect();
        series.samples.into_iter().map(move |sample| RawProfile {
            labels: labels.clone(),
            pprof: sample.raw_profile,
            spy: Spy::Other,
            arrival,
            decoded: None,
            identity: identity(&sample.id),
        })
    })
}

/// Counts the objects of a message without decoding them. Stops if there are too many or the message is malformed.
fn objects(message: &[u8]) -> usize {
    let (mut count, mut rest) = (0, message);
    while count <= MAX_OBJECTS
        && let Some((field, content)) = next(&mut rest)
    {
        if field != 1 {
            continue;
        }
        count += 1;
        let mut series = content;
        while count <= MAX_OBJECTS
            && let Some((field, _)) = next(&mut series)
        {
            count += usize::from(matches!(field, 1..=3));
        }
    }
    count
}

/// Returns the number and content of the next field. For fields that are not length-delimited, returns number 0 and no
/// content.
fn next<'a>(rest: &mut &'a [u8]) -> Option<(u32, &'a [u8])> {
    let (field, wire_type) = decode_key(rest).ok()?;
    if wire_type != WireType::LengthDelimited {
        skip_field(wire_type, field, rest, DecodeContext::default()).ok()?;
        return Some((0, &[]));
    }
    let len = usize::try_from(decode_varint(rest).ok()?).ok()?;
    let (content, after) = rest.split_at_checked(len)?;
    *rest = after;
    Some((field, content))
}

#[cfg(test)]
mod tests {
    use flamestore_proto::push::v1::{RawProfileSeries, RawSample};
    use flamestore_proto::types::v1::LabelPair;

    use super::*;

    fn push(labels: usize, samples: usize) -> Bytes {
        let label = |i: usize| LabelPair { name: format!("l{i}"), value: "v".into() };
        let sample = RawSample { raw_profile: Bytes::from_static(b"pprof"), id: String::new() };
        let series = RawProfileSeries {
            labels: (0..labels).map(label).collect(),
            samples: vec![sample; samples],
            annotations: vec![],
        };
        PushRequest { series: vec![series; 2] }.encode_to_vec().into()
    }

    #[tokio::test]
    async fn objects_of_a_message_are_counted_before_decoding() {
        assert_eq!(objects(&push(3, 4)), 16);
        assert_eq!(read(push(3, 4), &RequestBudget::default()).await.unwrap().series[1].samples.len(), 4);
        let many = read(push(1, MAX_OBJECTS / 2 - 2), &RequestBudget::default()).await;
        assert_eq!(many.unwrap().series.len(), 2, "the maximum is accepted");
        let refused = read(push(1, MAX_OBJECTS / 2 - 1), &RequestBudget::default()).await.unwrap_err();
        assert_eq!(refused.kind, Kind::TooLarge);
        assert!(refused.message.contains("send several smaller ones"), "{refused:?}");
    }

    #[tokio::test]
    async fn malformed_messages_are_refused() {
        for broken in [&b"\x0a\xff"[..], b"\x0a\x02\x0a\x09", b"\xff"] {
            let refused = read(Bytes::from_static(broken), &RequestBudget::default()).await.unwrap_err();
            assert_eq!(refused.kind, Kind::Invalid, "{broken:?}");
        }
    }
}
