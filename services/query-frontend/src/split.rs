//! Splits a query with a long time range, so that several queriers share the work.

use std::time::Duration;

use flamestore_contract::Query;
use flamestore_model::TimeRange;

/// Maximum number of parts of one query. If there were more, a multiple of the configured interval is used.
const MAX_PARTS: i128 = 32;

/// Splits the time range of a query at multiples of `interval`. Returns the whole query if `interval` is zero, or if
/// its answer cannot be merged from those of the parts.
pub(crate) fn split(query: &Query, interval: Duration) -> Vec<Query> {
    let select = match query {
        Query::Points(_) | Query::Spans(_) | Query::Tree(_) | Query::Profile(_) | Query::Series(_)
            if !interval.is_zero() =>
        {
            query.select()
        }
        _ => None,
    };
    let Some(range) = select.map(|select| select.range) else { return vec![query.clone()] };
    let part_of = |range: TimeRange| {
        let mut part = query.clone();
        if let Some(select) = part.select_mut() {
            select.range = range;
        }
        part
    };
    parts(range, interval).into_iter().map(part_of).collect()
}

fn parts(range: TimeRange, interval: Duration) -> Vec<TimeRange> {
    let (from, to) = (i128::from(range.from_nanos), i128::from(range.to_nanos));
    let configured = i128::try_from(interval.as_nanos()).unwrap_or(i128::MAX / 2).max(1);
    // `MAX_PARTS - 1`, because the range may start and end within an interval, which gives one more part.
    let multiple = (to - from) / configured / (MAX_PARTS - 1) + 1;
    let interval = configured.saturating_mul(multiple);
    let (mut parts, mut start) = (Vec::new(), from);
    loop {
        let end = (start.div_euclid(interval) + 1).saturating_mul(interval) - 1;
        // The casts cannot overflow, because both times are within the range of the query.
        parts.push(TimeRange { from_nanos: start as i64, to_nanos: end.min(to) as i64 });
        if end >= to {
            return parts;
        }
        start = end + 1;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: i64 = 3_600_000_000_000;

    fn of(from: i64, to: i64, interval: Duration) -> Vec<(i64, i64)> {
        let range = TimeRange { from_nanos: from, to_nanos: to };
        parts(range, interval).iter().map(|part| (part.from_nanos, part.to_nanos)).collect()
    }

    #[test]
    fn parts_are_contiguous_and_end_at_multiples_of_the_interval() {
        let hour = Duration::from_secs(3600);
        assert_eq!(of(5, 2 * HOUR, hour), [(5, HOUR - 1), (HOUR, 2 * HOUR - 1), (2 * HOUR, 2 * HOUR)]);
        assert_eq!(of(-5, 5, hour), [(-5, -1), (0, 5)]);
        assert_eq!(of(7, 7, hour), [(7, 7)]);
        for (from, to) in [(i64::MIN, i64::MAX), (0, 1000 * HOUR), (-1, 31 * HOUR)] {
            for interval in [Duration::from_nanos(1), hour, Duration::MAX] {
                let parts = of(from, to, interval);
                assert!(parts.len() <= MAX_PARTS as usize, "{} parts", parts.len());
                assert_eq!((parts[0].0, parts[parts.len() - 1].1), (from, to));
                assert!(parts.windows(2).all(|pair| pair[0].1 + 1 == pair[1].0));
            }
        }
    }

    #[test]
    fn queries_whose_answers_cannot_be_merged_are_not_split() {
        let day = Duration::from_secs(86_400);
        assert_eq!(split(&Query::Bounds { from_nanos: 0 }, day).len(), 1);
    }
}
