//! The objects in the bucket with which an ingester can be replaced. `docs/internals/recovery-format.md` describes them.
//! This crate does not know the content of log records, or which processes are running.

mod bucket_id;
mod id_files;
mod log_folder;
mod log_watch;
mod recent_ids;
mod writer;

pub use bucket_id::{bucket_id, create_bucket_id, probe_bucket, restore_bucket_id};
pub use id_files::IdFiles;
pub use log_folder::{CopyHeader, LogFolder};
pub use log_watch::{LogWatch, life_interval};
pub use recent_ids::RecentIds;
pub use writer::WriterRecord;

/// The folder of all these objects. It is not a valid tenant id.
pub const FOLDER: &str = "recovery@flamestore";
/// Number of objects that are read or deleted concurrently.
const PARALLEL_OBJECTS: usize = 32;
