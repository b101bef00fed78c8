//! A receiver of Prometheus remote write, and helpers for tests of recording rules.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};

use axum::body::Bytes;
use flamestore_proto::types::v1::LabelPair;
use http::{HeaderMap, StatusCode};
use prost::Message;
use tokio::net::TcpListener;
use tokio::runtime::Runtime;

use crate::{Client, until};

/// The selector of CPU profiles.
pub const CPU_MATCHER: &str = r#"{__profile_type__="process_cpu:cpu:nanoseconds:cpu:nanoseconds"}"#;
/// With these flags, rules store their progress but do not yet evaluate the profiles of the last minutes. A restart
/// with [`NO_DELAY`] then evaluates them, however slow the machine is.
pub const DELAYED: [&str; 3] = [
    "-tenant-settings.recording-rules.enabled=true",
    "-recording-rules.evaluation-interval=2s",
    "-recording-rules.evaluation-delay=3m",
];
pub const NO_DELAY: &str = "-recording-rules.evaluation-delay=0s";

#[derive(Message)]
struct Request {
    #[prost(message, repeated, tag = "1")]
    series: Vec<Series>,
}

#[derive(Message)]
struct Series {
    #[prost(message, repeated, tag = "1")]
    labels: Vec<LabelPair>,
    #[prost(message, repeated, tag = "2")]
    points: Vec<Point>,
}

#[derive(Message)]
struct Point {
    #[prost(double, tag = "1")]
    value: f64,
    #[prost(int64, tag = "2")]
    time_ms: i64,
}

#[derive(Default)]
struct Received {
    /// `None` accepts requests.
    refusal: Option<StatusCode>,
    headers: HeaderMap,
    samples: Vec<(String, i64, f64)>,
}

/// A running receiver. It keeps every sample, also duplicates.
pub struct WriteReceiver {
    address: SocketAddr,
    received: Arc<Mutex<Received>>,
    _runtime: Runtime,
}

impl WriteReceiver {
    pub fn start() -> WriteReceiver {
        let runtime = Runtime::new().expect("a runtime");
        let received = Arc::<Mutex<Received>>::default();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a port");
        let (address, shared) = (listener.local_addr().expect("an address"), received.clone());
        let write = async move |headers: HeaderMap, body: Bytes| shared.lock().expect("a lock").add(headers, &body);
        let routes = axum::Router::new().route("/api/v1/write", axum::routing::post(write));
        runtime.spawn(axum::serve(listener, routes).into_future());
        WriteReceiver { address, received, _runtime: runtime }
    }

    pub fn addr(&self) -> SocketAddr {
        self.address
    }

    fn received(&self) -> MutexGuard<'_, Received> {
        self.received.lock().expect("a lock")
    }

    /// Answers all further requests with a status, or accepts them again.
    pub fn refuse_with(&self, status: Option<u16>) {
        self.received().refusal = status.map(|status| StatusCode::from_u16(status).expect("a status"));
    }

    /// Returns a header of the last request.
    pub fn header(&self, name: &str) -> String {
        self.received().headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default().to_owned()
    }

    /// Returns the accepted samples, sorted, as `labels seconds value`. Times are relative to `origin`.
    pub fn samples(&self, origin: i64) -> Vec<String> {
        let line = |(labels, ms, value): &(String, i64, f64)| format!("{labels} {} {value}", ms / 1000 - origin);
        let mut lines: Vec<String> = self.received().samples.iter().map(line).collect();
        lines.sort();
        lines
    }
}

impl Received {
    fn add(&mut self, headers: HeaderMap, body: &[u8]) -> StatusCode {
        self.headers = headers;
        if let Some(status) = self.refusal {
            return status;
        }
        let body = snap::raw::Decoder::new().decompress_vec(body).expect("snappy");
        for series in Request::decode(&*body).expect("protobuf").series {
            let labels: Vec<_> = series.labels.iter().map(|label| format!("{}={}", label.name, label.value)).collect();
            self.samples.extend(series.points.iter().map(|point| (labels.join(","), point.time_ms, point.value)));
        }
        StatusCode::NO_CONTENT
    }
}

/// Returns the flag that sends the results of rules to an address, which may start with `user:password@`.
pub fn write_to(address: impl std::fmt::Display) -> String {
    format!("-compaction-worker.metrics-exporter.remote-write-address=http://{address}/api/v1/write")
}

/// Returns the value of the first series of `flamestore_recording_rule_<name>` whose labels contain `label`.
pub fn rule_metric(client: &Client, name: &str, label: &str) -> Result<f64, String> {
    let (metrics, start) = (client.get("/metrics")?, format!("flamestore_recording_rule_{name}{{"));
    let line = metrics.lines().find(|line| line.starts_with(&start) && line.contains(label));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).ok_or_else(|| format!("no {name} with {label}"))
}

/// Waits until the process has written all due windows of a tenant and stored the progress.
#[track_caller]
pub fn wait_until_recorded(client: &Client) {
    until("all due windows", || match rule_metric(client, "lag_seconds", "")? {
        0.0 => Ok(()),
        lag => Err(format!("a lag of {lag} s")),
    });
}
