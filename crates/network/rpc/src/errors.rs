//! Maps faults to gRPC, Connect and HTTP errors. No other module does this.

mod details;
mod reference;

use std::borrow::Cow;
use std::error::Error;
use std::fmt::Write;
use std::sync::Arc;

use axum::body::Body;
use flamestore_model::{Fault, FaultId, Kind};
use http::header::{CONTENT_TYPE, HeaderName, HeaderValue, RETRY_AFTER, X_CONTENT_TYPE_OPTIONS};
use http::{HeaderMap, Response, StatusCode};
use tonic::{Code, Status};

pub use reference::reference_markdown;

use crate::json;

/// Header with the error id. gRPC responses have it as metadata.
pub const ERROR_HEADER: HeaderName = HeaderName::from_static(ERROR_NAME);
const ERROR_NAME: &str = "x-flamestore-error";

/// Default of `Retry-After`, in seconds.
const RETRY_AFTER_SECS: u32 = 1;
/// Maximum length of error messages. Longer ones are truncated.
const MAX_MESSAGE_BYTES: usize = 2048;

/// The status codes for a kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ErrorMapping {
    pub grpc: Code,
    pub connect: Code,
    /// Status of plain HTTP endpoints. Connect uses [`connect_http`] instead.
    pub http: StatusCode,
    /// Code in the JSON body of plain HTTP endpoints.
    pub word: &'static str,
    /// Whether the same request can succeed later.
    pub is_retryable: bool,
}

/// Returns the status codes for a kind of fault.
pub const fn error_mapping(kind: Kind) -> ErrorMapping {
    use StatusCode as S;
    let (grpc, http) = match kind {
        Kind::Invalid => (Code::InvalidArgument, S::BAD_REQUEST),
        Kind::Unprocessable => (Code::InvalidArgument, S::UNPROCESSABLE_ENTITY),
        Kind::TooLarge => (Code::ResourceExhausted, S::PAYLOAD_TOO_LARGE),
        Kind::Unauthenticated => (Code::Unauthenticated, S::UNAUTHORIZED),
        Kind::Forbidden => (Code::PermissionDenied, S::FORBIDDEN),
        Kind::NotFound => (Code::NotFound, S::NOT_FOUND),
        Kind::Conflict => (Code::AlreadyExists, S::CONFLICT),
        Kind::Limited => (Code::ResourceExhausted, S::TOO_MANY_REQUESTS),
        Kind::Unimplemented => (Code::Unimplemented, S::NOT_IMPLEMENTED),
        Kind::Unavailable => (Code::Unavailable, S::SERVICE_UNAVAILABLE),
        Kind::TimedOut => (Code::DeadlineExceeded, S::GATEWAY_TIMEOUT),
        Kind::Cancelled => (Code::Cancelled, connect_http(Code::Cancelled)),
        Kind::Corrupt => (Code::DataLoss, S::INTERNAL_SERVER_ERROR),
        Kind::Internal => (Code::Internal, S::INTERNAL_SERVER_ERROR),
    };
    let word = match kind {
        // Pyroscope answers `unknown` for a body that it cannot read.
        Kind::Unprocessable => "unknown",
        _ => connect_word(grpc),
    };
    let connect = match kind {
        // Alloy retries `resource_exhausted`, although the same request can never succeed.
        Kind::TooLarge => Code::InvalidArgument,
        _ => grpc,
    };
    ErrorMapping { grpc, connect, http, word, is_retryable: kind.invites_retry() }
}

/// The Connect name of a gRPC code.
pub const fn connect_word(code: Code) -> &'static str {
    match code {
        Code::Ok => "ok",
        Code::Cancelled => "canceled",
        Code::Unknown => "unknown",
        Code::InvalidArgument => "invalid_argument",
        Code::DeadlineExceeded => "deadline_exceeded",
        Code::NotFound => "not_found",
        Code::AlreadyExists => "already_exists",
        Code::PermissionDenied => "permission_denied",
        Code::ResourceExhausted => "resource_exhausted",
        Code::FailedPrecondition => "failed_precondition",
        Code::Aborted => "aborted",
        Code::OutOfRange => "out_of_range",
        Code::Unimplemented => "unimplemented",
        Code::Internal => "internal",
        Code::Unavailable => "unavailable",
        Code::DataLoss => "data_loss",
        Code::Unauthenticated => "unauthenticated",
    }
}

