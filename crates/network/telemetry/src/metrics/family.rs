//! Metrics by labels, with a bound on how many label sets there can be.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::{Mutex, RwLock};
use prometheus_client::metrics::family::Family;

use super::bounded::{BoundedNames, OTHER};
use super::labels::SERIES_FOR_EACH_SERVICE;

/// Maximum number of label sets of a family without routes or services. In further ones, bounded labels are `other`.
pub const MAX_SERIES: usize = 1000;

pub(super) type Pairs<const N: usize> = [(&'static str, Arc<str>); N];
pub(super) type Series<M, const N: usize> = Family<Pairs<N>, M, fn() -> M>;

/// One metric for each set of `N` label values.
#[derive(Debug, Clone)]
pub struct By<M, const N: usize> {
    names: [&'static str; N],
    /// Labels whose values come from outside, with the set that bounds them.
    bounds: [Option<Arc<BoundedNames>>; N],
    series: Series<M, N>,
    count: Arc<AtomicUsize>,
    max_series: usize,
    /// Services or usage groups, whose limit raises `max_series`.
    services: Option<Arc<BoundedNames>>,
    forgets: Option<Arc<Forgets<N>>>,
}

/// State for removing the series of idle tenants.
#[derive(Debug)]
struct Forgets<const N: usize> {
    /// Held while a series is looked up, so that none is removed that has just been used.
    removal: Arc<RwLock<()>>,
    known: Mutex<HashSet<Pairs<N>>>,
}

impl<M: Clone, const N: usize> By<M, N> {
    pub(super) fn new(names: [&'static str; N], bounds: [Option<Arc<BoundedNames>>; N], series: Series<M, N>) -> Self {
        By { names, bounds, series, count: Arc::default(), max_series: MAX_SERIES, services: None, forgets: None }
    }

    pub(super) fn without_max_series(self) -> Self {
        By { max_series: usize::MAX, ..self }
    }

    pub(super) fn with_room_for(self, services: Arc<BoundedNames>) -> Self {
        By { services: Some(services), ..self }
    }

    fn max_series(&self) -> usize {
        let services = self.services.as_ref().map_or(0, |services| services.max());
        self.max_series.max(services.saturating_mul(SERIES_FOR_EACH_SERVICE))
    }

    /// Removes the series of tenants when they are idle.
    pub(super) fn forgetting(self, removal: Arc<RwLock<()>>) -> Self {
        let forgets = Forgets { removal, known: Mutex::default() };
        By { forgets: Some(Arc::new(forgets)), ..self }
    }

    /// The metric of these label values, in the order of the label names.
    pub fn with(&self, values: [&str; N]) -> M {
        let _keeps = self.forgets.as_ref().map(|forgets| forgets.removal.read());
        let pairs = self.pairs(values, false);
        if let Some(metric) = self.existing(&pairs) {
            return metric;
        }
        // Two threads may count one set twice: the bound only gets tighter.
        if self.count.fetch_add(1, Ordering::Relaxed) < self.max_series() {
            return self.create(pairs);
        }
        self.count.store(self.max_series(), Ordering::Relaxed);
        let overflow = self.pairs(values, true);
        self.existing(&overflow).unwrap_or_else(|| self.create(overflow))
    }

    fn existing(&self, pairs: &Pairs<N>) -> Option<M> {
        self.series.get(pairs).map(|metric| metric.clone())
    }

    fn create(&self, pairs: Pairs<N>) -> M {
        let metric = self.series.get_or_create_owned(&pairs);
        if let Some(forgets) = &self.forgets {
            forgets.known.lock().insert(pairs);
        }
        metric
    }

    /// Forgets one label set.
    pub fn remove(&self, values: [&str; N]) {
        self.remove_pairs(&self.pairs(values, false));
    }

    fn remove_pairs(&self, pairs: &Pairs<N>) {
        if self.series.remove(pairs) {
            let _ = self.count.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |count| count.checked_sub(1));
        }
    }

    /// Forgets every label set, before they are set anew.
    pub fn clear(&self) {
        self.series.clear();
        self.count.store(0, Ordering::Relaxed);
    }

    fn pairs(&self, values: [&str; N], full: bool) -> Pairs<N> {
        std::array::from_fn(|i| {
            let value = match &self.bounds[i] {
                Some(_) if full => OTHER.into(),
                Some(bound) => bound.admit(values[i]),
                None => values[i].into(),
            };
            (self.names[i], value)
        })
    }
}

/// A family that can remove the series of tenants.
pub(super) trait Forget: Send + Sync {
    fn forget(&self, idle: &HashSet<Arc<str>>);
}

impl<M: Clone + Send + Sync, const N: usize> Forget for By<M, N> {
    fn forget(&self, idle: &HashSet<Arc<str>>) {
        let Some(forgets) = &self.forgets else { return };
        let of_idle = |pairs: &Pairs<N>| pairs.iter().any(|(name, value)| *name == "tenant" && idle.contains(value));
        forgets.known.lock().extract_if(of_idle).for_each(|pairs| self.remove_pairs(&pairs));
    }
}
