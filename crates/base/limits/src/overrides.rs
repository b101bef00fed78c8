//! The limits of each tenant and the tenants of namespaces: snapshots that a reload swaps and every request reads.

use std::collections::HashMap;
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption};
use flamestore_model::TenantId;

use crate::namespace_map::NamespaceMap;
use crate::table::Limits;

type Table = HashMap<TenantId, Arc<Limits>, foldhash::fast::RandomState>;

/// Limits by tenant. Reading takes no lock; a reload replaces everything at once or nothing.
#[derive(Debug)]
pub struct Overrides {
    defaults: Arc<Limits>,
    tenants: ArcSwap<Table>,
    namespaces: ArcSwapOption<NamespaceMap>,
}

impl Overrides {
    /// All tenants have `defaults` until the first [`Overrides::replace`].
    pub fn new(defaults: Limits) -> Self {
        Overrides { defaults: Arc::new(defaults), tenants: ArcSwap::default(), namespaces: ArcSwapOption::empty() }
    }

    /// The current limits of a tenant.
    pub fn of(&self, tenant: &TenantId) -> Arc<Limits> {
        let tenants = self.tenants.load();
        Arc::clone(tenants.get(tenant).unwrap_or(&self.defaults))
    }

    /// The limits of tenants without overrides.
    pub fn defaults(&self) -> &Arc<Limits> {
        &self.defaults
    }

    /// Replaces all overrides. Tenants that are not named get the defaults.
    pub fn replace(&self, tenants: impl IntoIterator<Item = (TenantId, Limits)>) {
        let table: Table = tenants.into_iter().map(|(t, l)| (t, Arc::new(l))).collect();
        self.tenants.store(Arc::new(table));
    }

    /// The mapping of the runtime files. `None` if they have none, so that the configured one applies.
    pub fn namespaces(&self) -> Option<Arc<NamespaceMap>> {
        self.namespaces.load_full()
    }

    pub fn replace_namespaces(&self, namespaces: Option<NamespaceMap>) {
        self.namespaces.store(namespaces.map(Arc::new));
    }

    /// Tenants with overrides, by name.
    pub fn tenants(&self) -> Vec<(TenantId, Arc<Limits>)> {
        let mut all: Vec<_> = self.tenants.load().iter().map(|(t, l)| (t.clone(), Arc::clone(l))).collect();
        all.sort_by(|a, b| a.0.cmp(&b.0));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reload_replaces_every_tenants_limits_at_once() {
        let (a, b) = (TenantId::parse("a").unwrap(), TenantId::parse("b").unwrap());
        let overrides = Overrides::new(Limits::default());
        let high = Limits { max_label_names_per_series: 99, ..Limits::default() };
        overrides.replace([(a.clone(), high.clone())]);
        assert_eq!(overrides.of(&a).max_label_names_per_series, 99);
        assert_eq!(overrides.of(&b).max_label_names_per_series, 30);
        overrides.replace([(b.clone(), high)]);
        assert_eq!(overrides.of(&a).max_label_names_per_series, 30);
        assert_eq!(overrides.tenants().len(), 1);
    }
}
