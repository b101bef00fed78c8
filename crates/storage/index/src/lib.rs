//! The bucket index: the list of live blocks of a tenant.
//!
//! Numbered snapshots of the whole list are stored in the bucket under `<tenant>/index/`. Each is written create-only:
//! if two writers use the same number, one succeeds and the other retries with the new snapshot ([`Index::edit`]). This
//! put commits a compaction. Blocks that were flushed since the last snapshot are found by listing the bucket
//! ([`Index::view`]), so a flush does not write the index. A lost or damaged index is rebuilt from the blocks
//! ([`cover`]).
//!
//! The entries of settled days are stored in immutable manifests, which a snapshot names. A [`Snapshot`] and a [`View`] have
//! them all. Flushes and queries use a [`Root`], which shows no blocks or summaries, and an [`Excerpt`] with those that they
//! [need](Need).
//!
//! `docs/adr/0006-bucket-index.md` has the reasons. This crate does not depend on queries or on how blocks are merged.

mod brief;
pub mod cover;
mod deletion;
mod divide;
mod drafts;
mod edit;
mod encoding;
mod excerpt;
mod flushes;
pub mod hidden;
mod history;
mod live_ids;
mod local;
mod losses;
mod manifest;
#[cfg(test)]
mod manifest_tests;
pub mod removed;
pub mod request;
mod retired;
mod root;
pub mod snapshot;
pub mod store;
mod summaries;
pub mod view;
pub mod writers;

pub use deletion::{DeletedHistory, Deletion};
pub use excerpt::{Excerpt, Need};
pub use hidden::hidden;
pub use history::hours_of;
pub use live_ids::PartsOfSummaries;
pub use local::LocalStore;
pub use losses::{Loss, LostPart};
pub use manifest::ManifestCache;
pub use request::Request;
pub use retired::{Retired, part_of, retire};
pub use root::Root;
pub use snapshot::{Dead, Lost, Quarantined, Snapshot, Why};
pub use store::Index;
pub use view::View;
pub use writers::{Writer, registrations};
