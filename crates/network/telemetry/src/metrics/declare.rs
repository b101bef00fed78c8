//! Declares metrics, registers them, and records them for the reference page.

use std::fmt::Debug;

use prometheus_client::encoding::EncodeMetric;
use prometheus_client::metrics::{MetricType, TypedMetric};
use prometheus_client::registry::Registry;

use super::family::{By, Series};
use super::labels::{LabelValues, MetricLabel};
use super::process;

/// Declares a [`MetricSet`] with the heading of its metrics on the reference page. A row has the help, the field, the
/// type with its labels, the name, and for a histogram one of the [`buckets`](crate::metrics::buckets).
///
/// ```
/// use flamestore_telemetry::metrics::{TENANT, metrics};
///
/// metrics! {
///     pub struct FlushMetrics("ingester") {
///         /// Failed flushes.
///         failures: Counter[TENANT, "reason"] = "flamestore_flush_failures_total";
///         /// Duration of a flush.
///         duration: Histogram = "flamestore_flush_duration_seconds", work_seconds;
///     }
/// }
///
/// let metrics = flamestore_telemetry::Metrics::default();
/// metrics.get::<FlushMetrics>().failures.with(["team-a", "timeout"]).inc();
/// ```
#[macro_export]
#[doc(hidden)]
macro_rules! declare_metrics {
    (
        $(#[$attribute:meta])*
        $visibility:vis struct $set:ident($heading:literal) {$(
            $(#[doc = $help:literal])+ $field:ident: $type:ident $([$($label:expr),+])? = $name:literal $(, $buckets:ident)?;
        )+}
    ) => {
        $(#[$attribute])*
        #[derive(Debug)]
        $visibility struct $set {$(
            $(#[doc = $help])+ $visibility $field: $crate::declare_metrics!(@type $type $($($label),+)?),
        )+}

        impl $crate::metrics::MetricSet for $set {
            fn register(registrar: &mut $crate::metrics::Registrar) -> Self {
                $set {$(
                    $field: {
                        let help = concat!($($help),+);
                        let row = $crate::metrics::MetricRow { heading: $heading, name: $name, help };
                        let create = $crate::declare_metrics!(@create $type $($buckets)?);
                        $crate::declare_metrics!(@register registrar row create $($($label),+)?)
                    },
                )+}
            }
        }
    };
    (@type $type:ident) => { $crate::metrics::$type };
    (@type $type:ident $($label:expr),+) => { $crate::metrics::By<$crate::metrics::$type, { [$(stringify!($label)),+].len() }> };
    (@create $type:ident) => { <$crate::metrics::$type>::default };
    (@create $type:ident $buckets:ident) => { $crate::metrics::buckets::$buckets };
    (@register $registrar:ident $row:ident $create:ident) => { $registrar.single($row, $create()) };
    (@register $registrar:ident $row:ident $create:ident $($label:expr),+) => {
        $registrar.family($row, [$($crate::metrics::MetricLabel::from($label)),+], $create)
    };
}

/// The metrics of one component.
pub trait MetricSet: Send + Sync + 'static {
    fn register(registrar: &mut Registrar) -> Self;
}

/// The texts of a metric.
#[derive(Debug, Clone, Copy)]
pub struct MetricRow {
    pub heading: &'static str,
    pub name: &'static str,
    pub help: &'static str,
}

/// A metric as the reference page shows it.
pub(super) struct Described {
    pub(super) row: MetricRow,
    pub(super) kind: MetricType,
    pub(super) labels: Vec<&'static str>,
}

pub struct Registrar {
    pub(super) registry: Registry,
    pub(super) described: Vec<Described>,
    pub(super) values: LabelValues,
}

impl Default for Registrar {
    fn default() -> Self {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(process::ProcessCollector));
        Registrar { registry, described: process::described().collect(), values: LabelValues::default() }
    }
}

impl Registrar {
    pub fn single<M>(&mut self, row: MetricRow, metric: M) -> M
    where
        M: EncodeMetric + Clone + Debug + Send + Sync + 'static,
    {
        self.add(row, Vec::new(), metric)
    }

    pub fn family<M, const N: usize>(&mut self, row: MetricRow, labels: [MetricLabel; N], create: fn() -> M) -> By<M, N>
    where
        M: EncodeMetric + TypedMetric + Clone + Debug + Send + Sync + 'static,
    {
        let series = self.add(row, labels.map(|label| label.name).into(), Series::new_with_constructor(create));
        self.values.bound(labels, series)
    }

    fn add<M>(&mut self, row: MetricRow, labels: Vec<&'static str>, metric: M) -> M
    where
        M: EncodeMetric + Clone + Debug + Send + Sync + 'static,
    {
        let (row, kind) = (MetricRow { help: row.help.trim(), ..row }, metric.metric_type());
        debug_assert!(self.described.iter().all(|other| other.row.name != row.name), "{} is declared twice", row.name);
        // The registry adds the full stop.
        self.registry.register(base_name(row.name, kind), row.help.trim_end_matches('.'), metric.clone());
        self.described.push(Described { row, kind, labels });
        metric
    }
}

/// The exposition adds `_total` to the name of every counter.
pub(super) fn base_name(name: &str, kind: MetricType) -> &str {
    let is_counter = matches!(kind, MetricType::Counter);
    debug_assert!(!is_counter || name.ends_with("_total"), "{name}");
    name.strip_suffix("_total").filter(|_| is_counter).unwrap_or(name)
}
