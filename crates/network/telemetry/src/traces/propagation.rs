//! The W3C headers `traceparent` and `tracestate`.

use std::sync::LazyLock;

use http::{HeaderMap, HeaderName, HeaderValue};
use opentelemetry::Context;
use opentelemetry::propagation::{Extractor, Injector, TextMapPropagator};
use opentelemetry_sdk::propagation::TraceContextPropagator;

/// Only holds names of headers.
static W3C: LazyLock<TraceContextPropagator> = LazyLock::new(TraceContextPropagator::new);

/// The caller's context; an empty one if there is none or it cannot be read.
pub(super) fn extract(headers: &HeaderMap) -> Context {
    W3C.extract_with_context(&Context::new(), &Headers(headers))
}

pub(super) fn inject(context: &Context, headers: &mut HeaderMap) {
    W3C.inject_context(context, &mut HeadersMut(headers));
}

struct Headers<'a>(&'a HeaderMap);

impl Extractor for Headers<'_> {
    fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.to_str().ok()
    }

    fn keys(&self) -> Vec<&str> {
        self.0.keys().map(HeaderName::as_str).collect()
    }
}

struct HeadersMut<'a>(&'a mut HeaderMap);

impl Injector for HeadersMut<'_> {
    fn set(&mut self, key: &str, value: String) {
        if let (Ok(name), Ok(value)) = (key.parse::<HeaderName>(), HeaderValue::try_from(value)) {
            // An empty state is the same as none.
            if !value.is_empty() {
                self.0.insert(name, value);
            }
        }
    }
}
