//! Tests of the public API: recorded responses, properties that hold for any data, and decoding of written pprofs.

#[path = "answers/build.rs"]
mod build;
#[path = "answers/call_graph.rs"]
mod call_graph;
#[path = "answers/decode.rs"]
mod decode;
#[path = "answers/grids.rs"]
mod grids;
#[path = "answers/laws.rs"]
mod laws;
#[path = "answers/origins.rs"]
mod origins;
#[path = "answers/profiles.rs"]
mod profiles;
#[path = "answers/quantities.rs"]
mod quantities;
#[path = "answers/runs.rs"]
mod runs;
#[path = "answers/trees.rs"]
mod trees;
