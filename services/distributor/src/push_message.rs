//! Decodes the request message of `push.v1` within the request's memory budget.

use std::sync::Arc;

use bytes::Bytes;
use flamestore_codec::reader::{BYTES, WireReader};
use flamestore_formats::{Arrival, Identity, RawProfile};
use flamestore_memory::RequestBudget;
use flamestore_model::{Fault, Kind};
use flamestore_pprof::Spy;
use flamestore_proto::push::v1::PushRequest;
use prost::Message;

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
    let mut count = 0;
    let mut request = WireReader::new(message);
    while count <= MAX_OBJECTS
        && let Some((field, mut series)) = next_message(&mut request)
    {
        if field != 1 {
            continue;
        }
        count += 1;
        while count <= MAX_OBJECTS
            && let Some((field, _)) = next_message(&mut series)
        {
            count += usize::from(matches!(field, 1..=3));
        }
    }
    count
}

/// Returns the number and content of the next length-delimited field. Other fields are skipped, groups too, as prost does.
fn next_message<'a>(fields: &mut WireReader<'a>) -> Option<(u32, WireReader<'a>)> {
    loop {
        match fields.key().ok()? {
            (number, BYTES) => return Some((number, fields.message().ok()?)),
            key => fields.skip(key, 0).ok()?,
        }
    }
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
        let group = [0x13, 0x08, 1, 0x14];
        assert_eq!(objects(&[&group[..], &push(3, 4)].concat()), 16);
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
