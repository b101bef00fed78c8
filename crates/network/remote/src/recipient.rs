//! Every call names the member that it is meant for, because addresses are reused. With a cluster secret, it also has a
//! token for that member.

use std::sync::Arc;

use flamestore_rpc::Connection;
use flamestore_trust::ClusterSecret;
use tonic::metadata::BinaryMetadataValue;
use tonic::service::Interceptor;
use tonic::{Code, Request, Status};

const KEY: &str = "x-flamestore-member-bin";
const TOKEN_KEY: &str = "x-flamestore-member-token-bin";
/// The status of a call that reached another member. The call had no effect.
pub(crate) const MISMATCH: Code = Code::FailedPrecondition;
/// The status of a call without the secret of the cluster. The call had no effect.
pub(crate) const NOT_A_MEMBER: Code = Code::Unauthenticated;

/// Adds the id of the recipient and the token to calls.
#[derive(Clone)]
pub(crate) struct AddRecipient {
    id: BinaryMetadataValue,
    token: Option<BinaryMetadataValue>,
}

impl AddRecipient {
    pub(crate) fn new(member: &str, secret: Option<&ClusterSecret>) -> Self {
        let token = secret.filter(|secret| secret.is_sent()).map(|secret| {
            let mut token = BinaryMetadataValue::from_bytes(secret.token(member.as_bytes()).as_ref());
            token.set_sensitive(true);
            token
        });
        AddRecipient { id: BinaryMetadataValue::from_bytes(member.as_bytes()), token }
    }
}

impl Interceptor for AddRecipient {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert_bin(KEY, self.id.clone());
        if let Some(token) = &self.token {
            request.metadata_mut().insert_bin(TOKEN_KEY, token.clone());
        }
        Ok(request)
    }
}

/// Refuses calls of strangers, and calls for other members than the one with this id.
#[derive(Clone)]
pub(crate) struct CheckRecipient {
    id: Arc<str>,
    required_secret: Option<Arc<ClusterSecret>>,
}

impl CheckRecipient {
    pub(crate) fn new(id: &str, secret: Option<Arc<ClusterSecret>>) -> Self {
        let required_secret = secret.filter(|secret| secret.is_required());
        CheckRecipient { id: id.into(), required_secret }
    }
}

impl Interceptor for CheckRecipient {
    fn call(&mut self, request: Request<()>) -> Result<Request<()>, Status> {
        let bytes = |key| request.metadata().get_bin(key).map(|value| value.to_bytes().unwrap_or_default());
        let named = bytes(KEY);
        if let Some(secret) = &self.required_secret
            && !named.as_ref().zip(bytes(TOKEN_KEY)).is_some_and(|(named, token)| secret.is_token(named, &token))
        {
            let address = request.extensions().get::<Connection>().map(|peer| tracing::field::display(peer.address));
            tracing::warn!(address, "refused an internal call without the secret of the cluster");
            return Err(Status::new(NOT_A_MEMBER, "internal calls need the secret in cluster.secret_file"));
        }
        match named {
            Some(named) if named == self.id.as_bytes() => Ok(request),
            Some(_) => Err(Status::new(MISMATCH, format!("the address now belongs to {}", self.id))),
            None => Err(Status::new(MISMATCH, format!("internal calls name their recipient in {KEY}"))),
        }
    }
}
