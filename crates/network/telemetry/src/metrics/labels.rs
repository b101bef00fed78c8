//! Bounds the values of labels that come from requests, and removes the series of idle tenants.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::RwLock;
use prometheus_client::metrics::{MetricType, TypedMetric};

use super::bounded::BoundedNames;
use super::family::{By, Forget, Series};

/// Maximum number of tenants with a label value of their own. Further ones count as `other`.
pub const MAX_TENANT_LABELS: usize = 500;
/// The default of `server.max_service_labels`.
pub const MAX_SERVICE_LABELS: usize = 500;
/// A metric has room for this many series of each service or usage group, because these have several profile types.
pub const SERIES_FOR_EACH_SERVICE: usize = 10;
/// The default of `server.max_tenant_histograms`.
const MAX_TENANT_HISTOGRAMS: usize = 20;
const MAX_PROFILE_NAME_LABELS: usize = 64;
/// There are about a hundred routes.
const MAX_ROUTE_LABELS: usize = 500;

/// The counters of a tenant are removed after this time without a push. Some tenants push once a day, and `increase()`
/// does not see the first value of a new series.
const COUNTERS_IDLE: Duration = Duration::from_secs(48 * 3600);
/// Histograms are removed sooner: each has dozens of series, and few tenants get any.
const HISTOGRAMS_IDLE: Duration = Duration::from_secs(3600);

/// A label. If it is made from a plain name, the code that sets it must bound its values.
#[derive(Debug, Clone, Copy)]
pub struct MetricLabel {
    pub(super) name: &'static str,
    bound: Option<Bound>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bound {
    Tenants,
    Services,
    UsageGroups,
    ProfileTypes,
    ProfileNames,
    Routes,
}

pub const TENANT: MetricLabel = MetricLabel { name: "tenant", bound: Some(Bound::Tenants) };
pub const SERVICE: MetricLabel = MetricLabel { name: "service_name", bound: Some(Bound::Services) };
pub const USAGE_GROUP: MetricLabel = MetricLabel { name: "usage_group", bound: Some(Bound::UsageGroups) };
pub const PROFILE_TYPE: MetricLabel = MetricLabel { name: "profile_type", bound: Some(Bound::ProfileTypes) };

/// A label whose values are names of profiles.
pub const fn profile_name(name: &'static str) -> MetricLabel {
    MetricLabel { name, bound: Some(Bound::ProfileNames) }
}

/// A label whose values are routes.
pub const fn route(name: &'static str) -> MetricLabel {
    MetricLabel { name, bound: Some(Bound::Routes) }
}

impl From<&'static str> for MetricLabel {
    fn from(name: &'static str) -> Self {
        MetricLabel { name, bound: None }
    }
}

/// The values that bounded labels have. All metrics share them, so that a name is `other` in all of them or in none.
pub(super) struct LabelValues {
    tenants: Arc<BoundedNames>,
    pub(super) tenants_with_histograms: Arc<BoundedNames>,
    services: Arc<BoundedNames>,
    usage_groups: Arc<BoundedNames>,
    profile_types: Arc<BoundedNames>,
    profile_names: Arc<BoundedNames>,
    routes: Arc<BoundedNames>,
    /// The families with a series for each tenant, except gauges.
    counters: Vec<Box<dyn Forget>>,
    histograms: Vec<Box<dyn Forget>>,
    /// Held exclusively while series are removed.
    removal: Arc<RwLock<()>>,
}

impl Default for LabelValues {
    fn default() -> Self {
        let at_most = |max| Arc::new(BoundedNames::new(max));
        LabelValues {
            tenants: at_most(MAX_TENANT_LABELS),
            tenants_with_histograms: at_most(MAX_TENANT_HISTOGRAMS),
            services: Arc::new(BoundedNames::new(MAX_SERVICE_LABELS).warning_once(
                "further services count as other in the metrics, and get no alerts about their usage: raise \
                 server.max_service_labels",
            )),
            usage_groups: Arc::new(
                BoundedNames::new(MAX_SERVICE_LABELS).warning_once(
                    "further usage groups count as other in the metrics: raise server.max_service_labels",
                ),
            ),
            profile_types: at_most(MAX_PROFILE_NAME_LABELS),
            profile_names: at_most(MAX_PROFILE_NAME_LABELS),
            routes: at_most(MAX_ROUTE_LABELS),
            counters: Vec::new(),
            histograms: Vec::new(),
            removal: Arc::default(),
        }
    }
}

impl LabelValues {
    pub(super) fn set_max_services(&self, max: usize) {
        self.services.set_max(max);
        self.usage_groups.set_max(max);
    }

    pub(super) fn bound<M, const N: usize>(&mut self, labels: [MetricLabel; N], series: Series<M, N>) -> By<M, N>
    where
        M: TypedMetric + Clone + Send + Sync + 'static,
    {
        let is_histogram = matches!(M::TYPE, MetricType::Histogram);
        let values = |bound| match bound {
            Bound::Tenants if is_histogram => self.tenants_with_histograms.clone(),
            Bound::Tenants => self.tenants.clone(),
            Bound::Services => self.services.clone(),
            Bound::UsageGroups => self.usage_groups.clone(),
            Bound::ProfileTypes => self.profile_types.clone(),
            Bound::ProfileNames => self.profile_names.clone(),
            Bound::Routes => self.routes.clone(),
        };
        let mut family = By::new(labels.map(|label| label.name), labels.map(|label| label.bound.map(values)), series);
        let mut bounds = labels.iter().filter_map(|label| label.bound);
        if let Some(bound) = bounds.find(|bound| matches!(bound, Bound::Services | Bound::UsageGroups)) {
            family = family.with_room_for(values(bound));
        }
        // Routes, methods and status codes are few, and an alert must see the first error of each route.
        if labels.iter().any(|label| label.bound == Some(Bound::Routes)) {
            return family.without_max_series();
        }
        if matches!(M::TYPE, MetricType::Gauge) || labels.iter().all(|label| label.bound != Some(Bound::Tenants)) {
            return family;
        }
        let family = family.forgetting(self.removal.clone());
        let families = if is_histogram { &mut self.histograms } else { &mut self.counters };
        families.push(Box::new(family.clone()));
        family
    }

    pub(super) fn forget_idle_tenants(&self, now_seconds: u64) {
        let _removing = self.removal.write();
        for (tenants, idle_for, families) in [
            (&self.tenants, COUNTERS_IDLE, &self.counters),
            (&self.tenants_with_histograms, HISTOGRAMS_IDLE, &self.histograms),
        ] {
            let idle = tenants.forget_idle(now_seconds, idle_for);
            if !idle.is_empty() {
                families.iter().for_each(|family| family.forget(&idle));
            }
        }
    }
}
