//! Encoding of a profile as a log record.
//!
//! | field | bytes | |
//! |---|---|---|
//! | version | 1 | 1, 2 or 3; see below |
//! | group_order | 1 | `pprof::GROUP_ORDER` of the program that wrote it; only in version 3, else 1 |
//! | epoch | 8 | |
//! | profile_id | 16 | |
//! | time_nanos | 8 | |
//! | max_depth, max_symbol_bytes, max_inflated_bytes | 3 × 4 | how it is normalised |
//! | go | 1 | 0 or 1 |
//! | spy | 1 | `pprof::Spy` |
//! | tenant | text | |
//! | annotations | varint n, n × (text, text) | key and value; not in version 1 |
//! | strings | varint n, n × text | each name and value of a label once |
//! | series | varint n, n × series | |
//! | raw | the rest | the pprof as it came |
//!
//! A series is: varint group, varint column, varint number of labels, and for each label two varints, indexes of the
//! strings that are its name and value. A text is a varint length and UTF-8. Fixed numbers are little-endian; varints are
//! LEB128 as in Protocol Buffers.
//!
//! Version 2 added annotations, and version 3 the order of groups. Each record uses the lowest version that can
//! represent it.

use bytes::Bytes;
use flamestore_codec::wire::{put_varint, read_varint};
use flamestore_contract::PushedProfile;
use flamestore_model::annotation::MAX_ANNOTATIONS;
use flamestore_model::{Annotation, Fault, Labels, ProfileId, StoredSeries, TenantId};
use flamestore_pprof::{GROUP_ORDER, NormalizeOptions, Spy};
use std::collections::HashMap;
use std::sync::Arc;

const VERSION: u8 = 1;
const ANNOTATED: u8 = 2;
const ORDERED: u8 = 3;
/// The order of groups in records of versions 1 and 2.
const FIRST_GROUP_ORDER: u8 = 1;

/// Encodes a profile as a log record of two buffers: the header and the pprof. The pprof is not copied.
pub(crate) fn encode(epoch: u64, tenant: &TenantId, profile: &PushedProfile) -> Vec<Bytes> {
    encode_ordered(epoch, tenant, profile, GROUP_ORDER)
}

fn encode_ordered(epoch: u64, tenant: &TenantId, profile: &PushedProfile, group_order: u8) -> Vec<Bytes> {
    let mut out = Vec::with_capacity(512);
    let version = match group_order {
        FIRST_GROUP_ORDER if profile.annotations.is_empty() => VERSION,
        FIRST_GROUP_ORDER => ANNOTATED,
        _ => ORDERED,
    };
    out.push(version);
    if version == ORDERED {
        out.push(group_order);
    }
    out.extend_from_slice(&epoch.to_le_bytes());
    out.extend_from_slice(&profile.profile_id.0);
    out.extend_from_slice(&profile.time_nanos.to_le_bytes());
    let NormalizeOptions { max_depth, max_symbol_bytes, max_inflated_bytes, go, spy } = profile.options;
    for number in [max_depth, max_symbol_bytes, max_inflated_bytes] {
        out.extend_from_slice(&number.to_le_bytes());
    }
    out.extend_from_slice(&[u8::from(go), spy as u8]);
    put_text(&mut out, tenant.as_str());
    if version != VERSION {
        put_varint(&mut out, profile.annotations.len() as u64);
        for annotation in &profile.annotations {
            put_text(&mut out, &annotation.key);
            put_text(&mut out, &annotation.value);
        }
    }

    // The series of one pprof share most labels and usually their memory. Comparing pointers with the previous series
    // avoids most hash lookups.
    let mut ids: HashMap<&str, u64> = HashMap::new();
    let mut strings: Vec<&str> = Vec::new();
    let mut series = Vec::with_capacity(256);
    let mut last: Vec<(&Arc<str>, u64)> = Vec::new();
    for s in &profile.series {
        put_varint(&mut series, s.group.into());
        put_varint(&mut series, s.column.into());
        put_varint(&mut series, s.labels.len() as u64);
        last.truncate(2 * s.labels.len());
        for (at, text) in s.labels.iter().flat_map(|l| [&l.name, &l.value]).enumerate() {
            let id = match last.get(at) {
                Some((same, id)) if Arc::ptr_eq(same, text) => *id,
                _ => *ids.entry(text).or_insert_with(|| {
                    strings.push(text);
                    strings.len() as u64 - 1
                }),
            };
            match last.get_mut(at) {
                Some(here) => *here = (text, id),
                None => last.push((text, id)),
            }
            put_varint(&mut series, id);
        }
    }
    put_varint(&mut out, strings.len() as u64);
    for text in strings {
        put_text(&mut out, text);
    }
    put_varint(&mut out, profile.series.len() as u64);
    out.extend_from_slice(&series);
    vec![out.into(), profile.raw.clone()]
}

