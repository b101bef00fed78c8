//! Runs long computations and calls of the file system off the threads that serve requests.

use std::any::Any;

use flamestore_model::Fault;
use tokio::task::JoinHandle;

type AnyOutput = Box<dyn Any + Send>;

/// Runs `work` on the blocking thread pool. It runs to completion even if the caller is dropped.
///
/// # Errors
/// `Internal` if it panics.
pub async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, Fault> {
    let output = spawn(Box::new(|| Box::new(work()))).await.map_err(|e| panicked().caused_by(e))?;
    Ok(*output.downcast().expect("the output has the type that the work returns"))
}

/// It is not generic, because tokio's code for a task would be compiled again for each closure.
fn spawn(work: Box<dyn FnOnce() -> AnyOutput + Send>) -> JoinHandle<AnyOutput> {
    tokio::task::spawn_blocking(work)
}

/// Like [`blocking`], for work that can fail.
pub async fn try_blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Fault> + Send + 'static,
) -> Result<T, Fault> {
    blocking(work).await?
}

/// Returns the number of cores that the process may use, at least 1.
pub fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

pub(crate) fn panicked() -> Fault {
    Fault::internal("a task panicked: this is a bug, see the log")
}
