//! Amazon S3 and compatible stores.

use std::sync::Arc;

use flamestore_model::Fault;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey};

use crate::credentials::CredentialSource;
use crate::deleted::{DeletedObjects, Dialect, WatchedResponses};
use crate::endpoint::Endpoint;
use crate::environment::Environment;
use crate::outage::Outage;
use crate::remote::{self, Remote};
use crate::{Bucket, aws_profile, refusal};

mod checksums;

pub(crate) use checksums::Checksums;

/// The default region. Stores without regions ignore it.
const DEFAULT_REGION: &str = "us-east-1";
const AMAZON: [&str; 2] = [".amazonaws.com", ".amazonaws.com.cn"];
const WASABI: &str = ".wasabisys.com";

/// Environment variables with credentials. Others, such as the endpoint, are ignored because they would override the
/// configuration.
const IDENTITY: [&str; 10] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AWS_WEB_IDENTITY_TOKEN_FILE",
    "AWS_ROLE_ARN",
    "AWS_ROLE_SESSION_NAME",
    "AWS_ENDPOINT_URL_STS",
    "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
];

/// The position of the bucket name in a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    /// In the host name for Amazon, in the path for other stores.
    Auto,
    Path,
    Host,
}

/// The server-side encryption of objects.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Encryption {
    /// With keys of the store.
    Store,
    /// With a key of the key management service. An empty id selects the default key of the account.
    Kms(String),
}

/// The bucket and the credentials. Empty strings are unset. Has no `Debug`, because it contains a secret.
#[derive(Clone)]
pub struct S3Settings {
    pub endpoint: String,
    pub region: String,
    pub bucket: String,
    pub access_key_id: String,
    pub secret_access_key: String,
    /// Use plain HTTP.
    pub insecure: bool,
    /// Accept any certificate.
    pub skips_verification: bool,
    pub style: Style,
    pub encryption: Option<Encryption>,
}

/// Opens a bucket without sending a request.
pub fn open(settings: &S3Settings, prefix: &str, env: Environment<'_>) -> Result<Bucket, Fault> {
    let responses = WatchedResponses::new(Dialect::S3);
    let outage = Arc::<Outage>::default();
    let builder = builder(settings, env)?.with_http_connector(outage.around(responses.clone()));
    let store = Arc::new(builder.clone().build().map_err(|e| refusal::unusable("storage.s3", e))?);
    let remote = Remote {
        checksums: Some(Checksums::new(builder.with_credentials(store.credentials().clone()))),
        has_minimum_duration: settings.endpoint.contains(WASABI),
        ..Remote::new(outage, CredentialSource::new(credential_source(settings, env), store.credentials().clone()))
    };
    Bucket::remote(store, remote, prefix, DeletedObjects::Watched(responses))
}

fn builder(settings: &S3Settings, env: Environment<'_>) -> Result<AmazonS3Builder, Fault> {
    let given = (!settings.endpoint.is_empty()).then(|| endpoint(settings)).transpose()?;
    let region = [settings.region.clone(), given.as_ref().map_or_else(String::new, |e| region_of(&e.host))]
        .into_iter()
        .find(|r| !r.is_empty())
        .or_else(|| env("AWS_REGION"))
        .or_else(|| env("AWS_DEFAULT_REGION"))
        .unwrap_or_else(|| DEFAULT_REGION.to_owned());
    let mut at =
        given.unwrap_or_else(|| Endpoint { plain: settings.insecure, host: format!("s3.{region}.amazonaws.com") });
    let in_host = match settings.style {
        Style::Path => false,
        Style::Host => true,
        // The certificates of Amazon's hosts do not cover names with dots.
        Style::Auto => AMAZON.iter().any(|a| at.host.ends_with(a)) && !settings.bucket.contains('.'),
    };
    if in_host {
        at.host = format!("{}.{}", settings.bucket, at.host);
    }
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(&settings.bucket)
        .with_region(region)
        .with_endpoint(at.url())
        .with_virtual_hosted_style_request(in_host)
        // Objects are deleted one at a time, because not every store supports bulk deletes.
        .with_disable_bulk_delete(true)
        .with_retry(remote::retries(remote::MAX_RETRIES))
        .with_client_options(remote::client(at.plain).with_allow_invalid_certificates(settings.skips_verification));
    match &settings.encryption {
        None => {}
        Some(Encryption::Store) => builder = set(builder, "aws_server_side_encryption", "AES256")?,
        Some(Encryption::Kms(key)) => {
            builder = set(builder, "aws_server_side_encryption", "aws:kms")?;
            if !key.is_empty() {
                builder = set(builder, "aws_sse_kms_key_id", key)?;
            }
        }
    }
    with_credentials(builder, settings, env)
}

