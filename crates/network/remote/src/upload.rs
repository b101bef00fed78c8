//! Encodes and decodes uploads and their results for calls between a distributor and an ingester.

use flamestore_contract::DroppedLabels;
use flamestore_formats::{Arrival, Identity, RawProfile, TimeRepair};
use flamestore_ingest::labels::MAX_CLIENT_LABELS;
use flamestore_ingest::report::{DiscardedSamples, ProfileReport, ReceivedSizes, StoredSamples};
use flamestore_ingest::{ContentId, LeftOut, Reception, ServiceUsage, Upload, UploadResult};
use flamestore_model::annotation::MAX_ANNOTATIONS;
use flamestore_model::{Annotation, Discard, Fault, ProfileId};
use flamestore_pprof::{Dropped, Repairs, Spy};
use flamestore_proto::flamestore::internal::v1 as wire;

use crate::fault;
use crate::strings::{fixed, malformed};

const REPAIRS: [TimeRepair; 3] = [TimeRepair::Zero, TimeRepair::TooEarly, TimeRepair::TooLate];

pub(crate) fn to_wire(Upload { index, profile: upload, reception, annotations, content_id }: Upload) -> wire::Upload {
    let (arrival, from_nanos, duration_nanos) = match upload.arrival {
        Arrival::Push => (wire::Arrival::Push, 0, 0),
        Arrival::Ingest { from_nanos, duration_nanos } => (wire::Arrival::Ingest, from_nanos, duration_nanos),
        Arrival::Otlp => (wire::Arrival::Otlp, 0, 0),
        Arrival::Import => (wire::Arrival::Import, 0, 0),
    };
    let annotations = annotations.iter().flat_map(|one| [one.key.to_string(), one.value.to_string()]);
    wire::Upload {
        id: reception.profile_id.0.to_vec().into(),
        received_nanos: reception.nanos,
        index,
        pprof: upload.pprof,
        spy: upload.spy as u32,
        arrival: arrival.into(),
        from_nanos,
        duration_nanos,
        labels: upload.labels.iter().flat_map(|(name, value)| [name.clone(), value.clone()]).collect(),
        annotations: annotations.collect(),
        content_id: content_id.map(|content| content.id.0.to_vec().into()).unwrap_or_default(),
        needs_clock: content_id.is_some_and(|content| content.needs_clock),
    }
}

pub(crate) fn from_wire(upload: wire::Upload) -> Result<Upload, Fault> {
    let arrival = match wire::Arrival::try_from(upload.arrival) {
        Ok(wire::Arrival::Push) => Arrival::Push,
        Ok(wire::Arrival::Ingest) => {
            Arrival::Ingest { from_nanos: upload.from_nanos, duration_nanos: upload.duration_nanos }
        }
        Ok(wire::Arrival::Otlp) => Arrival::Otlp,
        Ok(wire::Arrival::Import) => Arrival::Import,
        Err(_) => return Err(malformed("the kind of an upload")),
    };
    if upload.labels.len() > 2 * MAX_CLIENT_LABELS || upload.annotations.len() > 2 * MAX_ANNOTATIONS {
        return Err(malformed("an upload"));
    }
    let annotation = |texts: (String, String)| Annotation::new(&*texts.0, &*texts.1);
    let content_id = (!upload.content_id.is_empty()).then(|| fixed(&upload.content_id, "a profile id")).transpose()?;
    Ok(Upload {
        content_id: content_id.map(|id| ContentId { id: ProfileId(id), needs_clock: upload.needs_clock }),
        index: upload.index,
        reception: Reception {
            nanos: upload.received_nanos,
            profile_id: ProfileId(fixed(&upload.id, "a profile id")?),
        },
        annotations: pairs(upload.annotations).map(annotation).collect(),
        profile: RawProfile {
            labels: pairs(upload.labels).collect(),
            pprof: upload.pprof,
            spy: Spy::from_number(upload.spy).ok_or_else(|| malformed("a profiler's name"))?,
            arrival,
            decoded: None,
            identity: Identity::None,
        },
    })
}

fn pairs(texts: Vec<String>) -> impl Iterator<Item = (String, String)> {
    let mut texts = texts.into_iter();
    std::iter::from_fn(move || Some((texts.next()?, texts.next()?)))
}

pub(crate) fn result_to_wire(
    UploadResult { report, left_out, fault, is_degraded }: UploadResult,
) -> wire::UploadResult {
    let LeftOut { dropped, repairs, by_rules, cut_labels, dropped_labels, undivided, reduced, .. } = &left_out;
    let received = |sizes: ReceivedSizes| wire::ReceivedSizes {
        compressed_bytes: sizes.compressed_bytes,
        inflated_bytes: sizes.inflated_bytes,
        samples: sizes.samples,
        samples_bytes: sizes.samples_bytes,
        parse_nanos: sizes.parse_nanos,
    };
    let discarded = |one: DiscardedSamples| wire::DiscardedSamples {
        reason: one.reason.as_str().into(),
        samples: one.samples,
        bytes: one.bytes,
    };
    let usage = |one: ServiceUsage| wire::ServiceUsage {
        service: one.service,
        profile_type: one.profile_type,
        value: one.value,
    };
    let stored = |stored: StoredSamples| wire::StoredSamples {
        samples: stored.samples,
        series: stored.series,
        usage: stored.usage.into_iter().map(usage).collect(),
    };
    wire::UploadResult {
        fault: fault.as_ref().map(fault::to_wire),
        idempotent: report.is_idempotent,
        duplicate: report.is_duplicate,
        degraded: is_degraded,
        received: report.received.map(received),
        time_repair: report.time_repair.map(TimeRepair::as_str).unwrap_or_default().into(),
        discarded: report.discarded.into_iter().map(discarded).collect(),
        stored: report.stored.map(stored),
        left_out: (left_out != LeftOut::default()).then_some(wire::LeftOut {
            zero: dropped.zero,
            negative: dropped.negative,
            dangling: dropped.dangling,
            stackless: dropped.stackless,
            negative_values: repairs.negative_values,
            cut_stacks: repairs.cut_stacks,
            objects: repairs.objects,
            by_rules: *by_rules,
            cut_labels: *cut_labels,
            dropped_labels: dropped_labels.names().to_vec(),
            undivided: *undivided,
            reduced: *reduced,
        }),
    }
}

