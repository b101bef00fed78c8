//! gRPC methods that receive the encoded message, so that they can decode it within the request's memory budget.

use std::convert::Infallible;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::{Buf, BufMut, Bytes};
use futures::future::BoxFuture;
use http::HeaderMap;
use tonic::body::Body;
use tonic::codec::{CompressionEncoding, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::metadata::MetadataMap;
use tonic::server::{Grpc, NamedService, UnaryService};
use tonic::{Code, Request, Response, Status};
use tower::Service;

use crate::push::Distributor;
use crate::receipt::PushReceipt;

/// A gRPC service with one method, which receives and returns encoded messages.
pub trait RawMethod: Clone + Send + Sync + From<Arc<Distributor>> + 'static {
    const SERVICE: &'static str;
    /// Path of the method.
    const PATH: &'static str;

    /// Handles a request. Returns the encoded response, with the result of the upload in its metadata.
    fn handle(self, message: Request<Bytes>) -> BoxFuture<'static, Result<Response<Bytes>, Status>>;
}

/// Serves a [`RawMethod`] with tonic.
#[derive(Clone)]
pub struct RawService<T> {
    method: T,
    max_message_bytes: usize,
}

impl<T: RawMethod> RawService<T> {
    /// `max_message_bytes` is the maximum size of an uncompressed message. It applies to all tenants.
    pub fn new(distributor: Arc<Distributor>, max_message_bytes: usize) -> Self {
        RawService { method: distributor.into(), max_message_bytes }
    }
}

impl<T: RawMethod> NamedService for RawService<T> {
    const NAME: &'static str = T::SERVICE;
}

impl<T: RawMethod> Service<http::Request<Body>> for RawService<T> {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        let RawService { method, max_message_bytes } = self.clone();
        Box::pin(async move {
            if request.uri().path() != T::PATH {
                return Ok(Status::new(Code::Unimplemented, "unknown method").into_http());
            }
            let mut grpc = Grpc::new(BytesCodec)
                .accept_compressed(CompressionEncoding::Gzip)
                .send_compressed(CompressionEncoding::Gzip)
                .max_decoding_message_size(max_message_bytes);
            Ok(grpc.unary(Unary(method), request).await)
        })
    }
}

/// Adapts a [`RawMethod`] to tonic.
struct Unary<T>(T);

impl<T: RawMethod> UnaryService<Bytes> for Unary<T> {
    type Response = Bytes;
    type Future = BoxFuture<'static, Result<Response<Bytes>, Status>>;

    fn call(&mut self, message: Request<Bytes>) -> Self::Future {
        self.0.clone().handle(message)
    }
}

/// A codec that does not change the bytes.
#[derive(Debug, Clone, Copy, Default)]
struct BytesCodec;

impl tonic::codec::Codec for BytesCodec {
    type Encode = Bytes;
    type Decode = Bytes;
    type Encoder = BytesCodec;
    type Decoder = BytesCodec;

    fn encoder(&mut self) -> BytesCodec {
        BytesCodec
    }

    fn decoder(&mut self) -> BytesCodec {
        BytesCodec
    }
}

impl Encoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn encode(&mut self, message: Bytes, buffer: &mut EncodeBuf<'_>) -> Result<(), Status> {
        buffer.put(message);
        Ok(())
    }
}

impl Decoder for BytesCodec {
    type Item = Bytes;
    type Error = Status;

    fn decode(&mut self, buffer: &mut DecodeBuf<'_>) -> Result<Option<Bytes>, Status> {
        Ok(Some(buffer.copy_to_bytes(buffer.remaining())))
    }
}

/// Creates a response with the result of the upload in its metadata.
pub(crate) fn response(message: Bytes, receipt: &PushReceipt) -> Response<Bytes> {
    let mut headers = HeaderMap::new();
    receipt.add_headers(&mut headers);
    let mut response = Response::new(message);
    *response.metadata_mut() = MetadataMap::from_headers(headers);
    response
}
