//! Every call names the member that it is meant for, because addresses are reused.

use tonic::metadata::BinaryMetadataValue;
use tonic::service::Interceptor;
use tonic::{Code, Request, Status};

const KEY: &str = "x-flamestore-member-bin";
/// The status of a call that reached another member. The call had no effect.
pub(crate) const MISMATCH: Code = Code::FailedPrecondition;

/// Adds the id of the recipient to calls.
#[derive(Clone)]
pub(crate) struct AddRecipient(BinaryMetadataValue);

impl AddRecipient {
    pub(crate) fn new(member: &str) -> Self {
        AddRecipient(BinaryMetadataValue::from_bytes(member.as_bytes()))
    }
}

impl Interceptor for AddRecipient {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert_bin(KEY, self.0.clone());
        Ok(request)
    }
}

/// Refuses calls for other members than the one with this id. Calls of version 0.1 name no member and are accepted.
#[derive(Clone)]
pub(crate) struct CheckRecipient(pub(crate) String);

impl Interceptor for CheckRecipient {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        match request.metadata().get_bin(KEY) {
            Some(named) if !named.to_bytes().is_ok_and(|named| named == self.0) => {
                Err(Status::new(MISMATCH, format!("the address now belongs to {}", self.0)))
            }
            _ => Ok(request),
        }
    }
}
