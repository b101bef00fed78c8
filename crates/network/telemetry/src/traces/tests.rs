//! Spans of a request that passes two processes.

use std::convert::Infallible;
use std::sync::Arc;

use axum::body::Body;
use http::{Request, Response, StatusCode};
use opentelemetry::trace::{SpanId, SpanKind, Status};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use parking_lot::Mutex;
use tower::{Layer, Service, ServiceExt, service_fn};

use super::*;

const PARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

/// Keeps the exported spans. The exporter of the SDK needs its feature `testing`, which a release would then have too.
#[derive(Debug, Clone, Default)]
struct Exported(Arc<Mutex<Vec<SpanData>>>);

impl Exported {
    fn finished(&self) -> Vec<SpanData> {
        self.0.lock().clone()
    }
}

impl SpanExporter for Exported {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.0.lock().extend(batch);
        Ok(())
    }
}

fn recorded() -> (Traces, Exported) {
    let spans = Exported::default();
    (Traces::through(SdkTracerProvider::builder().with_simple_exporter(spans.clone()).build()), spans)
}

/// A front process that calls a back process, which answers with the headers that it got.
async fn call_through(front: &Traces, back: &Traces, path: &str) -> Response<Body> {
    let back = back.server().layer(service_fn(|request: Request<Body>| async move {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = match request.uri().path() {
            "/nowhere" => StatusCode::NOT_FOUND,
            "/broken" => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::OK,
        };
        *response.headers_mut() = request.headers().clone();
        Ok::<_, Infallible>(response)
    }));
    let client = front.client().layer(back);
    let mut front = front.server().layer(service_fn(move |request: Request<Body>| {
        let client = client.clone();
        async move {
            // The caller's header is not passed on by the handler, but by the layer.
            let inner = Request::builder().method(request.method()).uri(request.uri()).body(Body::empty()).unwrap();
            let response = in_current(client.oneshot(inner)).await?;
            Ok::<_, Infallible>(response.map(Body::new))
        }
    }));
    let request = Request::post(path).header("traceparent", PARENT).body(Body::empty()).unwrap();
    front.ready().await.unwrap().call(request).await.unwrap()
}

async fn read(response: Response<Body>) {
    axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
}

fn find(spans: &[SpanData], kind: SpanKind) -> &SpanData {
    spans.iter().find(|span| span.span_kind == kind).unwrap()
}

#[tokio::test]
async fn spans_of_both_processes_hang_together() {
    let (front, front_spans) = recorded();
    let (back, back_spans) = recorded();
    read(call_through(&front, &back, "/push.v1.PusherService/Push").await).await;
    let front = front_spans.finished();
    let back = back_spans.finished();
    assert_eq!((front.len(), back.len()), (2, 1));
    let outer = find(&front, SpanKind::Server);
    let call = find(&front, SpanKind::Client);
    let inner = &back[0];
    assert_eq!(outer.parent_span_id, SpanId::from_hex("b7ad6b7169203331").unwrap());
    assert_eq!(call.parent_span_id, outer.span_context.span_id());
    assert_eq!(inner.parent_span_id, call.span_context.span_id());
    for span in [outer, call, inner] {
        assert_eq!(span.span_context.trace_id().to_string(), "0af7651916cd43dd8448eb211c80319c");
        assert_eq!(span.name, "push.v1.PusherService/Push");
    }
}

#[tokio::test]
async fn errors_are_marked_and_unknown_paths_make_no_names() {
    let (front, front_spans) = recorded();
    let (back, back_spans) = recorded();
    read(call_through(&front, &back, "/broken").await).await;
    read(call_through(&front, &back, "/nowhere").await).await;
    read(call_through(&front, &back, "/ready").await).await;
    let back = back_spans.finished();
    assert_eq!(back.iter().map(|span| &*span.name).collect::<Vec<_>>(), ["POST /broken", "POST"]);
    assert!(matches!(back[0].status, Status::Error { .. }) && back[1].status == Status::Unset);
    assert!(front_spans.finished().iter().all(|span| span.end_time >= span.start_time));
}

#[tokio::test]
async fn the_span_ends_with_the_body_or_when_the_caller_goes_away() {
    let (traces, spans) = recorded();
    let response = call_through(&Traces::off(), &traces, "/x").await;
    assert!(spans.finished().is_empty());
    drop(response);
    assert_eq!(spans.finished().len(), 1);

    let mut never =
        traces.server().layer(service_fn(|_: Request<Body>| std::future::pending::<Result<_, Infallible>>()));
    drop(never.call(Request::new(Body::empty())));
    assert_eq!(spans.finished().len(), 2);
}

#[tokio::test]
async fn without_an_exporter_the_callers_context_is_passed_on() {
    let response = call_through(&Traces::off(), &Traces::off(), "/x").await;
    assert_eq!(response.headers()["traceparent"], PARENT);
}

#[test]
fn nothing_is_sent_unless_an_address_is_given() {
    let on = TraceSettings { enabled: true, ..TraceSettings::default() };
    let at = TraceSettings { otlp_endpoint: "http://tempo:4317".into(), ..on.clone() };
    let none: &[(&str, &str)] = &[];
    for (settings, variables, expected) in [
        (&on, none, false),
        (&at, none, true),
        (&TraceSettings { enabled: false, ..at.clone() }, none, false),
        (&on, &[("OTEL_EXPORTER_OTLP_ENDPOINT", "http://tempo:4317")], true),
        (&on, &[("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://tempo:4317")], true),
        (&on, &[("OTEL_EXPORTER_OTLP_ENDPOINT", "")], false),
        (&at, &[("OTEL_SDK_DISABLED", "true")], false),
        (&at, &[("OTEL_TRACES_EXPORTER", "none")], false),
    ] {
        let env = |name: &str| variables.iter().find(|(n, _)| *n == name).map(|(_, value)| (*value).to_owned());
        assert_eq!(wanted(settings, &env), expected, "{settings:?} {variables:?}");
    }
}