pub(crate) fn result_from_wire(result: wire::UploadResult) -> UploadResult {
    let received = |sizes: wire::ReceivedSizes| ReceivedSizes {
        compressed_bytes: sizes.compressed_bytes,
        inflated_bytes: sizes.inflated_bytes,
        samples: sizes.samples,
        samples_bytes: sizes.samples_bytes,
        parse_nanos: sizes.parse_nanos,
    };
    let discarded = |one: wire::DiscardedSamples| DiscardedSamples {
        reason: Discard::ALL.iter().copied().find(|r| r.as_str() == one.reason).unwrap_or(Discard::Unknown),
        samples: one.samples,
        bytes: one.bytes,
    };
    let usage = |one: wire::ServiceUsage| ServiceUsage {
        service: one.service,
        profile_type: one.profile_type,
        value: one.value,
    };
    let stored = |stored: wire::StoredSamples| StoredSamples {
        samples: stored.samples,
        series: stored.series,
        usage: stored.usage.into_iter().map(usage).collect(),
    };
    let left_out = |one: wire::LeftOut| LeftOut {
        dropped: Dropped { zero: one.zero, negative: one.negative, dangling: one.dangling, stackless: one.stackless },
        repairs: Repairs { negative_values: one.negative_values, cut_stacks: one.cut_stacks, objects: one.objects },
        by_rules: one.by_rules,
        cut_labels: one.cut_labels,
        dropped_labels: DroppedLabels::of(&one.dropped_labels),
        undivided: one.undivided,
        reduced: one.reduced,
        ..LeftOut::default()
    };
    let report = ProfileReport {
        received: result.received.map(received),
        time_repair: REPAIRS.into_iter().find(|repair| repair.as_str() == result.time_repair),
        discarded: result.discarded.into_iter().map(discarded).collect(),
        stored: result.stored.map(stored),
        is_idempotent: result.idempotent,
        is_duplicate: result.duplicate,
        has_lost_labels: false,
    };
    UploadResult {
        report,
        left_out: result.left_out.map(left_out).unwrap_or_default(),
        fault: result.fault.map(fault::from_wire),
        is_degraded: result.degraded,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn uploads_round_trip() {
        let reception = Reception { nanos: -7, profile_id: ProfileId([3; 16]) };
        let annotations = [Annotation::new("k", "v")];
        for (arrival, spy) in [
            (Arrival::Push, Spy::Dotnet),
            (Arrival::Ingest { from_nanos: 5, duration_nanos: 7 }, Spy::Other),
            (Arrival::Otlp, Spy::Rbspy),
            (Arrival::Import, Spy::Other),
        ] {
            let labels = [("a".to_owned(), "b".to_owned()), ("a".to_owned(), String::new())];
            let upload = RawProfile {
                labels: labels.into(),
                pprof: vec![1, 2].into(),
                spy,
                arrival,
                decoded: None,
                identity: Identity::None,
            };
            let content_id =
                (spy != Spy::Other).then_some(ContentId { id: ProfileId([4; 16]), needs_clock: spy == Spy::Rbspy });
            let upload = Upload { index: 4, profile: upload, reception, annotations: annotations.to_vec(), content_id };
            assert_eq!(format!("{:?}", from_wire(to_wire(upload.clone())).unwrap()), format!("{upload:?}"));
        }
        assert!(from_wire(wire::Upload::default()).is_err());
    }

    #[test]
    fn results_round_trip() {
        let usage = ServiceUsage { service: "s".into(), profile_type: "t".into(), value: 9 };
        let sizes = ReceivedSizes {
            compressed_bytes: 1,
            inflated_bytes: 2,
            samples: 3,
            samples_bytes: 4,
            parse_nanos: Some(5),
        };
        let report = ProfileReport {
            received: Some(sizes),
            time_repair: Some(TimeRepair::TooEarly),
            discarded: vec![DiscardedSamples { reason: Discard::SeriesLimit, samples: 6, bytes: 7 }],
            stored: Some(StoredSamples { samples: 1, series: 2, usage: vec![usage.clone()] }),
            is_idempotent: true,
            is_duplicate: true,
            has_lost_labels: false,
        };
        let left_out = LeftOut {
            dropped: Dropped { zero: 1, negative: 2, dangling: 3, stackless: 4 },
            repairs: Repairs { negative_values: 5, cut_stacks: 6, objects: 7 },
            by_rules: 8,
            cut_labels: 9,
            dropped_labels: DroppedLabels::of(&["id".to_owned()]),
            undivided: 10,
            reduced: 11,
            ..LeftOut::default()
        };
        for result in [UploadResult { report, left_out, fault: None, is_degraded: true }, UploadResult::default()] {
            let expected = format!("{result:?}");
            assert_eq!(format!("{:?}", result_from_wire(result_to_wire(result))), expected);
        }
    }
}
