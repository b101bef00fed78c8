//! Traces of the process itself: one span for each request that it answers and each call that it makes, sent by OTLP.
//!
//! [`Traces::server`] and [`Traces::client`] are tower layers. They take the W3C trace context from requests and pass it on, also
//! when this process sends no spans. A call that is made in a task of its own needs [`in_current`] around that task.

mod body;
mod client;
mod http_client;
mod propagation;
mod server;
mod step;

use std::fmt;
use std::future::Future;
use std::time::Duration;

use flamestore_model::Fault;
use opentelemetry::KeyValue;
use opentelemetry::trace::{FutureExt, TraceContextExt, TracerProvider};
use opentelemetry_otlp::{Protocol, SpanExporter, WithExportConfig, WithHttpConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{SdkTracer, SdkTracerProvider};

pub use body::TracedBody;
pub use client::{TraceClient, TraceClientLayer};
use http_client::OtlpHttpClient;
pub use server::{TraceServer, TraceServerLayer};

/// For a request to the receiver of traces.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether traces are sent, their receiver, and the service that they name.
#[derive(Debug, Clone, Default)]
pub struct TraceSettings {
    pub enabled: bool,
    /// An OTLP gRPC endpoint; empty = what the environment says.
    pub otlp_endpoint: String,
    /// `service.name`, unless the environment names another one.
    pub service: String,
    pub instance: String,
    pub version: String,
}

/// The traces of a process. Cheap to clone.
#[derive(Clone, Default)]
pub struct Traces {
    sending: Option<Sending>,
}

#[derive(Clone)]
struct Sending {
    provider: SdkTracerProvider,
    tracer: SdkTracer,
}

impl Traces {
    /// Sends nothing, and passes the context of callers on.
    pub fn off() -> Self {
        Traces::default()
    }

    /// Sends spans if the settings or the standard variables `OTEL_EXPORTER_OTLP_ENDPOINT` or
    /// `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT` say where to. The other variables of the standard hold too. Needs a tokio runtime.
    ///
    /// # Errors
    /// If the endpoint of the settings cannot be used. Variables that cannot be used cause only a warning, because
    /// platforms set them for all programs alike.
    pub fn start(settings: &TraceSettings, env: impl Fn(&str) -> Option<String>) -> Result<Self, Fault> {
        if !wanted(settings, &env) {
            return Ok(Traces::off());
        }
        if settings.otlp_endpoint.starts_with("https:") {
            return Err(Fault::invalid(
                "tracing.otlp_endpoint is for gRPC without TLS; for HTTPS set OTEL_EXPORTER_OTLP_ENDPOINT",
            ));
        }
        if !settings.otlp_endpoint.is_empty() && settings.otlp_endpoint.parse::<http::Uri>().is_err() {
            return Err(Fault::invalid("tracing.otlp_endpoint is not a URL such as http://tempo:4317"));
        }
        let exporter = match exporter(settings, &env) {
            Ok(exporter) => exporter,
            Err(error) => {
                tracing::warn!(%error, "tracing is off: the OTEL_EXPORTER_OTLP_* variables are not supported");
                return Ok(Traces::off());
            }
        };
        let mut resource = Resource::builder().with_attributes([
            KeyValue::new("service.instance.id", settings.instance.clone()),
            KeyValue::new("service.version", settings.version.clone()),
        ]);
        if env("OTEL_SERVICE_NAME").is_none_or(|name| name.is_empty()) {
            resource = resource.with_service_name(settings.service.clone());
        }
        let provider = SdkTracerProvider::builder().with_batch_exporter(exporter).with_resource(resource.build());
        Ok(Traces::through(provider.build()))
    }

    fn through(provider: SdkTracerProvider) -> Self {
        let tracer = provider.tracer("flamestore");
        Traces { sending: Some(Sending { provider, tracer }) }
    }

    pub fn are_sent(&self) -> bool {
        self.sending.is_some()
    }

    /// For the service that answers requests.
    pub fn server(&self) -> TraceServerLayer {
        TraceServerLayer::new(self.tracer())
    }

    /// For gRPC and HTTP clients.
    pub fn client(&self) -> TraceClientLayer {
        TraceClientLayer::new(self.tracer())
    }

    /// Sends what is left. Blocks until that is done or has taken too long.
    pub fn stop(&self) {
        if let Some(sending) = &self.sending
            && let Err(error) = sending.provider.shutdown()
        {
            tracing::warn!(%error, "the last spans may be lost");
        }
    }

    fn tracer(&self) -> Option<SdkTracer> {
        self.sending.as_ref().map(|sending| sending.tracer.clone())
    }
}

impl fmt::Debug for Traces {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Traces").field("sent", &self.are_sent()).finish()
    }
}

/// Makes calls inside the future part of the current request's trace. For futures that are spawned.
pub fn in_current<F: Future>(future: F) -> impl Future<Output = F::Output> {
    future.with_current_context()
}

/// Whether the current request belongs to a trace that is recorded.
pub fn is_sampled() -> bool {
    opentelemetry::Context::map_current(|context| context.span().span_context().is_sampled())
}

/// By gRPC to the address of the settings, else as the standard variables say: by HTTP unless they name gRPC.
fn exporter(settings: &TraceSettings, env: &impl Fn(&str) -> Option<String>) -> Result<SpanExporter, String> {
    let builder = SpanExporter::builder();
    if !settings.otlp_endpoint.is_empty() {
        return builder.with_tonic().with_endpoint(&settings.otlp_endpoint).build().map_err(|e| e.to_string());
    }
    let set = |name: &str| env(name).filter(|value| !value.is_empty());
    let protocol = set("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL").or_else(|| set("OTEL_EXPORTER_OTLP_PROTOCOL"));
    let endpoint = set("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").or_else(|| set("OTEL_EXPORTER_OTLP_ENDPOINT"));
    match protocol.as_deref() {
        Some("grpc") if endpoint.is_some_and(|url| url.starts_with("https:")) => {
            Err("an https:// endpoint needs the protocol http/protobuf, not grpc".to_owned())
        }
        Some("grpc") => builder.with_tonic().build().map_err(|e| e.to_string()),
        // HTTP receivers accept protobuf on the same port as JSON.
        None | Some("http/protobuf" | "http/json") => {
            let timeout = set("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT").or_else(|| set("OTEL_EXPORTER_OTLP_TIMEOUT"));
            let timeout = timeout.and_then(|ms| ms.parse().ok()).map_or(DEFAULT_TIMEOUT, Duration::from_millis);
            let client = OtlpHttpClient::new(timeout)?;
            let builder = builder.with_http().with_protocol(Protocol::HttpBinary).with_http_client(client);
            builder.build().map_err(|e| e.to_string())
        }
        Some(other) => Err(format!("the protocol is grpc or http/protobuf, not {other:?}")),
    }
}

fn wanted(settings: &TraceSettings, env: &impl Fn(&str) -> Option<String>) -> bool {
    let is = |name: &str, word: &str| env(name).is_some_and(|value| value.trim().eq_ignore_ascii_case(word));
    let is_set = |name: &str| env(name).is_some_and(|value| !value.is_empty());
    let endpoint = !settings.otlp_endpoint.is_empty()
        || is_set("OTEL_EXPORTER_OTLP_ENDPOINT")
        || is_set("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
    settings.enabled && endpoint && !is("OTEL_SDK_DISABLED", "true") && !is("OTEL_TRACES_EXPORTER", "none")
}

#[cfg(test)]
mod tests;
