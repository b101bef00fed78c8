//! The settings of a bucket that decide what happens to deleted objects.

use std::time::Duration;

use object_store::ClientOptions;
use object_store::client::{HttpClient, HttpConnector, HttpRequest, HttpRequestBody, ReqwestConnector};
use object_store::gcp::GcpCredentialProvider;
use serde::Deserialize;

/// Maximum wait for a response. The settings are only information.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Reads the settings with the JSON API, because the XML API does not have them.
pub(crate) struct BucketSettings {
    url: String,
    client: HttpClient,
    credentials: GcpCredentialProvider,
}

/// The settings, as far as they are needed. Absent ones are off.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Settings {
    versioning: Versioning,
    soft_delete_policy: SoftDeletePolicy,
    storage_class: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Versioning {
    enabled: bool,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct SoftDeletePolicy {
    /// The API writes 64-bit numbers as strings.
    retention_duration_seconds: String,
}

impl Settings {
    fn keep_deleted(&self) -> bool {
        self.versioning.enabled || !matches!(self.soft_delete_policy.retention_duration_seconds.as_str(), "" | "0")
    }
}

impl BucketSettings {
    pub(super) fn new(
        api: &str,
        bucket: &str,
        options: &ClientOptions,
        credentials: GcpCredentialProvider,
    ) -> object_store::Result<Self> {
        let client = ReqwestConnector::default().connect(options)?;
        let url = format!("{api}/storage/v1/b/{bucket}?fields=versioning,softDeletePolicy,storageClass");
        Ok(BucketSettings { url, client, credentials })
    }

    pub(crate) async fn keep_deleted(&self) -> Option<bool> {
        Some(self.get().await?.keep_deleted())
    }

    pub(crate) async fn has_cold_class(&self) -> bool {
        self.get().await.is_some_and(|settings| matches!(&*settings.storage_class, "NEARLINE" | "COLDLINE" | "ARCHIVE"))
    }

    /// Returns `None` if the settings cannot be read, usually because `storage.buckets.get` is not granted.
    async fn get(&self) -> Option<Settings> {
        match tokio::time::timeout(TIMEOUT, self.read()).await {
            Ok(Ok(settings)) => Some(settings),
            Ok(Err(cause)) => {
                tracing::debug!(%cause, "the settings of the bucket cannot be read");
                None
            }
            Err(_) => None,
        }
    }

    async fn read(&self) -> Result<Settings, Box<dyn std::error::Error + Send + Sync>> {
        let credential = self.credentials.get_credential().await?;
        let mut request = HttpRequest::new(HttpRequestBody::empty());
        *request.uri_mut() = self.url.parse()?;
        request.headers_mut().insert("authorization", format!("Bearer {}", credential.bearer).parse()?);
        let response = self.client.execute(request).await?;
        if !response.status().is_success() {
            return Err(response.status().to_string().into());
        }
        Ok(serde_json::from_slice(&response.into_body().bytes().await?)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn soft_delete_and_versioning_keep_objects() {
        let keep = |json: &str| serde_json::from_str::<Settings>(json).unwrap().keep_deleted();
        assert!(keep(r#"{"softDeletePolicy": {"retentionDurationSeconds": "604800"}}"#));
        assert!(keep(r#"{"versioning": {"enabled": true}, "softDeletePolicy": {"retentionDurationSeconds": "0"}}"#));
        assert!(!keep(r#"{"versioning": {"enabled": false}, "softDeletePolicy": {"retentionDurationSeconds": "0"}}"#));
        assert!(!keep("{}"));
    }
}
