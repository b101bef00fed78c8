//! Settings of the bucket.

use std::path::PathBuf;

use crate::key::{active, ours};
use crate::setting::{Secret, at_least_one, section};

section! {
    /// The bucket.
    pub struct StorageSection {
        /// Object store for blocks.
        backend: Backend = "filesystem", active("storage.backend", "storage.backend")
            .one_of(&["filesystem", "s3", "gcs", "azure"]), backend;
        /// Prefix of every object key. `-storage.storage-prefix` sets it too.
        prefix: String = "", active("storage.prefix", "storage.prefix").also(&["storage.storage_prefix"]),
            |text: String| Ok(text.trim_matches('/').into());
        /// Directory of the blocks.
        filesystem_dir: PathBuf = "./data-shared", active("storage.filesystem.dir", "storage.filesystem.dir");
        /// Maximum concurrent requests to s3, gcs or azure. A quarter is reserved for writes; one query uses at most
        /// half of the rest.
        max_requests: usize = "256", ours("storage.max_requests", "storage.max-requests"), at_least_one;
    } with {
        s3: S3Section,
        gcs: GcsSection,
        azure: AzureSection,
    }
}

section! {
    pub struct S3Section {
        /// S3 endpoint, as host, host:port or URL; empty = Amazon S3.
        endpoint: String = "", active("storage.s3.endpoint", "storage.s3.endpoint");
        /// Region of the bucket.
        region: String = "", active("storage.s3.region", "storage.s3.region");
        /// Name of the bucket.
        bucket_name: String = "", active("storage.s3.bucket_name", "storage.s3.bucket-name");
        /// Access key ID; empty = credentials from the environment.
        access_key_id: String = "", active("storage.s3.access_key_id", "storage.s3.access-key-id");
        /// Secret access key.
        secret_access_key: Secret = "", active("storage.s3.secret_access_key", "storage.s3.secret-access-key");
        /// Uses HTTP instead of HTTPS.
        insecure: bool = "false", active("storage.s3.insecure", "storage.s3.insecure");
        /// Accepts any certificate of the store. Prefer to trust its CA, with the variable `SSL_CERT_FILE`.
        insecure_skip_verify: bool = "false",
            active("storage.s3.http.insecure_skip_verify", "storage.s3.http.insecure-skip-verify");
        /// Uses path-style addressing instead of virtual-hosted addressing.
        force_path_style: bool = "false", active("storage.s3.force_path_style", "storage.s3.force-path-style");
        /// S3 addressing style.
        bucket_lookup_type: String = "auto", active("storage.s3.bucket_lookup_type", "storage.s3.bucket-lookup-type")
            .one_of(&["auto", "path-style", "virtual-hosted"]);
        /// Uses AWS credentials from the environment.
        native_aws_auth_enabled: bool = "false",
            active("storage.s3.native_aws_auth_enabled", "storage.s3.native-aws-auth-enabled");
        /// Server-side encryption: SSE-S3 or SSE-KMS; empty = the bucket's default.
        sse_type: String = "", active("storage.s3.sse.type", "storage.s3.sse.type");
        /// KMS key ID for SSE-KMS; empty = the account's default key.
        sse_kms_key_id: String = "", active("storage.s3.sse.kms_key_id", "storage.s3.sse.kms-key-id");
    }
}

section! {
    pub struct GcsSection {
        /// Name of the bucket.
        bucket_name: String = "", active("storage.gcs.bucket_name", "storage.gcs.bucket-name");
        /// Service account key, as JSON text or as a mapping; empty = credentials from the environment.
        service_account: Secret = "", active("storage.gcs.service_account", "storage.gcs.service-account");
        /// Custom endpoint URL. An http:// URL is treated as an emulator and receives no credentials.
        endpoint: String = "", ours("storage.gcs.endpoint", "storage.gcs.endpoint");
    }
}

section! {
    pub struct AzureSection {
        /// Name of the storage account.
        account_name: String = "", active("storage.azure.account_name", "storage.azure.account-name");
        /// Storage account key.
        account_key: Secret = "", active("storage.azure.account_key", "storage.azure.account-key");
        /// Connection string; replaces the account name, key and endpoint suffix.
        connection_string: Secret = "", active("storage.azure.connection_string", "storage.azure.connection-string");
        /// Name of the container.
        container_name: String = "", active("storage.azure.container_name", "storage.azure.container-name");
        /// Host suffix after the account name; empty = the public Azure cloud.
        endpoint_suffix: String = "", active("storage.azure.endpoint_suffix", "storage.azure.endpoint-suffix");
        /// Client ID of a user-assigned managed identity.
        user_assigned_id: String = "", active("storage.azure.user_assigned_id", "storage.azure.user-assigned-id");
        /// Microsoft Entra tenant ID.
        az_tenant_id: String = "", active("storage.azure.az_tenant_id", "storage.azure.az-tenant-id");
        /// Client ID of a service principal.
        client_id: String = "", active("storage.azure.client_id", "storage.azure.client-id");
        /// Client secret of the service principal.
        client_secret: Secret = "", active("storage.azure.client_secret", "storage.azure.client-secret");
        /// Quick retries of a request, beside the 30 s for which an outage is waited out.
        max_retries: u64 = "3", active("storage.azure.max_retries", "storage.azure.max-retries");
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Backend {
    #[default]
    Filesystem,
    S3,
    Gcs,
    Azure,
}

fn backend(name: String) -> Result<Backend, String> {
    Ok(match name.as_str() {
        "s3" => Backend::S3,
        "gcs" => Backend::Gcs,
        "azure" => Backend::Azure,
        _ => Backend::Filesystem,
    })
}

impl StorageSection {
    /// Returns the key that the backend requires, if it is not set.
    pub(crate) fn missing_key(&self) -> Option<&'static str> {
        match self.backend {
            Backend::Filesystem => self.filesystem_dir.as_os_str().is_empty().then_some("storage.filesystem.dir"),
            Backend::S3 => self.s3.bucket_name.is_empty().then_some("storage.s3.bucket_name"),
            Backend::Gcs => self.gcs.bucket_name.is_empty().then_some("storage.gcs.bucket_name"),
            Backend::Azure => self.azure.container_name.is_empty().then_some("storage.azure.container_name"),
        }
    }
}
