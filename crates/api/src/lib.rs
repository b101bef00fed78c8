//! The interfaces between services, and their messages. The implementation can be in the same process or in another
//! one.

pub mod read;
pub mod scope;
pub mod write;

pub use read::{Answer, MISSING_BUCKET, Query, QueryResult, Reader};
pub use scope::{BlockRef, DeletedProfiles, Scope, Unlisted, UnreadableBlock};
pub use write::{Health, Ingester, Lookup, Presence, Pushed, PushedProfile};
