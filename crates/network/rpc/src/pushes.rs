//! Finds the pushes that fail before their handler has reported each profile: at a credential, a broken body or a timeout.

use std::sync::Arc;

use axum::body::Body;
use flamestore_model::{Fault, FaultId, TenantId};
use http::header::{CONNECTION, USER_AGENT};
use http::{Extensions, HeaderValue, Request, Response, Uri};
use parking_lot::{Mutex, MutexGuard};

use crate::body::declared_size;
use crate::errors::fault_of_response;

/// Receives the pushes that have failed as a whole.
pub trait PushObserver: Send + Sync + 'static {
    fn refused(&self, push: &PushFacts, fault: &Fault);

    /// Whether the sender of a failed push should connect again, so that it can reach another process.
    fn should_reconnect(&self) -> bool;
}

/// The facts about a push that are known so far.
#[derive(Debug, Default)]
pub struct PushFacts {
    pub uri: Uri,
    pub user_agent: Option<HeaderValue>,
    pub has_idempotency_key: bool,
    /// The size of the body. 0 if it is unknown.
    pub bytes: usize,
    /// It is set only after the credential has passed.
    pub tenant: Option<TenantId>,
    /// The profiles that the handler has found, and not reported yet.
    pub profiles: Vec<FoundProfiles>,
    /// The handler has reported the result of each profile.
    pub is_reported: bool,
}

/// Profiles of a push with equal labels.
#[derive(Debug)]
pub struct FoundProfiles {
    pub tenant: TenantId,
    pub labels: Arc<[(String, String)]>,
    pub count: u64,
}

/// The facts that the router and the handler of a push share. It is an extension of the request.
#[derive(Debug, Clone, Default)]
pub struct PushTrace(Arc<Mutex<PushFacts>>);

impl PushTrace {
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get().cloned().unwrap_or_default()
    }

    pub fn facts(&self) -> MutexGuard<'_, PushFacts> {
        self.0.lock()
    }
}

/// A push in progress. It reports on drop, because a client that disconnects cancels the handler.
pub(crate) struct PushWatch<'a> {
    observer: &'a dyn PushObserver,
    trace: PushTrace,
    fault: Option<Fault>,
}

impl<'a> PushWatch<'a> {
    pub(crate) fn start(observer: &'a dyn PushObserver, request: &mut Request<Body>) -> Self {
        let facts = PushFacts {
            uri: request.uri().clone(),
            user_agent: request.headers().get(USER_AGENT).cloned(),
            has_idempotency_key: request.headers().contains_key("idempotency-key"),
            bytes: declared_size(request.headers()).unwrap_or(0),
            ..PushFacts::default()
        };
        let trace = PushTrace(Arc::new(Mutex::new(facts)));
        request.extensions_mut().insert(trace.clone());
        let fault = Fault::of(FaultId::Cancelled, "the sender has closed the connection before the response");
        PushWatch { observer, trace, fault: Some(fault) }
    }

    pub(crate) fn finish(mut self, response: &mut Response<Body>) {
        self.fault = fault_of_response(response);
        if self.fault.is_some() && self.observer.should_reconnect() {
            response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        }
    }
}

impl Drop for PushWatch<'_> {
    fn drop(&mut self) {
        let facts = self.trace.facts();
        if let Some(fault) = &self.fault
            && !facts.is_reported
        {
            self.observer.refused(&facts, fault);
        }
    }
}
