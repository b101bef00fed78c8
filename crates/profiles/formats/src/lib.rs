//! Decoders for all upload formats. They convert uploads to labels and pprof bytes.
//!
//! This crate uses no tokio, network, disk or clock. For any input, a decoder returns a result or a
//! [`Fault`](flamestore_model::Fault) and never panics. [`DecodeLimits`] limits its memory.

pub mod arrival;
pub mod caps;
pub mod datadog;
pub mod detect;
pub mod file;
pub mod ingest;
mod ingest_params;
pub mod ingested;
pub mod otlp;

mod app_name;
mod assumed;
mod austin;
mod folded;
mod form;
mod gaps;
mod heap_text;
mod inflate;
mod jfr;
mod multipart;
mod number;
mod perf_script;
mod speedscope;
mod stacks;
mod suffix;
#[cfg(test)]
mod test_messages;
mod text;
mod tree;
mod trie;
mod uvarint;
mod v8;

#[cfg(test)]
mod sums;
#[cfg(test)]
mod testing;

pub use arrival::{Arrival, TimeRepair};
pub use assumed::Assumed;
pub use caps::DecodeLimits;
pub use detect::Format;
pub use inflate::without_zstd_or_lz4;
pub use ingest::IngestRequest;
pub use ingest_params::IngestParams;
pub use ingested::{Identity, Ingested, Notes, RawProfile};
pub use jfr::threads::{OTHER_POOLS, pool_of};
pub use perf_script::parts::PerfParts;
pub use text::to_utf8;
