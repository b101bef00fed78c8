//! Finds out whether a store keeps deleted objects, as old versions or by soft delete.
//!
//! S3 and Azure say it in their responses to ordinary requests, which costs no request and no further permission. Google
//! says it only in the settings of the bucket; see [`crate::gcs`].

use std::sync::Arc;

use async_trait::async_trait;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService, ReqwestConnector,
};
use parking_lot::Mutex;

use crate::gcs::BucketSettings;

/// The source of the answer to [`crate::Bucket::keeps_deleted`].
#[derive(Clone)]
pub(crate) enum DeletedObjects {
    /// The store has no versions and no soft delete.
    Gone,
    Unknown,
    Watched(WatchedResponses),
    InSettings(Arc<BucketSettings>),
}

impl DeletedObjects {
    pub(crate) async fn are_kept(&self) -> Option<bool> {
        match self {
            DeletedObjects::Gone => Some(false),
            DeletedObjects::Unknown => None,
            DeletedObjects::Watched(responses) => responses.seen.lock().are_kept(),
            DeletedObjects::InSettings(settings) => settings.keep_deleted().await,
        }
    }

    /// Whether the storage class of the bucket is known to have a minimum storage duration.
    pub(crate) async fn are_in_cold_class(&self) -> bool {
        matches!(self, DeletedObjects::InSettings(settings) if settings.has_cold_class().await)
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) enum Dialect {
    S3,
    Azure,
}

/// The last responses of a store that told something. `None`: there was none yet.
#[derive(Debug, Clone, Copy, Default)]
struct Seen {
    keeps_versions: Option<bool>,
    soft_deletes: Option<bool>,
}

impl Seen {
    fn are_kept(self) -> Option<bool> {
        match (self.keeps_versions, self.soft_deletes) {
            (Some(true), _) | (_, Some(true)) => Some(true),
            (Some(false), Some(false)) => Some(false),
            _ => None,
        }
    }
}

/// Makes HTTP clients whose responses are looked at.
#[derive(Debug, Clone)]
pub(crate) struct WatchedResponses {
    dialect: Dialect,
    seen: Arc<Mutex<Seen>>,
}

impl WatchedResponses {
    pub(crate) fn new(dialect: Dialect) -> Self {
        let soft_deletes = match dialect {
            // S3 has versions only.
            Dialect::S3 => Some(false),
            Dialect::Azure => None,
        };
        WatchedResponses { dialect, seen: Arc::new(Mutex::new(Seen { soft_deletes, ..Seen::default() })) }
    }
}

impl HttpConnector for WatchedResponses {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<HttpClient> {
        let client = ReqwestConnector::default().connect(options)?;
        Ok(HttpClient::new(WatchedClient { client, responses: self.clone() }))
    }
}

#[derive(Debug)]
struct WatchedClient {
    client: HttpClient,
    responses: WatchedResponses,
}

#[async_trait]
impl HttpService for WatchedClient {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let method = request.method().clone();
        let query = request.uri().query().unwrap_or_default().to_owned();
        let has = |parameter: &str| query.split('&').any(|pair| pair.starts_with(parameter));
        let response = self.client.execute(request).await?;
        if !response.status().is_success() {
            return Ok(response);
        }
        let seen = &self.responses.seen;
        match (self.responses.dialect, method.as_str()) {
            // A deletion with an upload id ends an upload.
            (Dialect::S3, "DELETE") if !has("uploadId=") => {
                let marker = response.headers().get("x-amz-delete-marker");
                seen.lock().keeps_versions = Some(marker.is_some_and(|value| value == "true"));
            }
            // A part of a blob has no version.
            (Dialect::Azure, "PUT") if !has("comp=block&") && !has("blockid=") => {
                seen.lock().keeps_versions = Some(response.headers().contains_key("x-ms-version-id"));
            }
            // Deletions are sent in batches, and the body has the headers of each response.
            (Dialect::Azure, "POST") if has("comp=batch") => {
                let (head, body) = response.into_parts();
                let body = body.bytes().await?;
                if let Some(is_permanent) = permanently_deleted(&body) {
                    seen.lock().soft_deletes = Some(!is_permanent);
                }
                return Ok(HttpResponse::from_parts(head, body.into()));
            }
            _ => {}
        }
        Ok(response)
    }
}

/// Returns `None` if no part of the batch tells it, for example because the blobs did not exist.
fn permanently_deleted(batch: &[u8]) -> Option<bool> {
    let text = String::from_utf8_lossy(batch).to_ascii_lowercase();
    let (_, rest) = text.split_once("x-ms-delete-type-permanent:")?;
    Some(rest.trim_start().starts_with("true"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_of_azure_tells_whether_blobs_were_soft_deleted() {
        let batch =
            |header: &str| format!("--b\r\n\r\nHTTP/1.1 202 Accepted\r\n{header}\r\nx-ms-version: 2\r\n\r\n--b--");
        assert_eq!(permanently_deleted(batch("x-ms-delete-type-permanent: true").as_bytes()), Some(true));
        assert_eq!(permanently_deleted(batch("X-Ms-Delete-Type-Permanent:false").as_bytes()), Some(false));
        assert_eq!(permanently_deleted(batch("x-ms-request-id: 1").as_bytes()), None);
    }

    #[test]
    fn one_kind_of_copies_is_enough_and_both_must_be_absent() {
        let seen = |keeps_versions, soft_deletes| Seen { keeps_versions, soft_deletes }.are_kept();
        assert_eq!(seen(None, Some(true)), Some(true));
        assert_eq!(seen(Some(true), None), Some(true));
        assert_eq!(seen(Some(false), None), None);
        assert_eq!(seen(Some(false), Some(false)), Some(false));
    }
}
