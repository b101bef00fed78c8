//! The queue of queries.

use flamestore_tasks::QueueObserver;
use flamestore_telemetry::metrics::{gauge, metrics};

metrics! {
    pub(crate) struct QueueMetrics("server") {
        /// Queries in progress.
        in_progress: Gauge = "pyroscope_query_frontend_queries_in_progress";
        /// Queries waiting in the queue.
        queue_length: Gauge = "pyroscope_query_scheduler_queue_length";
        /// Time that queries waited in the queue.
        queue_duration_seconds: Histogram = "pyroscope_query_scheduler_queue_duration_seconds", quick_seconds;
    }
}

impl QueueObserver for QueueMetrics {
    fn busy(&self, running: usize, waiting: usize) {
        self.in_progress.set(gauge(running));
        self.queue_length.set(gauge(waiting));
    }

    fn waited(&self, seconds: f64) {
        self.queue_duration_seconds.observe(seconds);
    }
}
