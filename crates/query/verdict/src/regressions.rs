//! The rules around the search for regressions, which the crate `detect` does. They apply in this order:
//!
//! 1. [`subjects`] chooses the profile types and containers to examine, and [`workloads`] and [`deployments`] divide a service
//!    further.
//! 2. [`versions`] tells deploys and rebuilds, and [`digests`] treats images as versions.
//! 3. After the search, [`requests`] tests its findings against the counts of requests.
//! 4. [`relevance`] decides which of them are worth an alert.
//! 5. [`details`] decides what a finding tells beside its function, [`owner`] whose code it is, and [`changes`] what has changed.
//! 6. [`status`] says whether the absence of further findings is an all-clear.

pub mod changes;
pub mod deployments;
pub mod details;
pub mod digests;
pub mod owner;
pub mod relevance;
pub mod requests;
pub mod status;
pub mod subjects;
pub mod versions;
pub mod workloads;
