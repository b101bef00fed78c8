//! A client for version 1.0 of Prometheus remote write.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_server::Context;
use flamestore_server::outbound::Destination;
use http::StatusCode;
use http::header::RETRY_AFTER;
use prost::Message;

use crate::metrics::RecordingMetrics;

const TIMEOUT: Duration = Duration::from_secs(10);
/// A request ends at this number of samples, which is the default of Prometheus, or at this size before compression.
const BATCH_SAMPLES: usize = 2000;
const BATCH_BYTES: usize = 1 << 20;
/// The pauses before the retries of a request.
const BACKOFF: [Duration; 2] = [Duration::from_millis(250), Duration::from_secs(1)];
/// If `Retry-After` asks for a longer pause, the next evaluation repeats the request.
const MAX_PAUSE: Duration = Duration::from_secs(5);
/// Maximum length of a receiver's message in the log.
const MAX_MESSAGE_BYTES: usize = 512;

#[derive(Clone, PartialEq, Message)]
struct WriteRequest {
    #[prost(message, repeated, tag = "1")]
    timeseries: Vec<TimeSeries>,
}

#[derive(Clone, PartialEq, Message)]
struct TimeSeries {
    #[prost(message, repeated, tag = "1")]
    labels: Vec<Label>,
    #[prost(message, repeated, tag = "2")]
    samples: Vec<Sample>,
}

#[derive(Clone, PartialEq, Message)]
struct Label {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    value: String,
}

#[derive(Clone, PartialEq, Message)]
struct Sample {
    #[prost(double, tag = "1")]
    value: f64,
    #[prost(int64, tag = "2")]
    timestamp: i64,
}

/// The labels and values of series.
pub(super) type Samples<'a> = Box<dyn Iterator<Item = (BTreeMap<&'a str, &'a str>, f64)> + Send + 'a>;

/// The final answer of a receiver.
pub(super) enum Delivery {
    Accepted,
    /// The receiver will never accept some of the samples, for this reason.
    Rejected(String),
}

pub(super) struct RemoteWriter {
    context: Arc<Context>,
    destination: Destination,
}

impl RemoteWriter {
    /// Returns `None` if remote write is not configured.
    pub(super) fn new(context: &Arc<Context>) -> Result<Option<Self>, Fault> {
        let config = &context.config.recording;
        let Some(url) = config.destination() else { return Ok(None) };
        let destination = context
            .outbound
            .destination(url.expose(), config.credentials_file.as_deref(), TIMEOUT)
            .map_err(|fault| fault.at("remote write of recording rules"))?;
        Ok(Some(RemoteWriter { context: context.clone(), destination }))
    }

    /// Writes the samples of one window. A request never has samples of two windows: Prometheus drops a whole request
    /// for one sample that is out of order, so a repeated window would take new ones with it.
    ///
    /// # Errors
    /// Fails if the window must be written again later.
    pub(super) async fn write(
        &self,
        tenant: &TenantId,
        time_ms: i64,
        mut samples: Samples<'_>,
    ) -> Result<Delivery, Fault> {
        let mut delivery = Delivery::Accepted;
        while let Some((count, body)) = next_batch(time_ms, &mut samples)? {
            match self.send(tenant, body).await? {
                Delivery::Accepted => {
                    self.context
                        .metrics
                        .get::<RecordingMetrics>()
                        .series_sent_total
                        .with([tenant.as_str()])
                        .inc_by(count as u64);
                }
                rejected => delivery = rejected,
            }
        }
        Ok(delivery)
    }

