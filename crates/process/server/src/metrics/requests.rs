//! Requests by route, and connections.

use std::any::Any;

use flamestore_rpc::{ObservedRequest, RequestObserver};
use flamestore_telemetry::metrics::{Gauge, gauge, metrics, route};

use crate::listeners::OpenConnections;

metrics! {
    pub(crate) struct RequestMetrics("server") {
        /// Time from the request headers to the end of the response.
        request_duration_seconds: Histogram["method", route("route"), "status_code", "ws"] =
            "pyroscope_request_duration_seconds", request_seconds;
        /// Requests of clients, by the role that their route needs: `writer` for pushes, and `reader` for queries. A gRPC call counts
        /// with the HTTP status that corresponds to its own.
        requests_total: Counter["role", route("route"), "status_code"] = "flamestore_requests_total";
        /// Size of request bodies as received.
        request_message_bytes: Histogram["method", route("route")] = "pyroscope_request_message_bytes", message_bytes;
        /// Size of response bodies as sent.
        response_message_bytes: Histogram["method", route("route")] = "pyroscope_response_message_bytes", message_bytes;
        /// Requests in progress.
        inflight_requests: Gauge["method", route("route")] = "pyroscope_inflight_requests";
        /// Open connections.
        tcp_connections: Gauge["protocol"] = "pyroscope_tcp_connections";
        /// Connections that a port may have, by its share of the memory and the files.
        port_connection_limit: Gauge["port"] = "flamestore_port_connection_limit";
        /// Requests that a full port has `refused`, and connections that have `waited` for a slot.
        port_full_total: Counter["port", "result"] = "flamestore_port_full_total";
        /// Query duration.
        query_duration_seconds: Histogram[route("method")] =
            "pyroscope_query_frontend_duration_seconds", request_seconds;
    }
}

impl RequestMetrics {
    pub(crate) fn update_connections(&self, open: &OpenConnections) {
        for (protocol, connections) in [("http", open.http()), ("grpc", open.grpc())] {
            self.tcp_connections.with([protocol]).set(gauge(connections));
        }
        for report in open.take_reports() {
            self.port_connection_limit.with([report.port]).set(gauge(report.max_connections));
            self.port_full_total.with([report.port, "refused"]).inc_by(report.refused_requests);
            self.port_full_total.with([report.port, "waited"]).inc_by(report.waited_connections);
        }
    }
}

impl RequestObserver for RequestMetrics {
    fn started(&self, method: &str, route: &str) -> Box<dyn Any + Send + Sync> {
        let in_flight = self.inflight_requests.with([method_label(method), route]);
        in_flight.inc();
        Box::new(InFlight(in_flight))
    }

    fn finished(&self, request: &ObservedRequest<'_>) {
        let (method, route) = (method_label(request.method), request.route);
        self.request_duration_seconds.with([method, route, request.status_code, "false"]).observe(request.seconds);
        if let Some(access) = request.access {
            self.requests_total.with([access.as_str(), route, request.outcome.as_str()]).inc();
        }
        self.request_message_bytes.with([method, route]).observe(request.bytes_in as f64);
        self.response_message_bytes.with([method, route]).observe(request.bytes_out as f64);
        if route.contains("querier") || route.contains("render") {
            self.query_duration_seconds.with([route]).observe(request.seconds);
        }
    }
}

struct InFlight(Gauge);

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// Returns the label value for a method. Unknown methods share one, because clients could create many series otherwise.
fn method_label(method: &str) -> &str {
    if matches!(method, "GET" | "POST" | "gRPC") { method } else { "other" }
}
