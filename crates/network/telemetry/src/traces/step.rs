//! Spans of steps within the process.

use std::time::{Duration, UNIX_EPOCH};

use flamestore_clock::Clock;
use opentelemetry::KeyValue;
use opentelemetry::trace::{Span, Tracer};

use super::Traces;
use crate::metrics::gauge;

impl Traces {
    /// Records a step that has just ended, as a child of the current request if there is one.
    pub fn step(&self, name: &'static str, clock: &dyn Clock, took: Duration, counts: &[(&'static str, u64)]) {
        let Some(sending) = &self.sending else { return };
        let end = UNIX_EPOCH + Duration::from_nanos(clock.now_nanos().unsigned_abs());
        let attributes = counts.iter().map(|(key, count)| KeyValue::new(*key, gauge(*count)));
        let span = sending.tracer.span_builder(name).with_start_time(end - took).with_attributes(attributes);
        span.start(&sending.tracer).end_with_timestamp(end);
    }
}
