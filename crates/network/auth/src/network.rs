//! The requests to issuers of JWTs. The process sends them, because this crate knows no network.

use std::pin::Pin;
use std::sync::Arc;

use http::StatusCode;

/// Sends a request, or returns the reason for its failure. It must limit the time and the size of the response.
pub type CallIssuer = Arc<dyn Fn(IssuerRequest) -> PendingResponse + Send + Sync>;
type PendingResponse = Pin<Box<dyn Future<Output = Result<IssuerResponse, String>> + Send>>;

/// It has no `Debug`, because each field can have a secret.
pub struct IssuerRequest {
    pub url: String,
    pub authorization: Option<String>,
    /// The URL-encoded body of a POST. Without it, the request is a GET.
    pub form: Option<String>,
}

impl IssuerRequest {
    pub(crate) fn get(url: &str) -> Self {
        IssuerRequest { url: url.to_owned(), authorization: None, form: None }
    }
}

pub struct IssuerResponse {
    pub status: StatusCode,
    pub body: Vec<u8>,
}

impl IssuerResponse {
    /// Returns the body of a success.
    pub(crate) fn into_body(self) -> Result<Vec<u8>, String> {
        if self.status.is_success() { Ok(self.body) } else { Err(format!("the server answers {}", self.status)) }
    }
}
