//! A write-ahead log with group commit. Acknowledged records are synced to disk.
//!
//! [`Wal::append`] queues records and waits. One thread writes all queued records, syncs once, and notifies all
//! callers. Records that arrive during a sync form the next batch, so there is no timer. A single caller waits for one
//! sync, and concurrent callers share a sync. After a crash, [`Wal::open`] finds the segments and truncates an
//! incomplete write at the end. [`Segment::records`] reads a segment. Several segments can be read concurrently.
//!
//! The log does not interpret records: each is a byte string with a sequence number.

mod commit;
mod disk;
pub mod layout;
mod log;
mod observe;
mod open;
mod options;
mod records;
mod resync;
mod segment;
mod tail;

pub use disk::{LogDisk, SystemDisk};
pub use log::{CommittedRecords, Wal};
pub use observe::{Batch, SilentWalObserver, WalObserver};
pub use open::Recovered;
pub use options::WalOptions;
pub use records::{LogDamage, Record, Records};
pub use segment::{Segment, sync_dir};
pub use tail::{LogExcerpt, Tail};
