//! Chooses the tenant of a pod by its namespace, for discovery and for the agents of whole nodes.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_config::Config;
use flamestore_formats::RawProfile;
use flamestore_model::kubernetes::NAMESPACE_LABELS;
use flamestore_model::{Fault, TenantId};
use flamestore_rpc::{FoundProfiles, PushTrace, Requester};
use http::{Extensions, HeaderMap};

/// The agent of a node sends this header, with [`LABEL`] as its value.
const HEADER: &str = "x-flamestore-tenant-by";
const LABEL: &str = "namespace";

#[derive(Clone)]
pub(crate) struct NamespaceTenants {
    pub(crate) mapped: BTreeMap<String, TenantId>,
    /// The tenant of all other namespaces.
    pub(crate) fallback: TenantId,
}

impl Default for NamespaceTenants {
    fn default() -> Self {
        NamespaceTenants { mapped: BTreeMap::new(), fallback: TenantId::anonymous() }
    }
}

impl NamespaceTenants {
    /// Fails for a mapping without multi-tenancy, with which everybody would read all namespaces.
    pub(crate) fn new(config: &Config) -> Result<Self, Fault> {
        let mapped = config.discovery.tenants.clone();
        if !config.multitenancy_enabled && !mapped.is_empty() {
            return Err(Fault::invalid("discovery.tenants requires multitenancy_enabled"));
        }
        let fallback = config.discovery.tenant.clone().filter(|_| config.multitenancy_enabled);
        Ok(NamespaceTenants { mapped, fallback: fallback.unwrap_or_else(TenantId::anonymous) })
    }

    pub(crate) fn of(&self, namespace: &str) -> &TenantId {
        self.mapped.get(namespace).unwrap_or(&self.fallback)
    }

    /// Fails if the request asks for the mapping, and its credential lacks one of the mapped tenants.
    pub(crate) fn destination<'a>(
        &'a self,
        tenant: &'a TenantId,
        headers: &HeaderMap,
        extensions: &Extensions,
    ) -> Result<Destination<'a>, Fault> {
        let trace = PushTrace::of(extensions);
        let asked = headers.get(HEADER);
        if asked.is_some_and(|value| value != LABEL) {
            return Err(Fault::invalid(format!("the header {HEADER} must be `{LABEL}`")));
        }
        // A proxy that checks credentials sets only the tenant, and its clients must stay in theirs.
        if asked.is_none() || *tenant != self.fallback {
            return Ok(Destination { tenant, namespaces: None, trace });
        }
        let requester = Requester::of(extensions)?;
        for mapped in self.mapped.values() {
            requester.tenants_named(mapped.as_str())?;
        }
        Ok(Destination { tenant, namespaces: Some(self), trace })
    }
}

/// The tenants that get the profiles of a request.
pub(crate) struct Destination<'a> {
    /// The tenant of the request.
    pub(crate) tenant: &'a TenantId,
    namespaces: Option<&'a NamespaceTenants>,
    pub(crate) trace: PushTrace,
}

impl Destination<'_> {
    pub(crate) fn is_by_namespace(&self) -> bool {
        self.namespaces.is_some()
    }

    /// The labels of samples, which the profiled program sets, have no effect here.
    pub(crate) fn tenant_of(&self, labels: &[(String, String)]) -> &TenantId {
        let Some(tenants) = self.namespaces else { return self.tenant };
        let namespace = NAMESPACE_LABELS.iter().find_map(|wanted| labels.iter().find(|(name, _)| name == wanted));
        namespace.map_or(self.tenant, |(_, namespace)| tenants.of(namespace))
    }

    /// States whose profiles are lost if the request fails now, by their labels and their number.
    pub(crate) fn note(&self, found: impl IntoIterator<Item = (impl Into<Arc<[(String, String)]>>, u64)>) {
        let mut profiles = Vec::new();
        for (labels, count) in found {
            let labels = labels.into();
            profiles.push(FoundProfiles { tenant: self.tenant_of(&labels).clone(), labels, count });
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
            by_tenant.entry(self.tenant_of(&profile.labels).clone()).or_default().push(profile);
        }
        by_tenant
    }
}
