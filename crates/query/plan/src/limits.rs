//! The limits of a request. The query-frontend resolves them, so a querier needs no overrides of its own.

use std::collections::BTreeMap;

use flamestore_flamegraph::series::Grid;
use flamestore_limits::source_hosts::SourceHosts;
use flamestore_limits::{HumanDuration, Limits};
use flamestore_model::{Fault, FaultId, TenantId, TimeRange};
use flamestore_report::costs::Price;
use flamestore_report::regressions::{BYTES, CORES};
use flamestore_tasks::Priority;
use serde::{Deserialize, Serialize};

use crate::value_rules::ValueRules;

/// Default range of profile type queries, in milliseconds.
const DEFAULT_TYPES_RANGE_MS: i64 = 3_600_000;

/// Tolerance of the maximum range. Clients read the clock separately for the start and the end, so "the last 24 hours"
/// can be some milliseconds longer than a day.
const LENGTH_TOLERANCE_MS: i64 = 1_000;

/// For several tenants, each limit has its smallest value. 0 means unlimited.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct QueryLimits {
    /// The time of the request.
    pub now_ms: i64,
    /// It travels beside the request, because a querier needs it before it decodes that.
    #[serde(skip)]
    pub priority: Priority,
    pub tenants: Vec<TenantLimits>,
    max_length_ms: i64,
    max_lookback_ms: i64,
    default_nodes: u64,
    max_nodes: u64,
    /// Whether the limits of nodes also apply to a pprof and to collapsed stacks.
    pub limits_files: bool,
    #[serde(default)]
    pub aligns_series: bool,
    /// A query-frontend of 0.7 sends none, and expects sums.
    #[serde(default)]
    pub values: ValueRules,
    /// A request in the background goes on after a loss. With this, its report still has the loss.
    #[serde(default)]
    pub reports_losses: bool,
    pub version_labels: Vec<String>,
    /// The labels of each group that tells deployments apart.
    #[serde(default)]
    pub deployment_labels: Vec<Vec<String>>,
    #[serde(default)]
    pub alert_labels: Vec<String>,
    /// A fraction. A query-frontend of 0.7 sends none, and alerts for causes of any size.
    #[serde(default)]
    pub min_regression: f64,
    pub own_code: Vec<String>,
    pub source_hosts: SourceHosts,
    /// By the unit of a cost.
    pub prices: BTreeMap<String, Price>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TenantLimits {
    pub id: TenantId,
    pub kept_from_nanos: i64,
    /// `None` if summaries do not outlast the profiles.
    #[serde(default)]
    pub summaries_from_nanos: Option<i64>,
    pub includes_stripped: bool,
    pub(crate) fails_if_partial: bool,
    /// The times of which profiles were lately refused, by service.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    refused_times: BTreeMap<String, Vec<TimeRange>>,
}

impl TenantLimits {
    pub fn oldest_nanos(&self) -> i64 {
        self.summaries_from_nanos.unwrap_or(self.kept_from_nanos)
    }
}

