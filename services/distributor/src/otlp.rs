//! Processes OTLP requests, after gRPC or HTTP has converted them to uncompressed protobuf.

use bytes::Bytes;
use flamestore_formats::DecodeLimits;
use flamestore_formats::otlp::{self, Declared, Export, Rejection};
use flamestore_ingest::{LeftOut, MAX_INFLATED_BYTES, decode_limits, too_large};
use flamestore_memory::{DecodeReservation, RequestBudget};
use flamestore_model::{Fault, TenantId};
use flamestore_proto::opentelemetry::proto::collector::profiles::v1development::{
    ExportProfilesPartialSuccess, ExportProfilesServiceResponse,
};
use http::HeaderMap;

use crate::content_id::IdempotencyKey;
use crate::namespaces::Destination;
use crate::push::Distributor;
use crate::push_message::MAX_OBJECTS;
use crate::receipt::PushReceipt;
use crate::refusals::{Cause, Refusal, service_of};
use crate::{reading, undecoded};

/// The gRPC service that exporters call. Connect requests use the same path.
pub const SERVICE: &str = "opentelemetry.proto.collector.profiles.v1development.ProfilesService";
/// The path of its only method.
pub(crate) const EXPORT_PATH: &str = "/opentelemetry.proto.collector.profiles.v1development.ProfilesService/Export";

/// Returns the version of the messages, if the exporter declares it in a header.
pub(crate) fn declared(headers: &HeaderMap) -> Result<Option<Declared>, Fault> {
    let version = headers.get(Declared::HEADER).filter(|version| !version.is_empty());
    version.map(|version| Declared::parse(&String::from_utf8_lossy(version.as_bytes()))).transpose()
}

/// Pushes the profiles of several requests. If some profiles are refused, the others are stored, and the receipt lists
/// the refused ones. Fails if no profile is stored.
pub(crate) async fn export(
    distributor: &Distributor,
    destination: Destination<'_>,
    messages: Vec<Bytes>,
    declared: Option<Declared>,
    key: Option<IdempotencyKey>,
    request_budget: &RequestBudget,
) -> Result<PushReceipt, Fault> {
    let tenant = destination.tenant;
    let (mut profiles, mut reservations, mut left_out) = (Vec::new(), Vec::new(), LeftOut::default());
    let mut first_fault = None;
    let mut rejections = Vec::new();
    destination.trace.facts().bytes = messages.iter().map(Bytes::len).sum();
    for message in &messages {
        let read = read(distributor, tenant, message.clone(), declared, request_budget).await;
        let (export, reservation) = read.inspect_err(|_| note_undecoded(&destination, &messages))?;
        reservations.push(reservation);
        left_out.notes.add(&export.ingested.notes);
        if let Some(fault) = export.first_fault {
            left_out.refuse(export.refused, &fault);
            first_fault.get_or_insert(fault);
        }
        rejections.extend(export.rejections);
        profiles.extend(export.ingested.profiles);
    }
    drop(messages);
    for Rejection { labels, fault, profiles } in rejections.iter().filter(|it| destination.is_wanted(&it.labels)) {
        let refusal = Refusal::new(destination.tenant_of(labels), service_of(labels), Cause::Refused(fault));
        distributor.refusals.add_undecoded(Refusal { profiles: *profiles, ..refusal }, 0);
    }
    destination.note_profiles(&profiles);
    distributor.report_notes(&destination, &left_out.notes);
    key.inspect(|key| profiles.iter_mut().for_each(|profile| key.add_to(profile)));
    let pushed = distributor.push_partly(&destination, profiles, request_budget).await;
    merged_result(pushed, first_fault, left_out)
}

/// Names the services of requests that fail as a whole.
fn note_undecoded(destination: &Destination<'_>, messages: &[Bytes]) {
    destination.note(messages.iter().flat_map(|message| undecoded::otlp(message)).take(MAX_OBJECTS));
}

async fn read(
    distributor: &Distributor,
    tenant: &TenantId,
    message: Bytes,
    declared: Option<Declared>,
    request_budget: &RequestBudget,
) -> Result<(Export, DecodeReservation), Fault> {
    let limits = distributor.overrides().of(tenant);
    let max = limits.body_limit_bytes().unwrap_or(MAX_INFLATED_BYTES);
    let bytes = message.len();
    if bytes > max {
        return Err(too_large(max));
    }
    let max_caps = decode_limits(&limits);
    let read = move |caps: DecodeLimits| {
        let export = otlp::read(&message, declared, &caps)?;
        let held = export.ingested.held_bytes();
        Ok((export, held))
    };
    reading::within(request_budget, max_caps, bytes, read).await
}

/// Combines the result of the push with the first fault of decoding. A retryable fault of the push has precedence,
/// because exporters repeat a request only after a retryable fault.
fn merged_result(
    pushed: Result<PushReceipt, Fault>,
    refused: Option<Fault>,
    left_out: LeftOut,
) -> Result<PushReceipt, Fault> {
    match (pushed, refused) {
        (Err(fault), _) if fault.kind.invites_retry() => Err(fault),
        (Err(_), Some(fault)) => Err(fault),
        (Ok(receipt), Some(fault)) if receipt.profiles == 0 => Err(fault),
        (pushed, _) => pushed.map(|mut receipt| {
            receipt.left_out.add(&left_out);
            receipt
        }),
    }
}

/// Creates the response message. It describes the parts that were not stored.
pub(crate) fn response(receipt: &PushReceipt) -> ExportProfilesServiceResponse {
    let partial_success = (!receipt.left_out.is_nothing()).then(|| ExportProfilesPartialSuccess {
        rejected_profiles: i64::try_from(receipt.left_out.refused).unwrap_or(i64::MAX),
        error_message: format!("not kept: {}", receipt.left_out),
    });
    ExportProfilesServiceResponse { partial_success }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_model::Kind;

    #[test]
    fn retryable_faults_have_precedence_over_invalid_profiles() {
        let refused = || Some(Fault::invalid("a profile without types"));
        let kind = |pushed, refused| merged_result(pushed, refused, LeftOut::default()).map_err(|fault| fault.kind);
        let kept = |profiles| PushReceipt { profiles, ..PushReceipt::default() };
        assert_eq!(kind(Err(Fault::new(Kind::Unavailable, "starting")), refused()), Err(Kind::Unavailable));
        assert_eq!(kind(Err(Fault::new(Kind::Unprocessable, "no pprof")), refused()), Err(Kind::Invalid));
        assert_eq!(kind(Ok(kept(0)), refused()), Err(Kind::Invalid), "nothing was stored");
        assert_eq!(kind(Ok(kept(2)), refused()), Ok(kept(2)), "stored profiles must not be sent again");
        assert_eq!(kind(Ok(kept(0)), None), Ok(kept(0)));
    }

    #[test]
    fn the_response_describes_refused_profiles() {
        let mut receipt = PushReceipt { profiles: 1, ..PushReceipt::default() };
        assert_eq!(response(&receipt).partial_success, None);
        receipt.left_out.refuse(2, "no types");
        let partial = response(&receipt).partial_success.unwrap();
        assert_eq!((partial.rejected_profiles, partial.error_message.as_str()), (2, "not kept: 2 profiles (no types)"));
    }
}
