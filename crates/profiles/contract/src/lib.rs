//! The interfaces between services, and their messages. The implementation can be in the same process or in another
//! one.

mod merge;
mod packed;
pub mod read;
pub mod scope;
mod shared_labels;
mod stream;
mod summary;
mod sums;
mod timed_points;
pub mod write;

pub use merge::{MergeLimits, Merger, combine, whole};
pub use packed::{pack, unpack};
pub use read::{Answer, Query, QueryResult, Reader};
pub use scope::{BlockRef, DeletedProfiles, Scope, Unlisted, UnreadableBlock};
pub use shared_labels::SharedLabels;
pub use stream::{AnswerPart, AnswerSender, AnswerStream, next_part, produce};
pub use summary::{
    AmountDecoder, BlockSize, CachedResult, CodeDecoder, DeletedPart, FoundSummary, HourDecoder, LoadDecoder,
    ResultCache, SummaryFiles, SummarySearch, TotalDecoder, TreeDecoder,
};
pub use sums::{InstanceShare, QuantityQuery, QuantitySteps, SeriesQuery};
pub use timed_points::{other_series, timed_points};
pub use write::{DroppedLabels, Health, Ingester, Lookup, Presence, Pushed, PushedProfile};
