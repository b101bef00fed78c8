//! Runs queries on heads and blocks ([`ReadContext::read`]), limits their concurrency, and merges their answers. This
//! crate does not know the index, the log or other processes.

mod config;
mod merge;
mod naming;
mod observe;
mod queue;
mod read_context;
mod results;
mod select;
mod snapshot;
mod unreadable;

use flamestore_model::Fault;

pub use config::ReadConfig;
pub use merge::{Merger, ReceivedAnswer, merge};
pub use naming::SharedHead;
pub use observe::ReadObserver;
pub use queue::{QueryPermit, QueryQueue, QueueObserver};
pub use read_context::ReadContext;
pub use snapshot::{Heads, ReadSnapshot};
pub use unreadable::UnreadableBlocks;

/// Runs `work` on the blocking thread pool. It runs to completion even if the caller is dropped.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Fault> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|e| Fault::internal("a task panicked: this is a bug, see the log").caused_by(e))
}
