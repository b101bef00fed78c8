//! Decodes, checks, normalises and splits uploaded profiles. Distributors create an [`Upload`], and ingesters pass it to
//! [`UploadStore::store`]. This crate does not know rings, logs or blocks.

pub mod annotations;
mod empty;
pub mod labels;
mod left_out;
mod long;
mod losses;
mod prepare;
pub mod report;
mod sampling;
mod size;
mod snapshots;
pub mod split;
mod store;
pub mod stripped;
mod surplus;
mod upload;
mod usage;

pub use left_out::LeftOut;
pub use size::{DECODED, MAX_INFLATED_BYTES, check_total, decode_limits, plausible_bytes, too_large};
pub use snapshots::Snapshots;
pub use store::UploadStore;
pub use upload::{ContentId, Reception, Upload, UploadLabels, UploadResult};
pub use usage::ServiceUsage;