/// The HTTP status of a Connect error.
pub const fn connect_http(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::InvalidArgument | Code::FailedPrecondition | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Cancelled => match StatusCode::from_u16(499) {
            Ok(status) => status,
            Err(_) => StatusCode::BAD_REQUEST,
        },
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// Converts a fault to the response of an RPC handler. Logs it if it is an error of the server, so call this only once
/// for each fault.
pub fn to_status(fault: Fault) -> Status {
    log(&fault);
    let code = error_mapping(fault.kind).grpc;
    let message = client_message(&fault);
    let details = details::encode(&fault, code, &message, retry_after_secs(&fault));
    // Connect clients get this metadata as headers.
    let mut status = Status::with_details(code, message, details.into());
    status.metadata_mut().insert(ERROR_NAME, tonic::metadata::MetadataValue::from_static(fault.id.as_str()));
    if let Some(secs) = retry_after_secs(&fault) {
        status.metadata_mut().insert("retry-after", secs.into());
    }
    status
}

/// Converts a fault to the response of a plain HTTP handler. Logs it if it is an error of the server, so call this only
/// once for each fault.
pub fn plain_response(fault: Fault) -> Response<Body> {
    log(&fault);
    let row = error_mapping(fault.kind);
    let mut body = error_json(row.word, &client_message(&fault));
    body.push(b'\n');
    let mut response = json_response(row.http, body);
    let headers = response.headers_mut();
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(ERROR_HEADER, HeaderValue::from_static(fault.id.as_str()));
    if let Some(secs) = retry_after_secs(&fault) {
        headers.insert(RETRY_AFTER, secs.into());
    }
    with_fault(response, fault)
}

/// Attaches the fault that a response reports, for the observers of this process.
pub fn with_fault(mut response: Response<Body>, fault: Fault) -> Response<Body> {
    response.extensions_mut().insert(Arc::new(fault));
    response
}

/// Returns the error of a response in any protocol, if it has one in its head.
pub(crate) fn fault_of_response(response: &Response<Body>) -> Option<Fault> {
    if let Some(fault) = response.extensions().get::<Arc<Fault>>() {
        return Some(fault.again());
    }
    if let Some(status) = Status::from_header_map(response.headers()) {
        return (status.code() != Code::Ok).then(|| fault_of_status(&status));
    }
    let status = response.status();
    (!status.is_success()).then(|| Fault::invalid(format!("a header of the request is not accepted: {status}")))
}

fn fault_of_status(status: &Status) -> Fault {
    let id = match status.code() {
        // Only tonic's own errors lack details, and it has this code for a message that it cannot read.
        Code::Internal if status.details().is_empty() => FaultId::InvalidRequest,
        code => id_of(status).unwrap_or(FaultId::of_kind(kind_of(code))),
    };
    let message = status.message();
    Fault::of(id, message.strip_suffix(&format!(" ({})", id.as_str())).unwrap_or(message).to_owned())
}

fn id_of(status: &Status) -> Option<FaultId> {
    let id = status.metadata().get(ERROR_NAME)?;
    FaultId::ALL.iter().copied().find(|known| id == known.as_str())
}

/// Like [`plain_response`], for a protocol that carries only the message.
pub fn plain_message(fault: &Fault) -> String {
    log(fault);
    client_message(fault)
}

/// Returns the message for clients. It includes the error id if that is more specific than the status, because many
/// clients log only the message.
fn client_message(fault: &Fault) -> String {
    let message = shortened(&fault.message);
    if fault.id.is_general() { message.into_owned() } else { format!("{message} ({})", fault.id.as_str()) }
}

/// Removes the middle of a long message. Messages can quote the request, and gRPC sends each message in two headers,
/// whose size is limited.
fn shortened(message: &str) -> Cow<'_, str> {
    if message.len() <= MAX_MESSAGE_BYTES {
        return Cow::Borrowed(message);
    }
    let boundary = |at: usize| (at..message.len()).find(|at| message.is_char_boundary(*at)).unwrap_or(message.len());
    let (head, _) = message.split_at(boundary(MAX_MESSAGE_BYTES / 2));
    let (_, tail) = message.split_at(boundary(message.len() - MAX_MESSAGE_BYTES / 2));
    Cow::Owned(format!("{head} … {tail}"))
}