fn put_text(out: &mut Vec<u8>, text: &str) {
    put_varint(out, text.len() as u64);
    out.extend_from_slice(text.as_bytes());
}

/// A decoded log record. Labels are decoded later by [`Logged::into_profile`], because a replay skips many records.
#[derive(Debug)]
pub(crate) struct Logged {
    pub(crate) epoch: u64,
    pub(crate) tenant: TenantId,
    pub(crate) profile_id: ProfileId,
    pub(crate) time_nanos: i64,
    options: NormalizeOptions,
    annotations: Vec<Annotation>,
    /// If set, it replaces the series in `rest`.
    retained: Option<Vec<StoredSeries>>,
    rest: Bytes,
}

/// The reason why a record cannot be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RecordError {
    /// A later version of the program wrote the record.
    Version(u8),
    /// A later version of the program wrote the record and orders groups differently.
    GroupOrder(u8),
    /// The bytes are not a valid record.
    Malformed,
}

impl From<RecordError> for Fault {
    fn from(why: RecordError) -> Fault {
        match why {
            RecordError::Version(v) => Fault::corrupt(format!(
                "the log has records of version {v}, this program reads up to {ORDERED}: start the program that wrote \
                 them, or a later one"
            )),
            RecordError::GroupOrder(order) => Fault::corrupt(format!(
                "the log has records with groups in order {order}, this program knows up to {GROUP_ORDER}: start the program \
                 that wrote them, or a later one"
            )),
            RecordError::Malformed => Fault::corrupt("a record of the log passes its checksum but cannot be read"),
        }
    }
}

impl Logged {
    pub(crate) fn decode(payload: Bytes) -> Result<Self, RecordError> {
        let mut from = Reader { bytes: &payload };
        let malformed = RecordError::Malformed;
        let [version] = from.take().ok_or(malformed)?;
        let group_order = match version {
            VERSION | ANNOTATED => FIRST_GROUP_ORDER,
            ORDERED => from.take::<1>().ok_or(malformed)?[0],
            other => return Err(RecordError::Version(other)),
        };
        if group_order > GROUP_ORDER {
            return Err(RecordError::GroupOrder(group_order));
        }
        let read = |from: &mut Reader<'_>| {
            let epoch = u64::from_le_bytes(from.take()?);
            let profile_id = ProfileId(from.take()?);
            let time_nanos = i64::from_le_bytes(from.take()?);
            let mut number = || from.take().map(u32::from_le_bytes);
            let max_depth = number()?;
            let max_symbol_bytes = number()?;
            let max_inflated_bytes = number()?;
            let [go, spy] = from.take()?;
            let spy = spy_of(spy)?;
            let options = NormalizeOptions { max_depth, max_symbol_bytes, max_inflated_bytes, go: go != 0, spy };
            let tenant = TenantId::parse(from.text()?).ok()?;
            let annotations = if version == VERSION { Vec::new() } else { read_annotations(from)? };
            Some((epoch, profile_id, time_nanos, options, tenant, annotations))
        };
        let (epoch, profile_id, time_nanos, options, tenant, annotations) = read(&mut from).ok_or(malformed)?;
        let rest = payload.slice_ref(from.bytes);
        Ok(Logged { epoch, tenant, profile_id, time_nanos, options, annotations, retained: None, rest })
    }

    /// The pprof as it was received. This is cheaper than [`Logged::into_profile`].
    pub(crate) fn raw(&self) -> Option<&[u8]> {
        let mut from = Reader { bytes: &self.rest };
        for _ in 0..from.varint()? {
            from.text()?;
        }
        for _ in 0..from.varint()? {
            from.varint()?;
            from.varint()?;
            for _ in 0..from.varint()? {
                from.varint()?;
                from.varint()?;
            }
        }
        Some(from.bytes)
    }

    /// Returns whether any series is left. A malformed record stays unchanged, so that the replay reports it.
    pub(crate) fn retain_series(&mut self, keep: impl Fn(&StoredSeries) -> bool) -> bool {
        let Some(mut series) = read_series(&mut Reader { bytes: &self.rest }) else { return true };
        series.retain(keep);
        !self.retained.insert(series).is_empty()
    }

    /// The profile as it was pushed.
    pub(crate) fn into_profile(self) -> Result<PushedProfile, RecordError> {
        let Logged { profile_id, time_nanos, options, annotations, retained, rest, .. } = self;
        let mut from = Reader { bytes: &rest };
        let series = read_series(&mut from).ok_or(RecordError::Malformed)?;
        let series = retained.unwrap_or(series);
        let raw = rest.slice_ref(from.bytes);
        Ok(PushedProfile {
            profile_id,
            time_nanos,
            raw,
            options,
            series,
            annotations,
            decoded: None,
            is_imported: false,
            received_nanos: 0,
        })
    }
}