/// Sets the credentials from the configuration, or else from the environment, the AWS profile or the instance metadata.
fn with_credentials(
    mut builder: AmazonS3Builder,
    settings: &S3Settings,
    env: Environment<'_>,
) -> Result<AmazonS3Builder, Fault> {
    match (settings.access_key_id.as_str(), settings.secret_access_key.as_str()) {
        ("", "") => {}
        ("", _) => return Err(half("storage.s3.secret_access_key", "storage.s3.access_key_id")),
        (_, "") => return Err(half("storage.s3.access_key_id", "storage.s3.secret_access_key")),
        (id, secret) => return Ok(builder.with_access_key_id(id).with_secret_access_key(secret)),
    }
    match (env("AWS_ACCESS_KEY_ID").is_some(), env("AWS_SECRET_ACCESS_KEY").is_some()) {
        (true, false) => return Err(half("the variable AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")),
        (false, true) => return Err(half("the variable AWS_SECRET_ACCESS_KEY", "AWS_ACCESS_KEY_ID")),
        _ => {}
    }
    let mut found = false;
    for name in IDENTITY {
        if let Some(value) = env(name) {
            found = true;
            builder = set(builder, &name.to_ascii_lowercase(), &value)?;
        }
    }
    if found {
        return Ok(builder);
    }
    if let Some(keys) = aws_profile::keys(env)? {
        builder = builder.with_access_key_id(keys.id).with_secret_access_key(keys.secret);
        if let Some(token) = keys.token {
            builder = builder.with_token(token);
        }
    } else if env("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err(Fault::invalid(
            "there are no credentials for S3, and AWS_EC2_METADATA_DISABLED rules out the instance role: set \
             storage.s3.access_key_id and secret_access_key",
        ));
    }
    Ok(builder)
}

/// Names the source that the client chooses with the settings of [`with_credentials`].
fn credential_source(settings: &S3Settings, env: Environment<'_>) -> &'static str {
    let has = |name| env(name).is_some();
    if !settings.access_key_id.is_empty() {
        "storage.s3.access_key_id"
    } else if has("AWS_ACCESS_KEY_ID") {
        "the variable AWS_ACCESS_KEY_ID"
    } else if has("AWS_WEB_IDENTITY_TOKEN_FILE") && has("AWS_ROLE_ARN") {
        "AWS STS, for the web identity with the role in AWS_ROLE_ARN"
    } else if has("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") {
        "the task role of ECS"
    } else if has("AWS_CONTAINER_CREDENTIALS_FULL_URI") && has("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
        "the agent of EKS Pod Identity"
    } else if !IDENTITY.into_iter().any(has) && aws_profile::keys(env).is_ok_and(|keys| keys.is_some()) {
        "the profile in the AWS credentials file"
    } else {
        "the instance metadata of EC2, because no other source is configured"
    }
}

fn half(there: &str, missing: &str) -> Fault {
    Fault::invalid(format!("{there} is set without {missing}: set both, or neither"))
}

fn set(builder: AmazonS3Builder, name: &str, value: &str) -> Result<AmazonS3Builder, Fault> {
    let key: AmazonS3ConfigKey =
        name.parse().map_err(|e| Fault::internal(format!("the S3 client has no setting {name}")).caused_by(e))?;
    Ok(builder.with_config(key, value))
}

fn endpoint(settings: &S3Settings) -> Result<Endpoint, Fault> {
    const KEY: &str = "storage.s3.endpoint";
    let text = &settings.endpoint;
    let insecure = settings.insecure;
    let mut at = Endpoint::parse(KEY, text)?.without_bucket(KEY, &settings.bucket)?;
    if let Some(host) = host_without_bucket(&at.host, &settings.bucket) {
        at.host = host.to_owned();
    }
    let scheme = text.contains("://");
    if at.plain && !insecure {
        return Err(Fault::invalid(
            "storage.s3.endpoint says http and storage.s3.insecure is false: set it to true if requests may go \
             unencrypted",
        ));
    }
    if scheme && !at.plain && insecure {
        return Err(Fault::invalid(
            "storage.s3.endpoint has https, but storage.s3.insecure is true: remove one of them",
        ));
    }
    at.plain = insecure;
    Ok(at)
}

/// Returns the host of the store if `host` is that of the bucket, as the consoles of Amazon and DigitalOcean show it.
/// For other stores, the first label can equal the bucket by chance.
fn host_without_bucket<'a>(host: &'a str, bucket: &str) -> Option<&'a str> {
    let rest = host.strip_prefix(bucket)?.strip_prefix('.')?;
    let is_amazon = (rest.starts_with("s3.") || rest.starts_with("s3-")) && AMAZON.iter().any(|a| rest.ends_with(a));
    (is_amazon || rest.ends_with(".digitaloceanspaces.com")).then_some(rest)
}