/// Returns the delay before a retry, or `None` if a retry cannot succeed.
fn retry_after_secs(fault: &Fault) -> Option<u32> {
    error_mapping(fault.kind).is_retryable.then(|| fault.again_after_secs.unwrap_or(RETRY_AFTER_SECS))
}

/// Adds an error id to errors that libraries return. It is the general id for the gRPC code.
pub(crate) fn name(code: Code, headers: &mut HeaderMap) {
    if code != Code::Ok {
        let id = HeaderValue::from_static(FaultId::of_kind(kind_of(code)).as_str());
        headers.entry(ERROR_HEADER).or_insert(id);
    }
}

fn kind_of(error: Code) -> Kind {
    match error {
        Code::Cancelled => Kind::Cancelled,
        Code::InvalidArgument | Code::FailedPrecondition => Kind::Invalid,
        // tonic uses both codes for messages that are too large.
        Code::OutOfRange | Code::ResourceExhausted => Kind::TooLarge,
        Code::DeadlineExceeded => Kind::TimedOut,
        Code::NotFound => Kind::NotFound,
        Code::AlreadyExists | Code::Aborted => Kind::Conflict,
        Code::PermissionDenied => Kind::Forbidden,
        Code::Unimplemented => Kind::Unimplemented,
        Code::Unavailable => Kind::Unavailable,
        Code::DataLoss => Kind::Corrupt,
        Code::Unauthenticated => Kind::Unauthenticated,
        Code::Ok | Code::Unknown | Code::Internal => Kind::Internal,
    }
}

/// Converts a gRPC status to a Connect error.
pub(crate) fn connect_response(status: &Status) -> Response<Body> {
    let code = connect_code(status);
    let mut response = json_response(connect_http(code), error_json(connect_word(code), status.message()));
    forward_metadata(status.metadata().as_ref(), response.headers_mut());
    name(status.code(), response.headers_mut());
    with_fault(response, fault_of_status(status))
}

/// gRPC has one code for rate limits and size limits. The error id tells them apart; tonic's own errors have none.
fn connect_code(status: &Status) -> Code {
    if status.code() != Code::ResourceExhausted {
        return status.code();
    }
    error_mapping(id_of(status).map_or(Kind::TooLarge, |id| id.entry().kind)).connect
}

/// Copies the metadata of a handler, without the headers of the gRPC protocol.
pub fn forward_metadata(from: &HeaderMap, to: &mut HeaderMap) {
    for (name, value) in from {
        let transport = matches!(name.as_str(), "content-type" | "content-length" | "date" | "te" | "trailer");
        if !transport && !name.as_str().starts_with("grpc-") {
            to.append(name.clone(), value.clone());
        }
    }
}

/// Returns a plain text response, for errors that occur before the protocol is known.
pub(crate) fn text_response(status: StatusCode, text: &'static str) -> Response<Body> {
    let mut response = Response::new(Body::from(text));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    response
}

pub(crate) fn empty_response(status: StatusCode, name: HeaderName, value: &'static str) -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response.headers_mut().insert(name, HeaderValue::from_static(value));
    response
}

