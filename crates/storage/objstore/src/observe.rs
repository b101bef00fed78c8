//! Events of a bucket, for metrics.

use std::fmt;

use flamestore_model::Fault;

/// An operation on the bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum BucketOperation {
    Put,
    PutCreate,
    Get,
    GetRange,
    Head,
    List,
    Delete,
    Rename,
}

impl BucketOperation {
    /// All operations, so that metrics can be registered before the first call.
    pub const ALL: [BucketOperation; 8] = [
        BucketOperation::Put,
        BucketOperation::PutCreate,
        BucketOperation::Get,
        BucketOperation::GetRange,
        BucketOperation::Head,
        BucketOperation::List,
        BucketOperation::Delete,
        BucketOperation::Rename,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            BucketOperation::Put => "put",
            BucketOperation::PutCreate => "put_create",
            BucketOperation::Get => "get",
            BucketOperation::GetRange => "get_range",
            BucketOperation::Head => "head",
            BucketOperation::List => "list",
            BucketOperation::Delete => "delete",
            BucketOperation::Rename => "rename",
        }
    }
}

/// One finished call.
#[derive(Debug, Clone, Copy)]
pub struct BucketCall {
    pub op: BucketOperation,
    /// Transferred bytes. For ranges, this includes gaps that were read but not requested.
    pub bytes: u64,
    pub seconds: f64,
    /// False for missing objects and for create-only puts of existing objects.
    pub failed: bool,
}

/// Receives every call when it ends. Must not block.
pub trait BucketObserver: Send + Sync + fmt::Debug {
    fn observe(&self, call: BucketCall);

    /// Reports that a request of a call has failed and will be sent again. The call may still succeed.
    fn retried(&self) {}

    /// Reports a damaged object. The key is relative to the prefix of the bucket.
    fn damaged(&self, _key: &str, _fault: &Fault) {}
}
