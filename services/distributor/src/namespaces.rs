//! Chooses the tenant of a pod by its namespace, for discovery, for counts of requests and for the agents of whole nodes.
//!
//! A runtime file can replace the mapping at any time. A request keeps the one that it began with, so each of its profiles
//! has one tenant.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_config::Config;
use flamestore_formats::RawProfile;
use flamestore_limits::{NamespaceMap, NamespaceSet, Overrides};
use flamestore_model::kubernetes::NAMESPACE_LABELS;
use flamestore_model::{Fault, TenantId};
use flamestore_rpc::{FoundProfiles, PushTrace, Requester, TENANT_HEADER, Tenants};
use http::{Extensions, HeaderMap, HeaderValue};

/// The agent of a node sends this header, with [`LABEL`] as its value.
const HEADER: &str = "x-flamestore-tenant-by";
const LABEL: &str = "namespace";
/// An agent that cannot filter lists the namespaces whose profiles are wanted in this header.
const ONLY_HEADER: &str = "x-flamestore-only-namespaces";

#[derive(Clone)]
pub(crate) struct NamespaceTenants {
    /// It applies unless a runtime file has a mapping.
    configured: Arc<NamespaceMap>,
    overrides: Arc<Overrides>,
    /// The tenant of all other namespaces.
    pub(crate) fallback: TenantId,
}

impl NamespaceTenants {
    pub(crate) fn unconfigured(overrides: Arc<Overrides>) -> Self {
        NamespaceTenants { configured: Arc::default(), overrides, fallback: TenantId::anonymous() }
    }

    /// Fails for a mapping without multi-tenancy, with which everybody would read all namespaces.
    pub(crate) fn new(config: &Config, overrides: Arc<Overrides>) -> Result<Self, Fault> {
        let configured = Arc::new(config.discovery.tenants.clone());
        if !config.multitenancy_enabled && !configured.is_empty() {
            return Err(Fault::invalid("discovery.tenants requires multitenancy_enabled"));
        }
        let fallback = if config.multitenancy_enabled { config.discovery.tenant.clone() } else { None };
        Ok(NamespaceTenants { configured, overrides, fallback: fallback.unwrap_or_else(TenantId::anonymous) })
    }

    /// Returns the mapping that is in force.
    pub(crate) fn mapping(&self) -> Arc<NamespaceMap> {
        self.overrides.namespaces().unwrap_or_else(|| self.configured.clone())
    }

    pub(crate) fn of(&self, namespace: &str) -> TenantId {
        self.mapping().get(namespace).unwrap_or(&self.fallback).clone()
    }

    /// Returns the tenant of a push. An agent that asks for the mapping need not know the fallback tenant.
    pub(crate) fn tenant_of_request(&self, headers: &HeaderMap, extensions: &Extensions) -> Result<TenantId, Fault> {
        let named = Tenants::of(extensions);
        if named.is_ok() || !headers.contains_key(HEADER) || headers.contains_key(TENANT_HEADER) {
            return named?.single().cloned();
        }
        Requester::of(extensions)?.tenants_named(self.fallback.as_str())?;
        PushTrace::of(extensions).facts().tenant = Some(self.fallback.clone());
        Ok(self.fallback.clone())
    }

    pub(crate) fn destination<'a>(
        &self,
        tenant: &'a TenantId,
        headers: &HeaderMap,
        extensions: &Extensions,
    ) -> Result<Destination<'a>, Fault> {
        let trace = PushTrace::of(extensions);
        let only = headers.get(ONLY_HEADER).map(only_namespaces).transpose()?;
        let asked = headers.get(HEADER);
        if asked.is_some_and(|value| value != LABEL) {
            return Err(Fault::invalid(format!("the header {HEADER} must be `{LABEL}`")));
        }
        // A proxy that checks credentials sets only the tenant, and its clients must stay in theirs.
        if asked.is_none() || *tenant != self.fallback {
            return Ok(Destination { tenant, by_namespace: None, only, trace });
        }
        let by_namespace = ByNamespace { mapping: self.mapping(), requester: Requester::of(extensions)?.clone() };
        Ok(Destination { tenant, by_namespace: Some(by_namespace), only, trace })
    }
}

