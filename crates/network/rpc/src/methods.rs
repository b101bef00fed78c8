//! The methods of all RPC services.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_model::Fault;

use crate::caps::BodyCaps;
use crate::json::{MessageIndex, Schema};
use crate::observe::route_label;

/// Prefixes of the paths of services that need no tenant.
const OPEN: [&str; 2] = ["/version.v1.", "/grpc."];

/// Paths, or prefixes of paths, of methods without side effects. They accept GET.
const READS: [&str; 7] = [
    "/querier.v1.QuerierService/",
    "/version.v1.Version/",
    "/capabilities.v1.FeatureFlagsService/",
    "/settings.v1.SettingsService/Get",
    "/adhocprofiles.v1.AdHocProfileService/Get",
    "/adhocprofiles.v1.AdHocProfileService/List",
    "/adhocprofiles.v1.AdHocProfileService/Diff",
];

#[derive(Debug)]
pub(crate) struct Method {
    pub(crate) input: MessageIndex,
    pub(crate) output: MessageIndex,
    pub(crate) unary: bool,
    /// Whether the request can have filters. Their unknown fields are errors.
    pub(crate) filters: bool,
    /// Whether the method has no side effects.
    pub(crate) reads: bool,
    /// Whether a plain HTTP endpoint with the same path handles Connect calls.
    pub(crate) plain: bool,
    pub(crate) cap: usize,
    pub(crate) label: Arc<str>,
    pub(crate) path: Arc<str>,
}

#[derive(Debug)]
pub(crate) struct Methods {
    pub(crate) schema: Arc<Schema>,
    by_path: HashMap<Arc<str>, Method, foldhash::fast::RandomState>,
}

impl Methods {
    pub(crate) fn new(sets: &[&[u8]], caps: &BodyCaps, plain_services: &[String]) -> Result<Self, Fault> {
        let (schema, pool) = Schema::from_descriptor_sets(sets)?;
        let mut by_path = HashMap::default();
        for service in pool.services() {
            for method in service.methods() {
                let path: Arc<str> = format!("/{}/{}", service.full_name(), method.name()).into();
                let find = |name: &str| {
                    schema.find(name).ok_or_else(|| Fault::internal(format!("{path}: unknown message {name}")))
                };
                let input = find(method.input().full_name())?;
                let built = Method {
                    input,
                    filters: schema.has_filter(input),
                    output: find(method.output().full_name())?,
                    unary: !method.is_client_streaming() && !method.is_server_streaming(),
                    reads: READS.iter().any(|prefix| path.starts_with(prefix)),
                    plain: plain_services.iter().any(|s| s == service.full_name()),
                    cap: caps.of(&path),
                    label: route_label(&path).into(),
                    path: path.clone(),
                };
                by_path.insert(path, built);
            }
        }
        Ok(Methods { schema: Arc::new(schema), by_path })
    }

    pub(crate) fn get(&self, path: &str) -> Option<&Method> {
        self.by_path.get(path)
    }

    pub(crate) fn paths(&self) -> impl Iterator<Item = &str> {
        self.by_path.keys().map(|path| &**path)
    }
}

/// Whether a path needs no tenant.
pub(crate) fn is_open(path: &str) -> bool {
    OPEN.iter().any(|prefix| path.starts_with(prefix))
}
