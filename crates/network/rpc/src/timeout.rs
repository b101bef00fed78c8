//! The message of a request that exceeds its timeout.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use http::Extensions;

const USUAL_ADVICE: &str =
    "ask for a shorter range or fewer series, or raise querier.timeout and the timeout of the client";

/// A remedy that only the handler of a call knows. The handler is dropped at the timeout, so it gives its advice in advance.
#[derive(Clone, Default)]
pub struct TimeoutAdvice(Arc<OnceLock<&'static str>>);

impl TimeoutAdvice {
    pub(crate) fn attach(request: &mut Extensions) -> Self {
        let advice = TimeoutAdvice::default();
        request.insert(advice.clone());
        advice
    }

    pub fn give(request: &Extensions, text: &'static str) {
        if let Some(TimeoutAdvice(advice)) = request.get() {
            advice.get_or_init(|| text);
        }
    }

    pub(crate) fn message(&self, limit: Duration) -> String {
        let millis = limit.as_millis();
        match self.0.get() {
            Some(advice) => format!("timeout after {millis} ms: {advice}; or {USUAL_ADVICE}"),
            None => format!("timeout after {millis} ms: {USUAL_ADVICE}"),
        }
    }
}