    async fn send(&self, tenant: &TenantId, body: Bytes) -> Result<Delivery, Fault> {
        let mut backoff = BACKOFF.into_iter();
        loop {
            let (problem, asked_pause) = match self.post(tenant, body.clone()).await {
                Ok(response) if response.status().is_success() => return Ok(Delivery::Accepted),
                Ok(response) => {
                    let (status, pause) = (response.status(), retry_after(&response));
                    let problem = format!("{} answered {status}: {}", self.destination, message(response).await);
                    match status.as_u16() {
                        429 | 500.. => (problem, pause),
                        400 | 409 | 413 | 422 => return Ok(Delivery::Rejected(problem)),
                        // The address or the credentials are wrong. The window waits until they are corrected.
                        _ => return Err(Fault::unavailable(problem)),
                    }
                }
                Err(fault) if fault.kind == Kind::Unavailable => {
                    (format!("cannot reach {}: {fault}", self.destination), Duration::ZERO)
                }
                Err(fault) => return Err(fault),
            };
            match backoff.next().map(|pause| pause.max(asked_pause)) {
                Some(pause) if pause <= MAX_PAUSE => tokio::time::sleep(pause).await,
                _ => return Err(Fault::unavailable(problem)),
            }
        }
    }

    async fn post(&self, tenant: &TenantId, body: Bytes) -> Result<reqwest::Response, Fault> {
        let headers = [
            ("Content-Type", "application/x-protobuf"),
            ("Content-Encoding", "snappy"),
            ("X-Prometheus-Remote-Write-Version", "0.1.0"),
            ("X-Scope-OrgID", tenant.as_str()),
        ];
        let Context { clock, metrics, .. } = &*self.context;
        let started = clock.monotonic_nanos();
        let response = self.destination.post(&headers, body).await;
        let status = response.as_ref().ok().map(reqwest::Response::status);
        let status = status.as_ref().map_or("0", StatusCode::as_str);
        metrics
            .get::<RecordingMetrics>()
            .request_duration_seconds
            .with([status])
            .observe(clock.since(started).as_secs_f64());
        response
    }
}

/// Returns the number of samples and the body of the next request.
fn next_batch<'a>(
    timestamp: i64,
    samples: &mut impl Iterator<Item = (BTreeMap<&'a str, &'a str>, f64)>,
) -> Result<Option<(usize, Bytes)>, Fault> {
    let (mut timeseries, mut bytes) = (Vec::new(), 0);
    while timeseries.len() < BATCH_SAMPLES && bytes < BATCH_BYTES {
        let Some((labels, value)) = samples.next() else { break };
        let labels = labels.into_iter().map(|(name, value)| Label { name: name.into(), value: value.into() }).collect();
        let series = TimeSeries { labels, samples: vec![Sample { value, timestamp }] };
        bytes += series.encoded_len();
        timeseries.push(series);
    }
    let count = timeseries.len();
    if count == 0 {
        return Ok(None);
    }
    let body = snap::raw::Encoder::new().compress_vec(&WriteRequest { timeseries }.encode_to_vec());
    Ok(Some((count, body.map_err(|e| Fault::internal("cannot compress a remote write request").caused_by(e))?.into())))
}

fn retry_after(response: &reqwest::Response) -> Duration {
    let seconds = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
    Duration::from_secs(seconds.unwrap_or(0))
}

/// Returns the start of a response's body.
async fn message(mut response: reqwest::Response) -> String {
    let start = response.chunk().await.ok().flatten().unwrap_or_default();
    String::from_utf8_lossy(&start[..start.len().min(MAX_MESSAGE_BYTES)]).trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch_sizes(samples: usize, value: &str) -> Vec<usize> {
        let mut samples = std::iter::repeat_n((BTreeMap::from([("name", value)]), 1.0), samples);
        let batches = std::iter::from_fn(|| next_batch(7, &mut samples).unwrap());
        let decoded = |(count, body): (usize, Bytes)| {
            let body = snap::raw::Decoder::new().decompress_vec(&body).unwrap();
            assert_eq!(WriteRequest::decode(&*body).unwrap().timeseries.len(), count);
            count
        };
        batches.map(decoded).collect()
    }

    #[test]
    fn batches_are_bounded_by_samples_and_bytes() {
        assert!(batch_sizes(0, "a").is_empty());
        assert_eq!(batch_sizes(4001, "a"), [2000, 2000, 1]);
        assert_eq!(batch_sizes(5, &"a".repeat(600_000)), [2, 2, 1]);
    }
}
