//! The client for OTLP over HTTP: the one that the rest of the process uses.

use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use http::{Request, Response};
use opentelemetry_http::{HttpClient, HttpError};
use tokio::runtime::Handle;

/// Spans are sent from a thread without a runtime, and the client needs one.
#[derive(Debug)]
pub(super) struct OtlpHttpClient {
    client: reqwest::Client,
    runtime: Handle,
}

impl OtlpHttpClient {
    #[expect(deprecated, reason = "ring has no post-quantum key exchange, but is much smaller to compile than AWS-LC")]
    pub(super) fn new(timeout: Duration) -> Result<Self, String> {
        let runtime = Handle::try_current().map_err(|e| e.to_string())?;
        // If another part of the process has chosen a TLS implementation, that holds.
        drop(rustls::crypto::ring::default_provider().install_default());
        let client = reqwest::Client::builder().timeout(timeout).build().map_err(|e| e.to_string())?;
        Ok(OtlpHttpClient { client, runtime })
    }
}

#[async_trait]
impl HttpClient for OtlpHttpClient {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let client = self.client.clone();
        self.runtime.spawn(async move { client.send_bytes(request).await }).await?
    }
}