impl QueryLimits {
    /// Settings that are no limits are those of the first tenant.
    pub fn new<'a>(tenants: impl IntoIterator<Item = (&'a TenantId, &'a Limits)>, now_nanos: i64) -> Self {
        fn lower<T: Copy + Ord + Default>(limit: &mut T, other: T) {
            if *limit == T::default() || (other != T::default() && other < *limit) {
                *limit = other;
            }
        }
        let millis = |duration: HumanDuration| duration.nanos() / 1_000_000;
        let mut all = QueryLimits { now_ms: now_nanos / 1_000_000, ..QueryLimits::default() };
        for (id, limits) in tenants {
            if all.tenants.is_empty() {
                all.limits_files = limits.max_flamegraph_nodes_on_select_merge_profile;
                all.aligns_series = limits.align_series_steps;
                all.version_labels.clone_from(&limits.version_labels);
                all.deployment_labels = limits.deployment_labels.groups();
                all.alert_labels = limits.alert_labels.names().to_vec();
                all.min_regression = limits.min_regression_percent.max(0.0) / 100.0;
                all.own_code.clone_from(&limits.own_code);
                all.source_hosts.clone_from(&limits.source_hosts);
                let prices = [(CORES, limits.price_core_month), (BYTES, limits.price_gib_month / f64::from(1 << 30))];
                for (unit, per_month) in prices.into_iter().filter(|(_, per_month)| *per_month > 0.0) {
                    all.prices.insert(unit.to_owned(), Price { per_month, currency: limits.price_currency.clone() });
                }
            }
            lower(&mut all.max_length_ms, millis(limits.max_query_length));
            lower(&mut all.max_lookback_ms, millis(limits.max_query_lookback));
            lower(&mut all.default_nodes, limits.max_flamegraph_nodes_default);
            lower(&mut all.max_nodes, limits.max_flamegraph_nodes_max);
            all.tenants.push(TenantLimits {
                id: id.clone(),
                kept_from_nanos: limits.kept_from_nanos(now_nanos),
                summaries_from_nanos: limits.summaries_from_nanos(now_nanos),
                includes_stripped: limits.include_stripped_profiles,
                fails_if_partial: limits.fail_partial_queries,
                refused_times: BTreeMap::new(),
            });
        }
        all
    }

    pub fn set_refused_times(&mut self, of_tenant: impl Fn(&TenantId) -> BTreeMap<String, Vec<TimeRange>>) {
        self.tenants.iter_mut().for_each(|tenant| tenant.refused_times = of_tenant(&tenant.id));
    }

    /// Returns the services whose profiles in a range were lately refused. Annotations tell that only if later ones were stored.
    pub(crate) fn refused_services(&self, range: TimeRange) -> Vec<&str> {
        let all = self.tenants.iter().flat_map(|tenant| &tenant.refused_times);
        let in_range = all.filter(|(_, times)| times.iter().any(|refused| refused.overlaps(range)));
        in_range.map(|(service, _)| service.as_str()).collect()
    }

    pub fn tenants(&self) -> Vec<TenantId> {
        self.tenants.iter().map(|tenant| tenant.id.clone()).collect()
    }

    /// Returns the part of a range that has profiles and that the maximum lookback allows. The maximum length applies to the
    /// range of a request, but not to its baseline.
    pub fn readable(&self, from_ms: i64, until_ms: i64) -> Option<TimeRange> {
        let from_ms = from_ms.max(self.profiles_from_ms());
        self.moved_back((from_ms < until_ms).then(|| TimeRange::from_millis(from_ms, until_ms))?, 0)
    }

    /// Restricts a range, in milliseconds and with its end included, to the limits. Returns `None` if the whole
    /// range is older than the maximum lookback or the retention.
    pub fn checked(&self, start_ms: i64, end_ms: i64) -> Result<Option<TimeRange>, Fault> {
        if start_ms == 0 || end_ms == 0 {
            return Err(Fault::of(
                FaultId::TimeRangeMissing,
                "missing time range in the query: set start and end, in milliseconds since the epoch",
            ));
        }
        if start_ms > end_ms {
            return Err(Fault::of(
                FaultId::TimeRangeInvalid,
                format!("query start time {start_ms} is after end time {end_ms}"),
            ));
        }
        let longest = self.max_length_ms;
        let oldest_ms = self.oldest_ms(0);
        if end_ms < oldest_ms {
            return Ok(None);
        }
        let asked = end_ms.saturating_sub(start_ms);
        let start_ms = start_ms.max(oldest_ms);
        if longest > 0 && end_ms.saturating_sub(start_ms) > longest.saturating_add(LENGTH_TOLERANCE_MS) {
            return Err(Fault::over(
                FaultId::TimeRangeTooLong,
                format_args!("the query's time range of {} s exceeds the limit", asked / 1000),
                format_args!("{} s", longest / 1000),
            ));
        }
        Ok(Some(TimeRange::from_millis(start_ms, end_ms)))
    }

    /// Moves a range back by an offset, and restricts it to the retention.
    pub fn moved_back(&self, range: TimeRange, offset_ms: i64) -> Option<TimeRange> {
        let TimeRange { from_nanos, to_nanos } = range.moved_back(offset_ms);
        let oldest_nanos = self.oldest_ms(offset_ms).saturating_mul(1_000_000);
        (to_nanos >= oldest_nanos).then(|| TimeRange { from_nanos: from_nanos.max(oldest_nanos), to_nanos })
    }

    /// Returns the range to read for all points of a grid. The first point can include the step before the grid. The
    /// maximum length and the retention still apply.
    pub fn to_read(&self, grid: Grid) -> TimeRange {
        let longest = Some(self.max_length_ms).filter(|ms| *ms > 0).unwrap_or(i64::MAX);
        let oldest_ms = grid.start_ms.saturating_sub(longest).max(self.oldest_ms(0));
        let range = grid.read_range();
        TimeRange { from_nanos: range.from_nanos.max(oldest_ms.saturating_mul(1_000_000)), ..range }
    }

    /// Returns the oldest time that queries can read. An offset extends the maximum lookback, but never beyond the
    /// retention, even if a block still has expired profiles.
    pub fn oldest_ms(&self, offset_ms: i64) -> i64 {
        let lookback = Some(self.max_lookback_ms).filter(|ms| *ms > 0);
        let reach = lookback.map_or(i64::MIN, |ms| self.now_ms.saturating_sub(ms.saturating_add(offset_ms)));
        // Each tenant is read with its own retention, so the longest one applies here.
        reach.max(self.tenants.iter().map(TenantLimits::oldest_nanos).min().unwrap_or(i64::MIN) / 1_000_000)
    }

    /// Returns the time before which at most summaries remain.
    pub fn profiles_from_ms(&self) -> i64 {
        self.tenants.iter().map(|tenant| tenant.kept_from_nanos).min().unwrap_or(i64::MIN) / 1_000_000
    }

    /// Like [`Self::checked`], but an unset range means the last hour.
    pub fn checked_or_last_hour(&self, start_ms: i64, end_ms: i64) -> Result<Option<TimeRange>, Fault> {
        if start_ms == 0 && end_ms == 0 {
            self.checked(self.now_ms - DEFAULT_TYPES_RANGE_MS, self.now_ms)
        } else {
            self.checked(start_ms, end_ms)
        }
    }

    /// Returns the maximum number of nodes for a flame graph. 0 means unlimited.
    pub fn max_nodes(&self, asked: Option<i64>) -> Result<usize, Fault> {
        let default = self.default_nodes;
        let max = self.max_nodes;
        let asked = match asked {
            None | Some(0) => i64::try_from(default).unwrap_or(i64::MAX),
            Some(n) => n,
        };
        if max == 0 {
            return Ok(usize::try_from(asked).unwrap_or(0));
        }
        match usize::try_from(asked) {
            Ok(0) | Err(_) => Err(Fault::of(
                FaultId::TooManyNodes,
                format!("max_nodes is {asked} but must be set (at most {max}: limits.max_flamegraph_nodes_max)"),
            )),
            Ok(n) if n as u64 > max => Err(Fault::over(FaultId::TooManyNodes, format_args!("max_nodes is {n}"), max)),
            Ok(n) => Ok(n),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: i64 = 1_795_000_000_123;
    const DAY_MS: i64 = 86_400_000;

    fn of_all(tenants: &[Limits]) -> QueryLimits {
        let tenant = TenantId::anonymous();
        QueryLimits::new(tenants.iter().map(|limits| (&tenant, limits)), NOW_MS * 1_000_000)
    }

    fn limits(length_days: u64, lookback_days: u64) -> Limits {
        Limits {
            max_query_length: HumanDuration::from_secs(length_days * 86_400),
            max_query_lookback: HumanDuration::from_secs(lookback_days * 86_400),
            ..Limits::default()
        }
    }

    #[test]
    fn by_default_queries_can_cover_the_whole_retention() {
        let range = of_all(&[Limits::default()]).checked(NOW_MS - 400 * DAY_MS, NOW_MS).unwrap().unwrap();
        assert_eq!(range.from_nanos, Limits::default().kept_from_nanos(NOW_MS * 1_000_000));
    }

    #[test]
    fn ranges_may_exceed_the_limit_by_the_tolerance() {
        let last_day = |more_ms| of_all(&[limits(1, 0)]).checked(NOW_MS - DAY_MS - more_ms, NOW_MS);
        assert!(last_day(0).is_ok() && last_day(2).is_ok() && last_day(1000).is_ok());
        assert_eq!(last_day(1001).unwrap_err().id, FaultId::TimeRangeTooLong);
    }

    #[test]
    fn errors_name_the_requested_range_and_the_smallest_limit() {
        let all = of_all(&[limits(0, 7), limits(1, 0), limits(2, 9)]);
        let fault = all.checked(NOW_MS - 30 * DAY_MS, NOW_MS).unwrap_err();
        assert!(fault.message.contains("2592000 s") && fault.message.contains("86400 s"), "{fault}");
        assert_eq!(all.checked(NOW_MS - 9 * DAY_MS, NOW_MS - 8 * DAY_MS).unwrap(), None);
    }
}
