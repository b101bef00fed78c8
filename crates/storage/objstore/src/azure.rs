//! Azure Blob Storage.

use std::sync::Arc;

use flamestore_model::Fault;
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};

use crate::credentials::CredentialSource;
use crate::deleted::{DeletedObjects, Dialect, WatchedResponses};
use crate::endpoint::Endpoint;
use crate::environment::Environment;
use crate::outage::Outage;
use crate::remote::{self, Remote};
use crate::{Bucket, refusal};

mod connection;

use connection::Connection;

/// The host name after the account name.
const PUBLIC_CLOUD: &str = "blob.core.windows.net";

/// The container and the credentials. Empty strings are unset. Has no `Debug`, because it contains secrets.
#[derive(Clone, Default)]
pub struct AzureSettings {
    pub account_name: String,
    pub account_key: String,
    pub connection_string: String,
    pub container: String,
    pub endpoint_suffix: String,
    /// The client id of the managed identity to use.
    pub user_assigned_id: String,
    pub tenant_id: String,
    pub client_id: String,
    pub client_secret: String,
    /// Number of retries.
    pub max_retries: usize,
}

/// Opens a container without sending a request.
pub fn open(settings: &AzureSettings, prefix: &str, env: Environment<'_>) -> Result<Bucket, Fault> {
    let (responses, outage) = (WatchedResponses::new(Dialect::Azure), Arc::<Outage>::default());
    let builder = builder(settings, env)?.with_http_connector(outage.around(responses.clone()));
    let source = match builder.get_config_value(&AzureConfigKey::CredentialType).as_deref() {
        Some("access_key") => "the account key in storage.azure",
        Some("sas_token") => "the SAS token in storage.azure.connection_string",
        Some("client_secret") => "Microsoft Entra ID, for the client secret",
        Some("workload_identity") => "Microsoft Entra ID, for the workload identity in AZURE_FEDERATED_TOKEN_FILE",
        _ => "the managed identity",
    };
    let store = Arc::new(builder.build().map_err(|e| refusal::unusable("storage.azure", e))?);
    let deleted = DeletedObjects::Watched(responses);
    let credentials = CredentialSource::new(source, store.credentials().clone());
    // Accounts with a hierarchical namespace keep empty folders.
    Ok(Bucket::remote(store, Remote::new(outage, credentials), prefix, deleted)?.keeping_folders())
}

fn builder(settings: &AzureSettings, env: Environment<'_>) -> Result<MicrosoftAzureBuilder, Fault> {
    let connection = match settings.connection_string.as_str() {
        "" => Connection::default(),
        text => Connection::parse(text)?,
    };
    let account = match [connection.account.as_str(), settings.account_name.as_str()] {
        ["", ""] => {
            return Err(Fault::invalid(
                "storage.backend is azure: set storage.azure.account_name or storage.azure.connection_string",
            ));
        }
        ["", name] | [name, ""] => name,
        [one, other] if one == other => one,
        _ => {
            return Err(Fault::invalid(
                "storage.azure.account_name differs from the account in storage.azure.connection_string: remove it",
            ));
        }
    };
    let at = match (&connection.blob_endpoint, &connection.suffix, settings.endpoint_suffix.as_str()) {
        (Some(url), ..) => Endpoint::parse("storage.azure.connection_string", url)?,
        (None, Some(suffix), _) => Endpoint { plain: connection.plain, host: format!("{account}.blob.{suffix}") },
        (None, None, "") => Endpoint { plain: connection.plain, host: format!("{account}.{PUBLIC_CLOUD}") },
        (None, None, suffix) => {
            const KEY: &str = "storage.azure.endpoint_suffix";
            // The portal shows the URL of the account or of the container, not the suffix.
            let at = Endpoint::parse(KEY, suffix.trim_start_matches('.'))?.without_bucket(KEY, &settings.container)?;
            let suffix = at.host.strip_prefix(&format!("{account}.")).filter(|rest| rest.contains("blob."));
            Endpoint { plain: at.plain, host: format!("{account}.{}", suffix.unwrap_or(&at.host)) }
        }
    };
    let builder = MicrosoftAzureBuilder::new()
        .with_account(account)
        .with_container_name(&settings.container)
        .with_endpoint(at.url())
        .with_retry(remote::retries(settings.max_retries))
        .with_client_options(remote::client(at.plain));
    with_credentials(builder, settings, connection, env)
}

