//! Answers as streams, so that the many results of a read, or a long list, are never in memory together.

use std::task::Poll;

use flamestore_memory::Reservation;
use flamestore_model::Fault;
use futures::channel::{mpsc, oneshot};
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};

use crate::read::{Answer, QueryResult};

/// The answer to a query, or a part of it.
#[derive(Debug)]
pub struct AnswerPart {
    /// A part without a value only reports missing data, ends a list, or shows that its sender is still working.
    pub answer: Answer<Option<QueryResult>>,
    /// Whether the next part belongs to the next query.
    pub is_last: bool,
    /// Counts the memory of a part from another process.
    pub memory: Option<Reservation>,
}

pub type AnswerStream<'a> = BoxStream<'a, Result<AnswerPart, Fault>>;

impl AnswerPart {
    pub fn last(answer: Answer<QueryResult>) -> Self {
        AnswerPart { answer: answer.map(Some), is_last: true, memory: None }
    }

    /// A part of a list that further ones follow.
    pub fn more(result: QueryResult) -> Self {
        AnswerPart { answer: Answer::whole(Some(result)), is_last: false, memory: None }
    }

    pub fn is_keep_alive(&self) -> bool {
        self.answer.value.is_none() && !self.is_last && !self.answer.is_partial()
    }
}

/// The sending side of an [`AnswerStream`]. It works only within the future that [`produce`] has given it to.
#[derive(Debug)]
pub struct AnswerSender(mpsc::UnboundedSender<(AnswerPart, oneshot::Sender<()>)>);

impl AnswerSender {
    /// Returns when the receiver asks for the next part. So a slow receiver stops its sender here.
    pub async fn send(&self, part: AnswerPart) {
        let (taken, wait) = oneshot::channel();
        // The receiver lives as long as this future, and ends the wait by dropping `taken`.
        drop(self.0.unbounded_send((part, taken)));
        let _ = wait.await;
    }
}

/// Returns the parts that `work` sends, and then its error. It runs only while the stream is polled, and is cancelled
/// when the stream is dropped.
pub fn produce<'a, F>(work: impl FnOnce(AnswerSender) -> F) -> AnswerStream<'a>
where
    F: Future<Output = Result<(), Fault>> + Send + 'a,
{
    let (sender, mut parts) = mpsc::unbounded();
    let mut work = Some(work(AnswerSender(sender)).boxed());
    let mut taken = None;
    Box::pin(stream::poll_fn(move |context| {
        drop(taken.take());
        let Some(running) = &mut work else { return Poll::Ready(None) };
        if let Poll::Ready(ended) = running.poll_unpin(context) {
            work = None;
            return Poll::Ready(ended.err().map(Err));
        }
        let Ok((part, signal)) = parts.try_recv() else { return Poll::Pending };
        taken = Some(signal);
        Poll::Ready(Some(Ok(part)))
    }))
}

/// Returns the next part of a stream that must have one.
pub async fn next_part(parts: &mut AnswerStream<'_>) -> Result<AnswerPart, Fault> {
    parts.next().await.unwrap_or_else(|| Err(Fault::internal("a read has ended before its last answer")))
}
