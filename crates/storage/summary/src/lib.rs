//! Summaries: the load, functions and libraries of all services of a tenant for a day, an hour or five minutes.
//!
//! A summary is a folder of Parquet files like a block, but it belongs to a window of time. So it stays valid when blocks are
//! merged. See `docs/reference/summary-format.md` and ADR 26.
//!
//! This crate has the format, the writer, the reader and the builder. It does not know the index, and reads the profiles of
//! blocks only through a [`BlockScanner`].

mod build;
mod info;
mod layout;
mod read;
mod stored;
mod write;

pub use build::{BlockScanner, ServiceOutcomes, SummaryJob};
pub use flamestore_flamegraph::quantity::read_range as summary_range;
pub use info::{Failure, ListedSummary, Period, SUMMARY_VERSION, SummaryInfo, SummaryMeta, summary_folder};
pub use read::{EncodedAmounts, EncodedCode, EncodedHours, EncodedLoads, EncodedTotals, EncodedTrees, SummaryReader};
pub use stored::{SummaryHost, SummaryStore};
pub use write::{CodeSums, MinutesByService, SectionInput, SummaryWriter, WrittenSummary};
