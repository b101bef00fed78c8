//! Interned symbols and stack trees of one dataset (one service of one tenant), to which stack ids refer.
//!
//! This crate uses no tokio, network, disk or clock. Heads build these tables ([`intern`]) and blocks read them from
//! files, so merging profiles works the same way for both.

mod child_index;
pub mod intern;
pub mod native;
pub mod tables;
pub mod wanted;

pub use child_index::ChildIndex;
pub use intern::{Bounds, FRAME_RULES, Interner, Reinterned, Reinterner, may_differ_by_process, reintern, sum_by_id};
pub use tables::{FnTree, Function, Line, Location, Mapping, StackTree, Strings, Symbols};
