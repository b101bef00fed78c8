//! Stops single requests to the bucket, so that a test can act between two steps of a process.

use bytes::Bytes;
use object_store::PutPayload;
use object_store::path::Path;
use parking_lot::Mutex;
use tokio::sync::oneshot;

/// A request that has not had its effect yet.
#[derive(Clone, Copy)]
pub(crate) enum Request<'a> {
    Get(&'a Path),
    Put(&'a Path, &'a PutPayload),
}

impl Request<'_> {
    fn key(&self) -> &Path {
        let (Request::Get(key) | Request::Put(key, _)) = self;
        key
    }

    /// Whether it commits a block with the profiles of this ingester. A successor may write that block.
    pub(crate) fn is_commit_of(&self, ingester: &str) -> bool {
        let Request::Put(key, payload) = *self else { return false };
        if key.filename() != Some("meta.json") {
            return false;
        }
        let meta: serde_json::Value = serde_json::from_slice(&Bytes::from(payload.clone())).unwrap();
        meta["origin"]["ingester"] == *ingester
    }
}

/// The holds that no request has reached yet.
#[derive(Default)]
pub(crate) struct Holds(Mutex<Vec<Waiting>>);

struct Waiting {
    is_wanted: Box<dyn Fn(Request) -> bool + Send>,
    reached: oneshot::Sender<Path>,
    released: oneshot::Receiver<()>,
}

/// Holds one request until it is dropped.
pub(crate) struct Hold {
    reached: oneshot::Receiver<Path>,
    _release: oneshot::Sender<()>,
}

impl Holds {
    /// Holds the next request that is wanted. Later ones pass.
    pub(crate) fn next(&self, is_wanted: impl Fn(Request) -> bool + Send + 'static) -> Hold {
        let (reach, reached) = oneshot::channel();
        let (release, released) = oneshot::channel();
        self.0.lock().push(Waiting { is_wanted: Box::new(is_wanted), reached: reach, released });
        Hold { reached, _release: release }
    }

    pub(crate) async fn wait_if_held(&self, request: Request<'_>) {
        let is_for_request = |hold: &mut Waiting| !hold.reached.is_closed() && (hold.is_wanted)(request);
        let found = self.0.lock().extract_if(.., is_for_request).next();
        if let Some(hold) = found {
            drop(hold.reached.send(request.key().clone()));
            let _ = hold.released.await;
        }
    }
}

impl std::fmt::Debug for Holds {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} holds", self.0.lock().len())
    }
}

impl Hold {
    /// Waits for the request, and returns its key.
    pub(crate) async fn reached(&mut self) -> Path {
        (&mut self.reached).await.unwrap()
    }
}
