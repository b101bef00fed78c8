//! Encodes and decodes lookups of profile ids and their results.

use bytes::Bytes;
use flamestore_contract::{Lookup, Presence};
use flamestore_model::{Fault, ProfileId};
use flamestore_proto::flamestore::internal::v1 as wire;

use crate::fault;
use crate::strings::malformed;

const PRESENCES: [Presence; 4] = [Presence::Absent, Presence::SeriesOnly, Presence::Pending, Presence::Stored];

pub(crate) fn ids_to_wire(ids: &[ProfileId]) -> Bytes {
    ids.iter().flat_map(|id| id.0).collect()
}

pub(crate) fn ids_from_wire(ids: &[u8]) -> Vec<ProfileId> {
    ids.as_chunks().0.iter().copied().map(ProfileId).collect()
}

pub(crate) fn to_wire(Lookup { ids, writer, in_doubt }: &Lookup) -> wire::LookupRequest {
    wire::LookupRequest { ids: ids_to_wire(ids), writer: writer.clone(), in_doubt: *in_doubt }
}

pub(crate) fn from_wire(wire::LookupRequest { ids, writer, in_doubt }: wire::LookupRequest) -> Lookup {
    Lookup { ids: ids_from_wire(&ids), writer, in_doubt }
}

pub(crate) fn result_to_wire(found: Result<Vec<Presence>, Fault>) -> wire::LookupResponse {
    match found {
        Ok(found) => wire::LookupResponse { fault: None, presence: found.into_iter().map(|one| one as u8).collect() },
        Err(refused) => wire::LookupResponse { fault: Some(fault::to_wire(&refused)), presence: Bytes::new() },
    }
}

pub(crate) fn result_from_wire(response: wire::LookupResponse, ids: usize) -> Result<Vec<Presence>, Fault> {
    fault::check(response.fault)?;
    let found: Option<Vec<Presence>> =
        response.presence.iter().map(|n| PRESENCES.get(usize::from(*n)).copied()).collect();
    found.filter(|found| found.len() == ids).ok_or_else(|| malformed("the result of a lookup"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookups_and_their_results_round_trip() {
        let lookup = Lookup { ids: vec![ProfileId([1; 16]), ProfileId([2; 16])], writer: "a".into(), in_doubt: true };
        assert_eq!(from_wire(to_wire(&lookup)), lookup);
        assert_eq!(result_from_wire(result_to_wire(Ok(PRESENCES.to_vec())), 4).unwrap(), PRESENCES);
        assert!(result_from_wire(result_to_wire(Ok(PRESENCES.to_vec())), 3).is_err());
    }
}