/// Sets the credentials from the configuration, or else from the environment.
fn with_credentials(
    builder: MicrosoftAzureBuilder,
    settings: &AzureSettings,
    connection: Connection,
    env: Environment<'_>,
) -> Result<MicrosoftAzureBuilder, Fault> {
    let AzureSettings { account_key, user_assigned_id, tenant_id, client_id, client_secret, .. } = settings;
    let ways = [
        ("storage.azure.connection_string", connection.key.is_some() || connection.sas.is_some()),
        ("storage.azure.account_key", !account_key.is_empty()),
        ("storage.azure.client_secret", !client_secret.is_empty()),
        ("storage.azure.user_assigned_id", !user_assigned_id.is_empty()),
    ];
    let mut set = ways.iter().filter(|(_, set)| *set).map(|(name, _)| *name);
    if let (Some(one), Some(other)) = (set.next(), set.next()) {
        return Err(Fault::invalid(format!("{one} and {other} are both set: set only one of them")));
    }
    if let Some(key) = connection.key.or_else(|| Some(account_key.clone()).filter(|k| !k.is_empty())) {
        return Ok(builder.with_access_key(key).with_credential_type("access_key"));
    }
    if let Some(sas) = connection.sas {
        return Ok(builder.with_config(AzureConfigKey::SasKey, sas).with_credential_type("sas_token"));
    }
    if !user_assigned_id.is_empty() {
        let builder = with_identity_endpoint(builder, env);
        return Ok(builder.with_client_id(user_assigned_id).with_credential_type("managed_identity"));
    }
    let or = |value: &String, name| Some(value.clone()).filter(|v| !v.is_empty()).or_else(|| env(name));
    let (tenant, client) = (or(tenant_id, "AZURE_TENANT_ID"), or(client_id, "AZURE_CLIENT_ID"));
    let secret = or(client_secret, "AZURE_CLIENT_SECRET");
    let mut builder = builder;
    if let Some(host) = env("AZURE_AUTHORITY_HOST") {
        builder = builder.with_authority_host(host);
    }
    match (tenant, client, secret, env("AZURE_FEDERATED_TOKEN_FILE")) {
        (Some(tenant), Some(client), Some(secret), _) => {
            Ok(builder.with_client_secret_authorization(client, secret, tenant).with_credential_type("client_secret"))
        }
        (_, _, Some(_), _) => Err(Fault::invalid(
            "storage.azure.client_secret is set without storage.azure.client_id and storage.azure.az_tenant_id: set \
             all three",
        )),
        (Some(tenant), Some(client), None, Some(token)) => Ok(builder
            .with_tenant_id(tenant)
            .with_client_id(client)
            .with_federated_token_file(token)
            .with_credential_type("workload_identity")),
        (_, client, ..) => {
            if !(tenant_id.is_empty() && client_id.is_empty()) {
                return Err(Fault::invalid(
                    "storage.azure.client_id and storage.azure.az_tenant_id are of use with \
                     storage.azure.client_secret, or with a token in the file of AZURE_FEDERATED_TOKEN_FILE; for a \
                     managed identity set storage.azure.user_assigned_id",
                ));
            }
            let builder = with_identity_endpoint(builder, env).with_credential_type("managed_identity");
            Ok(match client {
                Some(client) => builder.with_client_id(client),
                None => builder,
            })
        }
    }
}

