//! The address under which people reach this server.

use flamestore_config::Config;
use flamestore_rpc::{Connection, PathPrefix};
use http::request::Parts;
use http::uri::Authority;

/// Returns the URL of the UI, without a slash at its end. Without `api.external-url`, it is the one that the client has
/// called.
pub fn own_url(config: &Config, request: &Parts) -> String {
    if !config.external_url.is_empty() {
        return config.external_url.clone();
    }
    let header = |name: &str| request.headers.get(name)?.to_str().ok()?.split(',').next().map(str::trim);
    let is_tls = request.extensions.get::<Connection>().is_some_and(|connection| connection.is_tls);
    let scheme = if header("x-forwarded-proto").map_or(is_tls, |name| name == "https") { "https" } else { "http" };
    let host = header("x-forwarded-host").or(header("host")).and_then(|host| host.parse::<Authority>().ok());
    let origin = host.as_ref().or(request.uri.authority()).map(|host| format!("{scheme}://{host}"));
    let prefix = request.extensions.get::<PathPrefix>().map_or("", |prefix| &*prefix.0);
    let path = if config.base_url.is_empty() { prefix } else { &config.base_url };
    origin.filter(|_| !path.contains("://")).unwrap_or_default() + path
}
