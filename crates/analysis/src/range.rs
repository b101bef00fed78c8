//! Restricts the time range of a query to the tenant's limits.

use flamestore_flamegraph::series::Grid;
use flamestore_limits::Limits;
use flamestore_model::{Fault, FaultId, TimeRange};

/// Default range of profile type queries, in milliseconds.
const DEFAULT_TYPES_RANGE_MS: i64 = 3_600_000;

/// Tolerance of the maximum range. Clients read the clock separately for the start and the end, so "the last 24 hours"
/// can be some milliseconds longer than a day.
const LENGTH_TOLERANCE_MS: i64 = 1_000;

/// Restricts a range, in milliseconds and with its end included, to the limits of a tenant. Returns `None` if the whole
/// range is older than the maximum lookback or the retention.
pub fn checked(start_ms: i64, end_ms: i64, limits: &Limits, now_ms: i64) -> Result<Option<TimeRange>, Fault> {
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
    let longest = limits.max_query_length.nanos() / 1_000_000;
    let oldest_ms = oldest_ms(limits, now_ms, 0);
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
pub fn moved_back(range: TimeRange, offset_ms: i64, limits: &Limits, now_ms: i64) -> Option<TimeRange> {
    let TimeRange { from_nanos, to_nanos } = range.moved_back(offset_ms);
    let oldest_nanos = oldest_ms(limits, now_ms, offset_ms).saturating_mul(1_000_000);
    (to_nanos >= oldest_nanos).then(|| TimeRange { from_nanos: from_nanos.max(oldest_nanos), to_nanos })
}

/// Returns the range to read for all points of a grid. The first point can include the step before the grid. The
/// maximum length and the retention still apply.
pub fn to_read(grid: Grid, limits: &Limits, now_ms: i64) -> TimeRange {
    let longest = Some(limits.max_query_length.nanos() / 1_000_000).filter(|ms| *ms > 0).unwrap_or(i64::MAX);
    let oldest_ms = grid.start_ms.saturating_sub(longest).max(oldest_ms(limits, now_ms, 0));
    let range = grid.read_range();
    TimeRange { from_nanos: range.from_nanos.max(oldest_ms.saturating_mul(1_000_000)), ..range }
}

/// Returns the oldest time that queries can read. An offset extends the maximum lookback, but never beyond the
/// retention, even if a block still has expired profiles.
fn oldest_ms(limits: &Limits, now_ms: i64, offset_ms: i64) -> i64 {
    let lookback = Some(limits.max_query_lookback.nanos() / 1_000_000).filter(|ms| *ms > 0);
    let reach = lookback.map_or(i64::MIN, |ms| now_ms.saturating_sub(ms.saturating_add(offset_ms)));
    reach.max(limits.kept_from_nanos(now_ms.saturating_mul(1_000_000)) / 1_000_000)
}

/// Like [`checked`], but an unset range means the last hour.
pub fn checked_or_last_hour(
    start_ms: i64,
    end_ms: i64,
    limits: &Limits,
    now_ms: i64,
) -> Result<Option<TimeRange>, Fault> {
    if start_ms == 0 && end_ms == 0 {
        checked(now_ms - DEFAULT_TYPES_RANGE_MS, now_ms, limits, now_ms)
    } else {
        checked(start_ms, end_ms, limits, now_ms)
    }
}

/// Returns the maximum number of nodes for a flame graph. 0 means unlimited.
pub fn max_nodes(asked: Option<i64>, limits: &Limits) -> Result<usize, Fault> {
    let (default, max) = (limits.max_flamegraph_nodes_default, limits.max_flamegraph_nodes_max);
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

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_limits::HumanDuration;

    const NOW_MS: i64 = 1_795_000_000_123;
    const DAY_MS: i64 = 86_400_000;

    fn limits(length_days: u64, lookback_days: u64) -> Limits {
        Limits {
            max_query_length: HumanDuration::from_secs(length_days * 86_400),
            max_query_lookback: HumanDuration::from_secs(lookback_days * 86_400),
            ..Limits::default()
        }
    }

    #[test]
    fn by_default_queries_can_cover_the_whole_retention() {
        let limits = Limits::default();
        let range = checked(NOW_MS - 400 * DAY_MS, NOW_MS, &limits, NOW_MS).unwrap().unwrap();
        assert_eq!(range.from_nanos, limits.kept_from_nanos(NOW_MS * 1_000_000) / 1_000_000 * 1_000_000);
    }

    #[test]
    fn ranges_may_exceed_the_limit_by_the_tolerance() {
        let last_day = |more_ms| checked(NOW_MS - DAY_MS - more_ms, NOW_MS, &limits(1, 0), NOW_MS);
        assert!(last_day(0).is_ok() && last_day(2).is_ok() && last_day(1000).is_ok());
        assert_eq!(last_day(1001).unwrap_err().id, FaultId::TimeRangeTooLong);
    }

    #[test]
    fn errors_name_the_requested_range() {
        let fault = checked(NOW_MS - 30 * DAY_MS, NOW_MS, &limits(1, 7), NOW_MS).unwrap_err();
        assert!(fault.message.contains("2592000 s") && fault.message.contains("86400 s"), "{fault}");
    }
}
