//! Encodes and decodes faults.

use flamestore_model::{Discard, Fault, FaultId, Kind};
use flamestore_proto::flamestore::internal::v1 as wire;

const KINDS: &[(Kind, &str)] = &[
    (Kind::Invalid, "invalid"),
    (Kind::Unprocessable, "unprocessable"),
    (Kind::TooLarge, "too-large"),
    (Kind::Unauthenticated, "unauthenticated"),
    (Kind::Forbidden, "forbidden"),
    (Kind::NotFound, "not-found"),
    (Kind::Conflict, "conflict"),
    (Kind::Limited, "limited"),
    (Kind::Unimplemented, "unimplemented"),
    (Kind::Unavailable, "unavailable"),
    (Kind::TimedOut, "timed-out"),
    (Kind::Cancelled, "cancelled"),
    (Kind::Corrupt, "corrupt"),
    (Kind::Internal, "internal"),
];

/// Encodes a fault without its cause, which only the process that returns it logs.
pub fn to_wire(fault: &Fault) -> wire::Fault {
    let kind = KINDS.iter().find(|(kind, _)| *kind == fault.kind).map_or("internal", |(_, name)| name);
    wire::Fault {
        id: fault.id.as_str().into(),
        kind: kind.into(),
        message: fault.message.to_string(),
        retry_after_seconds: fault.again_after_secs.unwrap_or(0),
        discard: fault.discard.map(Discard::as_str).unwrap_or_default().into(),
    }
}

/// Decodes a fault. An id that this version does not know is replaced by the general id of its kind.
pub fn from_wire(fault: wire::Fault) -> Fault {
    let kind = KINDS.iter().find(|(_, name)| *name == fault.kind).map_or(Kind::Internal, |(kind, _)| *kind);
    let id = FaultId::ALL.iter().copied().find(|id| id.as_str() == fault.id).unwrap_or(FaultId::of_kind(kind));
    let mut read = Fault::of(id, fault.message);
    read.kind = kind;
    read.discard = Discard::ALL.iter().copied().find(|discard| discard.as_str() == fault.discard);
    read.again_after_secs = Some(fault.retry_after_seconds).filter(|seconds| *seconds > 0);
    read
}

/// Converts the optional fault of a response to a result.
pub(crate) fn check(fault: Option<wire::Fault>) -> Result<(), Fault> {
    fault.map_or(Ok(()), |fault| Err(from_wire(fault)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_round_trip() {
        for id in FaultId::ALL {
            let fault = Fault::of(*id, "a message").again_after(7);
            let back = from_wire(to_wire(&fault));
            assert_eq!((back.id, back.kind, back.discard), (fault.id, fault.kind, fault.discard));
            assert_eq!((&*back.message, back.again_after_secs), ("a message", Some(7)));
        }
        let unknown = wire::Fault { id: "of-the-future".into(), kind: "limited".into(), ..Default::default() };
        assert_eq!(from_wire(unknown).id, FaultId::Limited);
    }
}
