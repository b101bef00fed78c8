//! Gives concurrent calls of the bucket an order that depends on a seed, and not on the timing of threads.
//!
//! It needs a paused clock, which advances only when all tasks wait and all blocking work has ended. Each tick admits one of
//! the calls that wait then.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};

const TICK: Duration = Duration::from_millis(1);

pub(crate) struct CallOrder(mpsc::UnboundedSender<WaitingCall>);

struct WaitingCall {
    name: String,
    admit: oneshot::Sender<bool>,
}

impl CallOrder {
    pub(crate) fn start(seed: u64) -> Self {
        let (calls, arriving) = mpsc::unbounded_channel();
        tokio::spawn(admit_calls(arriving, seed));
        CallOrder(calls)
    }

    /// Returns whether the call has overtaken another one.
    pub(crate) async fn wait(&self, name: String) -> bool {
        let (admit, admitted) = oneshot::channel();
        self.0.send(WaitingCall { name, admit }).unwrap();
        admitted.await.unwrap()
    }
}

async fn admit_calls(mut arriving: mpsc::UnboundedReceiver<WaitingCall>, seed: u64) {
    let mut admitted = 0_u64;
    let mut waiting = Vec::new();
    while !waiting.is_empty() || arriving.recv_many(&mut waiting, 1).await > 0 {
        tokio::time::sleep(TICK).await;
        waiting.extend(std::iter::from_fn(|| arriving.try_recv().ok()));
        waiting.retain(|call| !call.admit.is_closed());
        let rank =
            |at: &usize| BuildHasherDefault::<DefaultHasher>::default().hash_one((seed, admitted, &waiting[*at].name));
        if let Some(next) = (0..waiting.len()).min_by_key(rank) {
            let _ = waiting.remove(next).admit.send(next > 0);
            admitted += 1;
        }
    }
}
