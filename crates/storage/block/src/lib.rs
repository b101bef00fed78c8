//! Immutable Parquet blocks: their layout, writer and reader.
//!
//! A block is a folder of Parquet files, `<tenant>/blocks/<ULID>/`, with the profiles of one tenant over a time range
//! and everything that is needed to read them. Its `meta.json` is written last with a create-only put, which commits
//! the block. The format is public; see `docs/reference/block-format.md`. This crate does not depend on HTTP, the log
//! or the list of blocks.

mod layout;
mod refusal;
mod shard;
mod span_list;

pub mod meta;
pub mod read;
pub mod tables;
pub mod ulid;
pub mod upload;
pub mod write;

pub use layout::{BY_HOUR_SINCE, FLUSHED_VERSION, REVISION, VERSION};
pub use meta::{Meta, Origin};
pub use read::{Block, BlockCache, Hidden, MergeKind, NameSources, Naming, QueryPlace, SampleRead, SumsAhead};
pub use shard::Shard;
pub use ulid::Ulid;
pub use upload::{CommittedBlock, upload};
pub use write::{
    BlockMeta, DatasetInput, FileContent, ProfileInput, SeriesInput, Written, write_block, write_block_counted,
    write_streams,
};