fn json_response(status: StatusCode, body: Vec<u8>) -> Response<Body> {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn error_json(word: &str, message: &str) -> Vec<u8> {
    let mut body = Vec::with_capacity(message.len() + 48);
    body.extend_from_slice(b"{\"code\":\"");
    body.extend_from_slice(word.as_bytes());
    body.extend_from_slice(b"\",\"message\":\"");
    json::escape(message.as_bytes(), &mut body);
    body.extend_from_slice(b"\"}");
    body
}

/// Logs a fault with all causes. Unavailability is a warning. Errors of the client are not logged.
fn log(fault: &Fault) {
    match fault.kind {
        Kind::Internal | Kind::Corrupt => tracing::error!(kind = ?fault.kind, err = %chain(fault), "request failed"),
        Kind::Unavailable => tracing::warn!(kind = ?fault.kind, err = %chain(fault), "request refused"),
        _ => tracing::debug!(kind = ?fault.kind, err = %chain(fault), "request refused"),
    }
}

fn chain(fault: &Fault) -> String {
    let mut text = fault.to_string();
    let mut cause = fault.source();
    while let Some(error) = cause {
        // Writing to a string cannot fail.
        let _ = write!(text, ": {error}");
        cause = error.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    const KINDS: [Kind; 14] = [
        Kind::Invalid,
        Kind::Unprocessable,
        Kind::TooLarge,
        Kind::Unauthenticated,
        Kind::Forbidden,
        Kind::NotFound,
        Kind::Conflict,
        Kind::Limited,
        Kind::Unimplemented,
        Kind::Unavailable,
        Kind::TimedOut,
        Kind::Cancelled,
        Kind::Corrupt,
        Kind::Internal,
    ];

    #[test]
    fn connect_and_plain_http_have_the_same_status_except_for_two_kinds() {
        for kind in KINDS {
            let row = error_mapping(kind);
            let agree = connect_http(row.connect) == row.http;
            assert_eq!(agree, !matches!(kind, Kind::Unprocessable | Kind::TooLarge), "{kind:?}");
        }
    }

    #[test]
    fn only_retryable_errors_have_a_retry_delay() {
        for kind in KINDS {
            let again = matches!(kind, Kind::Limited | Kind::Unavailable);
            let fault = || Fault::new(kind, "x").again_after(7);
            for response in [plain_response(fault()), connect_response(&to_status(fault()))] {
                let after = response.headers().get(RETRY_AFTER).map(|v| v.to_str().unwrap());
                assert_eq!(after, again.then_some("7"), "{kind:?}");
            }
        }
    }

    #[test]
    fn every_error_has_its_id_on_every_protocol() {
        for id in FaultId::ALL {
            let fault = || Fault::of(*id, "x");
            let status = to_status(fault());
            assert!(status.metadata().get(ERROR_NAME).is_some_and(|v| v == id.as_str()));
            for response in [plain_response(fault()), connect_response(&status)] {
                assert_eq!(response.headers()[ERROR_HEADER], id.as_str());
            }
            assert_eq!(status.message() == "x", id.is_general(), "{}", status.message());
        }
        let foreign = connect_response(&Status::out_of_range("message too long"));
        assert_eq!(foreign.headers()[ERROR_HEADER], "too-large");
    }

    #[test]
    fn every_error_is_read_back_from_the_response_of_every_protocol() {
        for id in FaultId::ALL {
            let fault = || Fault::of(*id, "a message");
            let grpc = to_status(fault()).into_http();
            for response in [plain_response(fault()), connect_response(&to_status(fault())), grpc] {
                let read = fault_of_response(&response).unwrap();
                assert_eq!((read.id, &*read.message), (*id, "a message"));
            }
        }
        assert!(fault_of_response(&Status::ok("").into_http()).is_none());
    }

    #[test]
    fn long_messages_are_truncated_in_the_middle() {
        let long = format!("begin {} end", "ü".repeat(50_000));
        let said = shortened(&long);
        assert!(
            said.len() < MAX_MESSAGE_BYTES + 10 && said.starts_with("begin ü") && said.ends_with("ü end"),
            "{said}"
        );
        assert_eq!(shortened("short"), "short");
    }

    #[test]
    fn causes_are_logged_but_not_sent_to_clients() {
        let fault = Fault::internal("cannot read").caused_by(std::io::Error::other("disk gone"));
        assert_eq!(chain(&fault), "cannot read: disk gone");
        assert_eq!(to_status(fault).message(), "cannot read");
    }
}