fn with_identity_endpoint(builder: MicrosoftAzureBuilder, env: Environment<'_>) -> MicrosoftAzureBuilder {
    match env("IDENTITY_ENDPOINT") {
        Some(endpoint) => builder.with_msi_endpoint(endpoint),
        None => builder,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "c2VjcmV0";

    fn settings() -> AzureSettings {
        AzureSettings { account_name: "acc".into(), container: "c".into(), max_retries: 3, ..AzureSettings::default() }
    }

    fn way(settings: &AzureSettings, env: Environment<'_>) -> Result<String, String> {
        let builder = builder(settings, env).map_err(|f| f.to_string())?;
        builder.clone().build().map_err(|e| e.to_string())?;
        Ok(builder.get_config_value(&AzureConfigKey::CredentialType).unwrap_or_default())
    }

    #[test]
    fn the_credential_type_depends_on_the_settings() {
        let none: Environment<'_> = &|_| None;
        let pod: Environment<'_> = &|name| match name {
            "AZURE_TENANT_ID" | "AZURE_CLIENT_ID" => Some("id".into()),
            "AZURE_FEDERATED_TOKEN_FILE" => Some("/token".into()),
            _ => None,
        };
        assert_eq!(way(&settings(), none).unwrap(), "managed_identity");
        assert_eq!(way(&settings(), pod).unwrap(), "workload_identity");
        let key = AzureSettings { account_key: KEY.into(), ..settings() };
        assert_eq!(way(&key, pod).unwrap(), "access_key");
        let assigned = AzureSettings { user_assigned_id: "me".into(), ..settings() };
        assert_eq!(way(&assigned, pod).unwrap(), "managed_identity");
        let app =
            AzureSettings { tenant_id: "t".into(), client_id: "c".into(), client_secret: "s".into(), ..settings() };
        assert_eq!(way(&app, pod).unwrap(), "client_secret");
        let connection_string = format!("AccountName=acc;AccountKey={KEY}");
        let text = AzureSettings { connection_string, account_name: String::new(), ..settings() };
        assert_eq!(way(&text, pod).unwrap(), "access_key");
        let connection_string = "AccountName=acc;SharedAccessSignature=sv=2024&sig=abc".into();
        let sas = AzureSettings { connection_string, ..settings() };
        assert_eq!(way(&sas, pod).unwrap(), "sas_token");
    }

    #[test]
    fn incomplete_and_contradictory_settings_are_refused() {
        let none: Environment<'_> = &|_| None;
        let refused = |s: AzureSettings| way(&s, none).unwrap_err();
        let both = AzureSettings { account_key: KEY.into(), user_assigned_id: "me".into(), ..settings() };
        assert!(refused(both).contains("storage.azure.user_assigned_id"));
        let half = AzureSettings { client_secret: "hunter2".into(), client_id: "c".into(), ..settings() };
        let said = refused(half);
        assert!(said.contains("storage.azure.az_tenant_id") && !said.contains("hunter2"), "{said}");
        assert!(refused(AzureSettings { client_id: "c".into(), ..settings() }).contains("user_assigned_id"));
        assert!(refused(AzureSettings { account_name: String::new(), ..settings() }).contains("account_name"));
        let other = AzureSettings { connection_string: format!("AccountName=x;AccountKey={KEY}"), ..settings() };
        assert!(refused(other).contains("account_name"));
    }

    #[test]
    fn the_host_is_made_of_account_and_suffix_or_taken_from_the_connection_string() {
        let none: Environment<'_> = &|_| None;
        let host = |s: AzureSettings| builder(&s, none).unwrap().get_config_value(&AzureConfigKey::Endpoint).unwrap();
        assert_eq!(host(settings()), "https://acc.blob.core.windows.net");
        let china = AzureSettings { endpoint_suffix: "blob.core.chinacloudapi.cn".into(), ..settings() };
        assert_eq!(host(china), "https://acc.blob.core.chinacloudapi.cn");
        let container = format!("https://acc.blob.core.windows.net/{}", settings().container);
        for copied in ["https://acc.blob.core.windows.net/", "acc.blob.core.windows.net", &container] {
            let settings = AzureSettings { endpoint_suffix: copied.into(), ..settings() };
            assert_eq!(host(settings), "https://acc.blob.core.windows.net", "{copied}");
        }
        let text =
            |text: &str| AzureSettings { connection_string: text.into(), account_name: String::new(), ..settings() };
        assert_eq!(
            host(text("AccountName=a;EndpointSuffix=core.windows.net;DefaultEndpointsProtocol=http")),
            "http://a.blob.core.windows.net"
        );
        assert_eq!(host(text("AccountName=a;BlobEndpoint=http://127.0.0.1:10000/a;")), "http://127.0.0.1:10000/a");
    }
}