fn only_namespaces(header: &HeaderValue) -> Result<NamespaceSet, Fault> {
    let patterns = String::from_utf8_lossy(header.as_bytes()).split(',').map(|it| it.trim().to_owned()).collect();
    NamespaceSet::parse(patterns).map_err(|why| Fault::invalid(format!("the header {ONLY_HEADER}: {why}")))
}

/// The labels of samples, which the profiled program sets, are not among `labels`.
pub(crate) fn namespace_in(labels: &[(String, String)]) -> Option<&str> {
    let value = |wanted: &str| labels.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str());
    NAMESPACE_LABELS.into_iter().filter_map(value).find(|namespace| !namespace.is_empty())
}

/// The tenants that get the profiles of a request.
pub(crate) struct Destination<'a> {
    /// The tenant of the request.
    pub(crate) tenant: &'a TenantId,
    by_namespace: Option<ByNamespace>,
    only: Option<NamespaceSet>,
    pub(crate) trace: PushTrace,
}

struct ByNamespace {
    mapping: Arc<NamespaceMap>,
    requester: Requester,
}

impl Destination<'_> {
    pub(crate) fn is_by_namespace(&self) -> bool {
        self.by_namespace.as_ref().is_some_and(|by| !by.mapping.is_empty())
    }

    /// Whether the sender wants a profile to be stored. Others are no loss, and leave no trace.
    pub(crate) fn is_wanted(&self, labels: &[(String, String)]) -> bool {
        self.only.as_ref().is_none_or(|only| namespace_in(labels).is_some_and(|name| only.contains(name)))
    }

    fn mapped_tenant(&self, labels: &[(String, String)]) -> &TenantId {
        let mapped = self.by_namespace.as_ref().and_then(|by| by.mapping.get(namespace_in(labels)?));
        mapped.unwrap_or(self.tenant)
    }

    /// Fails if the credential lacks a tenant of [`Destination::split`].
    pub(crate) fn check(&self, tenant: &TenantId) -> Result<(), Fault> {
        self.by_namespace.as_ref().map_or(Ok(()), |by| by.requester.tenants_named(tenant.as_str()).map(drop))
    }

    /// Returns the tenant that is told about the loss of a profile. A credential cannot stop the gates of a tenant that it lacks.
    pub(crate) fn tenant_of(&self, labels: &[(String, String)]) -> &TenantId {
        let tenant = self.mapped_tenant(labels);
        let is_allowed = self.by_namespace.as_ref().is_none_or(|by| by.requester.has_tenant(tenant));
        if is_allowed { tenant } else { self.tenant }
    }

    /// States whose profiles are lost if the request fails now, by their labels and their number.
    pub(crate) fn note(&self, found: impl IntoIterator<Item = (impl Into<Arc<[(String, String)]>>, u64)>) {
        let mut profiles = Vec::new();
        for (labels, count) in found {
            let labels = labels.into();
            if self.is_wanted(&labels) {
                profiles.push(FoundProfiles { tenant: self.tenant_of(&labels).clone(), labels, count });
            }
        }
        self.trace.facts().profiles = profiles;
    }

    /// The same for decoded profiles. Without any, the earlier statement stays.
    pub(crate) fn note_profiles(&self, profiles: &[RawProfile]) {
        if !profiles.is_empty() {
            self.note(profiles.iter().map(|profile| (profile.labels.clone(), 1)));
        }
    }

    pub(crate) fn split(&self, profiles: impl IntoIterator<Item = RawProfile>) -> BTreeMap<TenantId, Vec<RawProfile>> {
        let mut by_tenant = BTreeMap::<TenantId, Vec<RawProfile>>::new();
        for profile in profiles {
            by_tenant.entry(self.mapped_tenant(&profile.labels).clone()).or_default().push(profile);
        }
        by_tenant
    }
}
