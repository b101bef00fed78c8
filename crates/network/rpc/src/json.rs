//! Converts between protobuf and JSON with message descriptors, without intermediate message objects.
//!
//! Implements the JSON mapping of protobuf (<https://protobuf.dev/programming-guides/json/>) like Pyroscope. Unknown
//! fields and unknown enum names are skipped, except unknown fields of filters, which are errors. `null` leaves a field
//! unset. A repeated field name is an error, even if the spellings differ. [`Schema`] does not support maps, groups and
//! well-known types except `google.protobuf.Timestamp`, because the API does not use them.
//!
//! This is a hot path, because flame graphs have megabytes. Benchmark: `benches/json.rs`.

mod filters;
mod read;
mod schema;
mod timestamp;
mod write;

pub use read::Unknown;
pub use schema::{MessageIndex, Schema};

pub(crate) use write::escape;
