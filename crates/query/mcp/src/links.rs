//! Builds links to the pages of the UI.

use flamestore_model::TenantId;
use flamestore_rpc::{Connection, PathPrefix};
use flamestore_server::Context;
use http::request::Parts;
use http::uri::Authority;

#[derive(Debug, Clone)]
pub(crate) struct Links {
    /// The URL of the UI, without a slash at its end.
    base: String,
    tenants: Option<String>,
}

impl Links {
    /// Without `api.external-url`, links use the address that the client has called.
    pub(crate) fn of(context: &Context, request: &Parts, tenants: &[TenantId]) -> Links {
        let config = &context.config;
        let names = || tenants.iter().map(TenantId::as_str).collect::<Vec<_>>().join("|");
        let tenants = config.multitenancy_enabled.then(names);
        if !config.external_url.is_empty() {
            return Links { base: config.external_url.clone(), tenants };
        }
        let header = |name: &str| request.headers.get(name)?.to_str().ok()?.split(',').next().map(str::trim);
        let is_tls = request.extensions.get::<Connection>().is_some_and(|connection| connection.is_tls);
        let scheme = if header("x-forwarded-proto").map_or(is_tls, |name| name == "https") { "https" } else { "http" };
        let host = header("x-forwarded-host").or(header("host")).and_then(|host| host.parse::<Authority>().ok());
        let origin = host.as_ref().or(request.uri.authority()).map(|host| format!("{scheme}://{host}"));
        let prefix = request.extensions.get::<PathPrefix>().map_or("", |prefix| &*prefix.0);
        let path = if config.base_url.is_empty() { prefix } else { &config.base_url };
        Links { base: origin.filter(|_| !path.contains("://")).unwrap_or_default() + path, tenants }
    }

    pub(crate) fn to(&self, page: &str, mut parameters: Vec<(String, String)>) -> String {
        parameters.extend(self.tenants.clone().map(|tenants| ("tenant".to_owned(), tenants)));
        let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(parameters).finish();
        format!("{}/{page}?{query}", self.base)
    }
}

pub(crate) fn pair(name: &str, value: impl ToString) -> (String, String) {
    (name.to_owned(), value.to_string())
}
