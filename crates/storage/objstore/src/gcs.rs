//! Google Cloud Storage.

use std::sync::Arc;

use flamestore_model::Fault;
use object_store::client::ReqwestConnector;
use object_store::gcp::GoogleCloudStorageBuilder;

use crate::credentials::CredentialSource;
use crate::deleted::DeletedObjects;
use crate::endpoint::Endpoint;
use crate::environment::Environment;
use crate::outage::Outage;
use crate::remote::{self, Remote};
use crate::{Bucket, refusal};

mod settings;

pub(crate) use settings::BucketSettings;

const GOOGLE: &str = "https://storage.googleapis.com";

/// The bucket and the credentials. Empty strings are unset. Has no `Debug`, because it contains a secret.
#[derive(Clone)]
pub struct GcsSettings {
    pub bucket: String,
    /// The JSON key of a service account.
    pub service_account: String,
    /// A different host than Google's. If it uses plain HTTP, it must be an emulator, and no credentials are sent.
    pub endpoint: String,
}

/// Opens a bucket without sending a request.
pub fn open(settings: &GcsSettings, prefix: &str, env: Environment<'_>) -> Result<Bucket, Fault> {
    const KEY: &str = "storage.gcs.endpoint";
    let at = (!settings.endpoint.is_empty())
        .then(|| Endpoint::parse(KEY, &settings.endpoint)?.without_bucket(KEY, &settings.bucket))
        .transpose()?;
    let plain = at.as_ref().is_some_and(|at| at.plain);
    let outage = Arc::<Outage>::default();
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_http_connector(outage.around(ReqwestConnector::default()))
        .with_bucket_name(&settings.bucket)
        // Objects are deleted one at a time, because not every endpoint has the batches of the JSON API.
        .with_disable_bulk_delete(true)
        .with_retry(remote::retries(remote::MAX_RETRIES))
        .with_client_options(remote::client(plain));
    if let Some(at) = &at {
        builder = builder.with_base_url(&at.url());
    }
    let key = settings.service_account.as_str();
    if plain && !key.is_empty() {
        return Err(Fault::invalid(
            "storage.gcs.service_account is set and storage.gcs.endpoint is plain http, where it would be readable by \
             all: use https, or leave the account out",
        ));
    }
    let (builder, source) = if plain {
        (builder.with_bearer_token("none"), "nowhere, because storage.gcs.endpoint is plain http")
    } else if !key.is_empty() {
        (builder.with_service_account_key(key), "storage.gcs.service_account")
    } else if let Some(file) = env("GOOGLE_APPLICATION_CREDENTIALS") {
        (builder.with_application_credentials(file), "the file in GOOGLE_APPLICATION_CREDENTIALS")
    } else {
        (builder, "the default credentials of gcloud, or the metadata server (Workload Identity)")
    };
    let store = builder.build().map(Arc::new).map_err(|e| match key {
        "" => refusal::unusable("storage.gcs", e),
        // The cause is omitted, because the parser may quote the secret.
        _ => Fault::invalid("storage.gcs.service_account is not the JSON of a service account's key"),
    })?;
    let url = at.map_or_else(|| GOOGLE.to_owned(), |at| at.url());
    let bucket = BucketSettings::new(&url, &settings.bucket, &remote::client(plain), store.credentials().clone())
        .map_err(|e| refusal::unusable("storage.gcs", e))?;
    let deleted = DeletedObjects::InSettings(Arc::new(bucket));
    let credentials = CredentialSource::new(source, store.credentials().clone());
    Bucket::remote(store, Remote::new(outage, credentials), prefix, deleted)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_account_is_refused_without_being_quoted() {
        for broken in ["hunter2", "\"hunter2\"", r#"{"private_key": "hunter2"}"#] {
            let settings = GcsSettings { bucket: "b".into(), service_account: broken.into(), endpoint: String::new() };
            let refused = open(&settings, "", &|_| None).unwrap_err();
            assert!(refused.message.contains("storage.gcs.service_account"), "{refused}");
            assert!(!format!("{refused:?}").contains("hunter2"), "{refused:?}");
        }
    }

    #[test]
    fn an_account_is_never_sent_in_plain_http() {
        let settings = |account: &str| GcsSettings {
            bucket: "b".into(),
            service_account: account.into(),
            endpoint: "http://127.0.0.1:1".into(),
        };
        assert!(open(&settings("{}"), "", &|_| None).unwrap_err().message.contains("storage.gcs.endpoint"));
        assert!(open(&settings(""), "", &|_| None).is_ok());
    }
}
