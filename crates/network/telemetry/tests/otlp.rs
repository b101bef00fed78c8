//! Spans that arrive at an OTLP receiver.

use std::convert::Infallible;

use axum::body::Body;
use flamestore_telemetry::traces::{TraceSettings, Traces};
use http::{Request, Response};
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tower::{Layer, ServiceExt, service_fn};

struct Receiver(mpsc::UnboundedSender<ExportTraceServiceRequest>);

#[tonic::async_trait]
impl TraceService for Receiver {
    async fn export(
        &self,
        request: tonic::Request<ExportTraceServiceRequest>,
    ) -> Result<tonic::Response<ExportTraceServiceResponse>, tonic::Status> {
        let _ = self.0.send(request.into_inner());
        Ok(tonic::Response::new(Default::default()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn spans_are_sent_with_the_name_of_the_service() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let (sender, mut received) = mpsc::unbounded_channel();
    let routes = tonic::service::Routes::new(TraceServiceServer::new(Receiver(sender)));
    let server = tokio::spawn(async move { axum::serve(listener, routes.into_axum_router()).await });

    let settings = TraceSettings {
        enabled: true,
        otlp_endpoint: format!("http://{address}"),
        service: "flamestore-querier".into(),
        instance: "q-1".into(),
        version: "1.2.3".into(),
    };
    let traces = Traces::start(&settings, |_| None).unwrap();
    let answer = |_: Request<Body>| async { Ok::<_, Infallible>(Response::new(Body::empty())) };
    let response = traces.server().layer(service_fn(answer)).oneshot(Request::new(Body::empty())).await.unwrap();
    drop(response);
    tokio::task::spawn_blocking(move || traces.stop()).await.unwrap();

    let spans = received.recv().await.unwrap().resource_spans.remove(0);
    let attributes = spans.resource.unwrap().attributes;
    let named =
        |key: &str| attributes.iter().find(|a| a.key == key).map(|a| format!("{:?}", a.value)).unwrap_or_default();
    assert!(named("service.name").contains("flamestore-querier"), "{attributes:?}");
    assert!(named("service.instance.id").contains("q-1"), "{attributes:?}");
    assert_eq!(spans.scope_spans[0].spans[0].name, "GET /");
    server.abort();
}
