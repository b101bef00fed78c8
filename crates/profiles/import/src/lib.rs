//! Reads the profiles in a bucket of Pyroscope, from the blocks of its first storage (v1) and from the segments and blocks of
//! its second one (v2).
//!
//! [`find`] lists the objects. An object has [`Dataset`]s, and the [`ImportedRows`] of a dataset are its profiles, one for each series
//! and time. A dataset has three parts: a Parquet table of samples, the `series` with their labels, and `symbols`. The same
//! profile can be in several datasets; the caller keeps one, and compares the others by their [`Content`].
//!
//! Damage is a fault of the kind `Corrupt`. No size that a file claims is allocated before it is checked.

mod blob;
mod bucket;
mod content;
mod cursor;
mod find;
mod packed;
mod pprof;
mod rows;
mod series;
mod symbols;
mod table;
mod v1;
mod v2;

pub use blob::Source;
pub use bucket::{Dataset, ObjectParts, SourceObject, UnknownDataset};
pub use content::Content;
pub use find::{Listing, UnreadFolder, UnreadReason, find};
pub use rows::{ImportedRows, ProfileRow};
pub use series::SourceSeries;

use flamestore_model::Fault;

fn damaged(problem: impl std::fmt::Display) -> Fault {
    Fault::corrupt(problem.to_string())
}