/// Extracts the region from an Amazon host name, such as `eu-west-1` from `s3.eu-west-1.amazonaws.com`. Returns an
/// empty string for other hosts.
fn region_of(host: &str) -> String {
    let Some(name) = AMAZON.iter().find_map(|a| host.strip_suffix(a)) else { return String::new() };
    let last = name.rsplit('.').next().unwrap_or_default();
    let region = last.strip_prefix("s3-").unwrap_or(last);
    // A region has the form area-direction-number.
    if region.split('-').count() >= 3 { region.to_owned() } else { String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTHING: Environment<'static> = &|_| None;

    fn settings() -> S3Settings {
        S3Settings {
            endpoint: String::new(),
            region: String::new(),
            bucket: "b".into(),
            access_key_id: String::new(),
            secret_access_key: String::new(),
            insecure: false,
            skips_verification: false,
            style: Style::Auto,
            encryption: None,
        }
    }

    fn value(settings: &S3Settings, env: Environment<'_>, name: &str) -> Option<String> {
        builder(settings, env).ok()?.get_config_value(&name.parse().ok()?)
    }

    #[test]
    fn the_bucket_is_in_the_host_at_amazon_and_in_the_path_elsewhere() {
        let at = |endpoint: &str, bucket: &str, style| {
            let s = S3Settings { endpoint: endpoint.into(), bucket: bucket.into(), style, ..settings() };
            let in_host = value(&s, NOTHING, "aws_virtual_hosted_style_request").unwrap();
            (value(&s, NOTHING, "aws_endpoint").unwrap(), in_host == "true")
        };
        let path = |url: &str| (url.to_owned(), false);
        let host = |url: &str| (url.to_owned(), true);
        assert_eq!(at("", "b", Style::Auto), host("https://b.s3.us-east-1.amazonaws.com"));
        assert_eq!(at("", "b.c", Style::Auto), path("https://s3.us-east-1.amazonaws.com"));
        assert_eq!(at("", "b", Style::Path), path("https://s3.us-east-1.amazonaws.com"));
        assert_eq!(at("minio:9000", "b", Style::Auto), path("https://minio:9000"));
        assert_eq!(at("https://minio:9000/", "b", Style::Host), host("https://b.minio:9000"));
        assert_eq!(at("https://minio:9000/b", "b", Style::Auto), path("https://minio:9000"));
        assert_eq!(at("b.example.com", "b", Style::Auto), path("https://b.example.com"));
        let amazon = "https://b.s3.eu-west-1.amazonaws.com";
        assert_eq!(at(amazon, "b", Style::Auto), host(amazon));
        assert_eq!(at("https://s3.eu-west-1.amazonaws.com/b", "b", Style::Auto), host(amazon));
        assert_eq!(at("b.fra1.digitaloceanspaces.com", "b", Style::Auto), path("https://fra1.digitaloceanspaces.com"));
    }

    #[test]
    fn the_region_comes_from_the_key_then_the_host_then_the_environment() {
        let env: Environment<'_> = &|name| (name == "AWS_REGION").then(|| "eu-north-1".to_owned());
        let region = |region: &str, endpoint: &str, env| {
            let s = S3Settings { region: region.into(), endpoint: endpoint.into(), ..settings() };
            value(&s, env, "aws_region").unwrap()
        };
        let host = "s3.eu-west-1.amazonaws.com";
        assert_eq!(region("eu-central-1", host, env), "eu-central-1");
        assert_eq!(region("", host, env), "eu-west-1");
        assert_eq!(region("", "s3.dualstack.ap-south-1.amazonaws.com", env), "ap-south-1");
        assert_eq!(region("", "s3.cn-north-1.amazonaws.com.cn", env), "cn-north-1");
        assert_eq!(region("", "s3.amazonaws.com", env), "eu-north-1");
        assert_eq!(region("", "", NOTHING), "us-east-1");
    }

    #[test]
    fn configured_keys_have_precedence_and_must_be_complete() {
        let env: Environment<'_> = &|name| match name {
            "AWS_ACCESS_KEY_ID" => Some("from-env".into()),
            "AWS_SECRET_ACCESS_KEY" | "AWS_SESSION_TOKEN" => Some("secret".into()),
            "AWS_ENDPOINT_URL_S3" => Some("https://elsewhere".into()),
            _ => None,
        };
        let mut s = settings();
        assert_eq!(value(&s, env, "aws_access_key_id").unwrap(), "from-env");
        assert_eq!(value(&s, env, "aws_session_token").unwrap(), "secret");
        assert_eq!(value(&s, env, "aws_endpoint_url_s3"), None);
        s.access_key_id = "mine".into();
        let refused = builder(&s, env).unwrap_err().to_string();
        assert_eq!(
            refused,
            "storage.s3.access_key_id is set without storage.s3.secret_access_key: set both, or neither"
        );
        s.secret_access_key = "s".into();
        assert_eq!(value(&s, env, "aws_access_key_id").unwrap(), "mine");
        assert_eq!(value(&s, env, "aws_session_token"), None);
        let half: Environment<'_> = &|name| (name == "AWS_SECRET_ACCESS_KEY").then(|| "s".to_owned());
        assert!(builder(&settings(), half).unwrap_err().to_string().contains("AWS_ACCESS_KEY_ID"));
    }

    #[test]
    fn a_scheme_that_contradicts_the_keys_is_refused() {
        let refused = |endpoint: &str, insecure| {
            builder(&S3Settings { endpoint: endpoint.into(), insecure, ..settings() }, NOTHING)
                .err()
                .map(|f| f.to_string())
        };
        assert!(refused("http://h", false).unwrap().contains("storage.s3.insecure"));
        assert!(refused("https://h", true).unwrap().contains("storage.s3.insecure"));
        assert_eq!(refused("http://h", true), None);
        assert_eq!(refused("h", true), None);
    }

    #[test]
    fn encryption_is_set_as_configured() {
        let kms = S3Settings { encryption: Some(Encryption::Kms("key-1".into())), ..settings() };
        assert_eq!(value(&kms, NOTHING, "aws_server_side_encryption").unwrap(), "aws:kms");
        assert_eq!(value(&kms, NOTHING, "aws_sse_kms_key_id").unwrap(), "key-1");
        let own = S3Settings { encryption: Some(Encryption::Store), ..settings() };
        assert_eq!(value(&own, NOTHING, "aws_server_side_encryption").unwrap(), "AES256");
        for settings in [kms, own, settings()] {
            assert!(open(&settings, "p", NOTHING).is_ok());
        }
    }

    #[tokio::test]
    async fn wasabi_bills_deleted_objects() {
        for (endpoint, bills) in [("https://s3.eu-central-1.wasabisys.com/b", true), ("minio:9000", false)] {
            let bucket = open(&S3Settings { endpoint: endpoint.into(), ..settings() }, "", NOTHING).unwrap();
            assert_eq!(bucket.bills_deleted().await.is_some(), bills, "{endpoint}");
        }
    }
}
