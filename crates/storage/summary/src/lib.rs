//! Summaries: the load, functions and libraries of all services of a tenant for a day, an hour or five minutes.
//!
//! A summary is a folder of Parquet files like a block, but it belongs to a window of time. So it stays valid when blocks are
//! merged. That of a large tenant is divided into parts by ranges of service names. See `docs/reference/summary-format.md` and ADR 26.
//!
//! This crate has the format, the writer, the reader and the builder. It does not know the index, and reads the profiles of
//! blocks only through a [`BlockScanner`].

mod build;
mod draft;
mod info;
mod layout;
mod outdated;
mod part;
mod read;
mod sources;
mod stored;
mod write;

pub use build::{BlockScanner, ServiceOutcomes, SummaryJob};
pub use draft::Draft;
pub use flamestore_flamegraph::quantity::read_range as summary_range;
pub use flamestore_flamegraph::summary::Section;
pub use info::{
    DIVIDED_VERSION, Failure, ListedSummary, Period, SUMMARY_VERSION, SummaryInfo, SummaryMeta, summary_folder,
};
pub use part::{Part, draft_folder, ranges_of, ranges_overlap};
pub use read::{
    EncodedAmounts, EncodedCode, EncodedHours, EncodedLoads, EncodedTotals, EncodedTrees, SummaryReader, join_sections,
};
pub use stored::{SummaryHost, SummaryStore};
pub use write::{CodeSums, MinutesByService, NewPart, SectionInput, SummaryWriter, WrittenSummary};