fn read_annotations(from: &mut Reader<'_>) -> Option<Vec<Annotation>> {
    let annotations = from.many(|from| Some(Annotation::new(from.text()?, from.text()?)))?;
    (annotations.len() <= MAX_ANNOTATIONS).then_some(annotations)
}

fn read_series(from: &mut Reader<'_>) -> Option<Vec<StoredSeries>> {
    let strings = from.many(|from| from.text())?;
    from.many(|from| {
        let group = u32::try_from(from.varint()?).ok()?;
        let column = u32::try_from(from.varint()?).ok()?;
        let text = |from: &mut Reader<'_>| strings.get(usize::try_from(from.varint()?).ok()?).copied();
        let labels = from.many(|from| Some((text(from)?, text(from)?)))?;
        Some(StoredSeries { labels: Labels::from_pairs(labels), group, column })
    })
}

fn spy_of(byte: u8) -> Option<Spy> {
    [Spy::Other, Spy::Pyspy, Spy::Rbspy, Spy::Scripting, Spy::Dotnet].into_iter().find(|spy| *spy as u8 == byte)
}

/// Reads from the front of a byte slice. Methods return `None` if there are too few bytes.
struct Reader<'a> {
    bytes: &'a [u8],
}

impl<'a> Reader<'a> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (front, rest) = self.bytes.split_first_chunk::<N>()?;
        self.bytes = rest;
        Some(*front)
    }

    fn varint(&mut self) -> Option<u64> {
        read_varint(&mut self.bytes)
    }

    fn text(&mut self) -> Option<&'a str> {
        let len = usize::try_from(self.varint()?).ok()?;
        let (front, rest) = self.bytes.split_at_checked(len)?;
        self.bytes = rest;
        std::str::from_utf8(front).ok()
    }

    /// Reads a count and that many items. Each item has at least one byte, so a count above the remaining length is
    /// invalid and reserves no memory.
    fn many<T>(&mut self, mut one: impl FnMut(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let n = usize::try_from(self.varint()?).ok().filter(|n| *n <= self.bytes.len())?;
        let mut out = Vec::with_capacity(n.min(1024));
        for _ in 0..n {
            out.push(one(self)?);
        }
        Some(out)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn profile(series: Vec<StoredSeries>, raw: &[u8]) -> PushedProfile {
        PushedProfile {
            is_imported: false,
            received_nanos: 0,
            profile_id: ProfileId([7; 16]),
            time_nanos: -5,
            raw: Bytes::copy_from_slice(raw),
            options: NormalizeOptions {
                max_depth: 1,
                max_symbol_bytes: 2,
                max_inflated_bytes: 3,
                go: true,
                spy: Spy::Rbspy,
            },
            series,
            annotations: Vec::new(),
            decoded: None,
        }
    }

    fn payload(parts: Vec<Bytes>) -> Vec<u8> {
        parts.concat()
    }

    fn example() -> Vec<u8> {
        let labels = |unit| Labels::from_pairs([("service_name", "a"), ("__unit__", unit)]);
        let series = vec![
            StoredSeries { labels: labels("bytes"), group: 0, column: 1 },
            StoredSeries { labels: labels("count"), group: 300, column: 0 },
        ];
        let annotations = vec![Annotation::new("kind", "{\"body\":{}}")];
        payload(encode(9, &TenantId::anonymous(), &PushedProfile { annotations, ..profile(series, b"raw") }))
    }

    #[test]
    fn the_pprof_is_not_copied() {
        let p = profile(vec![], b"raw");
        let parts = encode(1, &TenantId::anonymous(), &p);
        assert_eq!(parts[1].as_ptr(), p.raw.as_ptr());
    }

    #[test]
    fn a_later_version_is_distinguished_from_a_malformed_record() {
        let mut bytes = example();
        bytes[0] = 4;
        assert_eq!(Logged::decode(bytes.into()).unwrap_err(), RecordError::Version(4));
        let later = encode_ordered(1, &TenantId::anonymous(), &profile(vec![], b"raw"), GROUP_ORDER + 1);
        assert_eq!(Logged::decode(payload(later).into()).unwrap_err(), RecordError::GroupOrder(GROUP_ORDER + 1));
        assert_eq!(Logged::decode(Bytes::new()).unwrap_err(), RecordError::Malformed);
    }

    #[test]
    fn truncated_records_never_panic() {
        let bytes = Bytes::from(example());
        for cut in 0..bytes.len() {
            if let Ok(logged) = Logged::decode(bytes.slice(..cut)) {
                // Only a truncated pprof is undetected here, because its length is not stored. The checksum of the log
                // detects it.
                assert_eq!(logged.into_profile().is_ok(), cut >= bytes.len() - 3);
            }
        }
    }

    #[test]
    fn records_without_annotations_use_version_1() {
        let p = profile(vec![], b"raw");
        let tenant = TenantId::anonymous();
        let before = payload(encode(1, &tenant, &p));
        assert_eq!(before[0], 1);
        let logged = Logged::decode(before.into()).unwrap().into_profile().unwrap();
        assert_eq!((logged.annotations, &logged.raw[..]), (vec![], &b"raw"[..]));
        let one = || Annotation::new("k", "v");
        let with = |annotations| payload(encode(1, &tenant, &PushedProfile { annotations, ..profile(vec![], b"raw") }));
        assert_eq!(with(vec![one()])[0], 2);
        let too_many = with(vec![one(); MAX_ANNOTATIONS + 1]);
        assert_eq!(Logged::decode(too_many.into()).unwrap_err(), RecordError::Malformed);
    }

    proptest! {
        #[test]
        fn records_round_trip(
            series in prop::collection::vec((any::<u32>(), any::<u32>(),
                prop::collection::vec(("[a-z_]{1,8}", "\\PC{0,12}"), 0..6)), 0..6),
            raw in prop::collection::vec(any::<u8>(), 0..100),
            annotations in prop::collection::vec(("[a-z.]{0,8}", "\\PC{0,20}"), 0..=MAX_ANNOTATIONS),
            epoch in any::<u64>(),
        ) {
            let series: Vec<_> = series
                .into_iter()
                .map(|(group, column, labels)| StoredSeries { labels: Labels::from_pairs(labels), group, column })
                .collect();
            let annotations = annotations.into_iter().map(|(key, value)| Annotation::new(key, value)).collect();
            let p = PushedProfile { annotations, ..profile(series, &raw) };
            let tenant = TenantId::parse("team-a").unwrap();
            let logged = Logged::decode(payload(encode(epoch, &tenant, &p)).into()).unwrap();
            prop_assert_eq!((logged.epoch, &logged.tenant, logged.raw()), (epoch, &tenant, Some(&raw[..])));
            let back = logged.into_profile().unwrap();
            prop_assert_eq!((back.profile_id, back.time_nanos, back.options), (p.profile_id, p.time_nanos, p.options));
            prop_assert_eq!((&back.raw, &back.annotations), (&p.raw, &p.annotations));
            let flat = |p: &PushedProfile| {
                p.series.iter().map(|s| (s.group, s.column, s.labels.clone())).collect::<Vec<_>>()
            };
            prop_assert_eq!(flat(&back), flat(&p));
        }

        #[test]
        fn arbitrary_bytes_never_panic(mut bytes in prop::collection::vec(any::<u8>(), 0..200), at in 0usize..80, to in any::<u8>()) {
            if let Ok(logged) = Logged::decode(bytes.clone().into()) {
                let _ = logged.into_profile();
            }
            bytes = example();
            let at = at % bytes.len();
            bytes[at] = to;
            if let Ok(logged) = Logged::decode(bytes.into()) {
                let _ = logged.into_profile();
            }
        }
    }
}
