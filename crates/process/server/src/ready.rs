//! The readiness of the process, and the reasons if it is not ready.

use std::fmt::Write;
use std::sync::Arc;

use axum::response::{IntoResponse, Response};
use http::StatusCode;
use http::header::{CONTENT_TYPE, HeaderValue};
use parking_lot::RwLock;

/// Named conditions that must all hold before the process is ready. Clones share the conditions.
#[derive(Debug, Clone, Default)]
pub struct Readiness(Arc<RwLock<Vec<Entry>>>);

#[derive(Debug)]
struct Entry {
    name: &'static str,
    /// The reason if the condition does not hold.
    failure: Option<String>,
}

/// One condition. Dropping it does not change its state.
#[derive(Debug)]
pub struct Condition {
    entries: Readiness,
    at: usize,
}

impl Readiness {
    /// Adds a condition that does not hold yet.
    pub fn condition(&self, name: &'static str) -> Condition {
        let mut entries = self.0.write();
        entries.push(Entry { name, failure: Some("starting".into()) });
        Condition { entries: self.clone(), at: entries.len() - 1 }
    }

    pub fn is_ready(&self) -> bool {
        self.0.read().iter().all(|entry| entry.failure.is_none())
    }

    /// Returns the page `/ready`: 200, or 503 with one line for each condition that does not hold.
    pub fn page(&self) -> Response {
        let mut text = String::new();
        for Entry { name, failure } in &*self.0.read() {
            if let Some(reason) = failure {
                // Writing to a string cannot fail.
                let _ = writeln!(text, "{name}: {reason}");
            }
        }
        let status = if text.is_empty() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        if text.is_empty() {
            text.push_str("ready\n");
        }
        let mut response = (status, text).into_response();
        response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
        response
    }
}

impl Condition {
    pub fn holds(&self) {
        self.set(None);
    }

    /// Marks the condition as not holding. `reason` is shown on the page `/ready`.
    pub fn fails(&self, reason: impl Into<String>) {
        self.set(Some(reason.into()));
    }

    fn set(&self, failure: Option<String>) {
        if let Some(entry) = self.entries.0.write().get_mut(self.at) {
            entry.failure = failure;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_page_lists_the_conditions_that_do_not_hold() {
        let readiness = Readiness::default();
        assert_eq!(readiness.page().status(), 200);
        let (log, store) = (readiness.condition("log"), readiness.condition("store"));
        log.holds();
        store.fails("no response for 3 s");
        let page = readiness.page();
        assert_eq!((page.status().as_u16(), readiness.is_ready()), (503, false));
        let text = axum::body::to_bytes(page.into_body(), 1000).await.unwrap();
        assert_eq!(&text[..], b"store: no response for 3 s\n");
        store.holds();
        assert!(readiness.is_ready());
    }
}
