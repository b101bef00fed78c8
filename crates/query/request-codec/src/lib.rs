//! Encodes the requests of query-frontends and the responses of queriers.
//!
//! Serde generates two megabytes of machine code for them. These functions are not generic, so that code is compiled
//! once, and not in each role.

use flamestore_analysis::{AnyRequest, AnyResponse, QueryLimits};
use flamestore_contract::{pack, unpack};
use flamestore_model::Fault;

pub fn encode_request(limits: &QueryLimits, request: &AnyRequest) -> Result<Vec<u8>, Fault> {
    pack(&(limits, request))
}

pub fn decode_request(bytes: &[u8]) -> Result<(QueryLimits, AnyRequest), Fault> {
    unpack(bytes)
}

pub fn encode_response(response: &AnyResponse) -> Result<Vec<u8>, Fault> {
    pack(response)
}

pub fn decode_response(bytes: &[u8]) -> Result<AnyResponse, Fault> {
    unpack(bytes)
}
