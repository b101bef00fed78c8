//! Lists the profiles of a time range in windows of bounded size, and selects each of them alone.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_flamegraph::Tree;
use flamestore_model::labels::names;
use flamestore_model::{Fault, FaultId, Label, Labels, Matcher, ProfileId, SeriesPoints, TimeRange, TreeQuery};

use crate::select::CheckedSelect;

/// Maximum number of profiles that are kept of a window, apart from further ones with the time of the last.
const MAX_LISTED: usize = 8192;
const FIRST_WINDOW_NANOS: i64 = 60_000_000_000;
/// Factor by which windows grow and shrink.
const WINDOW_FACTOR: i64 = 4;
const HOUR_NANOS: i64 = 3_600_000_000_000;

/// The samples of one profile in one series. A profile whose samples have labels is in several series.
pub(super) struct ListedProfile {
    pub(super) time_nanos: i64,
    pub(super) labels: Labels,
    id: ProfileId,
    total: i64,
    /// The label names of all series of the profile. `None` if it has only this series.
    all_names: Option<Arc<BTreeSet<Arc<str>>>>,
}

impl ListedProfile {
    /// Returns the query for these samples alone. It excludes the series of the profile that have further labels.
    pub(super) fn query(&self, wanted: &CheckedSelect) -> TreeQuery {
        let own = self.labels.iter().map(|label| Matcher::equal(&*label.name, &*label.value));
        let all_names = self.all_names.iter().flat_map(|all| all.iter());
        let absent = all_names.filter(|name| self.labels.get(name).is_none()).map(|name| Matcher::equal(&**name, ""));
        let mut query = wanted.over(TimeRange { from_nanos: self.time_nanos, to_nanos: self.time_nanos });
        // The selector stays, because it may have kept other series of the profile out of the list.
        query.select.selector.matchers.splice(0..0, own.chain(absent));
        query.select.profile_ids = vec![self.id];
        query
    }

    /// Checks the answer to [`Self::query`]. It can have less than the listed total: a profile may have been deleted
    /// since, or be stored without stacks.
    pub(super) fn check(&self, tree: &Tree) -> Result<(), Fault> {
        if (1..=tree.len() as u32).any(|node| tree.is_cut(node)) {
            let message = "a single profile of the export exceeds the memory of a query (querier.max_query_bytes)";
            return Err(Fault::of(FaultId::MergeTooLarge, message));
        }
        if tree.total() > self.total {
            return Err(Fault::unavailable("a profile changed during the export: repeat it"));
        }
        Ok(())
    }

    /// Upper bound of the memory without the text of labels. Profiles of one series share their labels.
    pub(super) fn bytes(&self) -> usize {
        size_of::<Self>() + self.labels.len() * size_of::<Label>()
    }
}

/// Consecutive time windows whose length follows the density of the profiles.
pub(super) struct ListingWindows {
    /// The range that is not listed yet.
    rest: Option<TimeRange>,
    length_nanos: i64,
}

impl ListingWindows {
    pub(super) fn new(range: Option<TimeRange>) -> Self {
        ListingWindows { rest: range, length_nanos: FIRST_WINDOW_NANOS }
    }

    pub(super) fn current(&self) -> Option<TimeRange> {
        let rest = self.rest?;
        Some(TimeRange { to_nanos: rest.from_nanos.saturating_add(self.length_nanos - 1).min(rest.to_nanos), ..rest })
    }

    /// Shortens the current window. Returns false if it is a single instant.
    pub(super) fn shorten(&mut self) -> bool {
        let Some(window) = self.current().filter(|window| window.from_nanos < window.to_nanos) else { return false };
        self.length_nanos = ((window.to_nanos - window.from_nanos) / WINDOW_FACTOR).max(1);
        true
    }

    /// Takes the points of the current window and returns its profiles. If there are too many, the next window starts
    /// with the later ones.
    pub(super) fn advance(&mut self, mut series: Vec<SeriesPoints>) -> Vec<ListedProfile> {
        let (Some(rest), Some(mut window)) = (self.rest, self.current()) else { return Vec::new() };
        let mut times: Vec<i64> = series.iter().flat_map(|s| &s.points).map(|point| point.time_nanos).collect();
        if times.len() > MAX_LISTED {
            window.to_nanos = *times.select_nth_unstable(MAX_LISTED - 1).1;
            self.length_nanos = window.to_nanos - window.from_nanos + 1;
            series.iter_mut().for_each(|s| s.points.retain(|point| window.contains(point.time_nanos)));
        } else if times.len() < MAX_LISTED / WINDOW_FACTOR as usize {
            self.length_nanos = self.length_nanos.saturating_mul(WINDOW_FACTOR);
        }
        self.rest = (window.to_nanos < rest.to_nanos).then(|| TimeRange { from_nanos: window.to_nanos + 1, ..rest });
        profiles_of(series)
    }
}

/// Returns the profiles by hour and service, so that consecutive queries need the same symbols, and then by time.
fn profiles_of(series: Vec<SeriesPoints>) -> Vec<ListedProfile> {
    let mut all = Vec::new();
    for SeriesPoints { labels, points, .. } in series {
        all.extend(points.into_iter().map(|point| ListedProfile {
            time_nanos: point.time_nanos,
            labels: labels.clone(),
            id: point.profile_id,
            total: point.total,
            all_names: None,
        }));
    }
    all.sort_unstable_by(|a, b| (a.time_nanos, a.id, &a.labels).cmp(&(b.time_nanos, b.id, &b.labels)));
    // One query returns all points that are equal in these fields.
    all.dedup_by(|later, kept| {
        let is_same = (later.time_nanos, later.id, &later.labels) == (kept.time_nanos, kept.id, &kept.labels);
        if is_same {
            kept.total = kept.total.saturating_add(later.total);
        }
        is_same
    });
    for parts in all.chunk_by_mut(|a, b| (a.time_nanos, a.id) == (b.time_nanos, b.id)).filter(|parts| parts.len() > 1) {
        let names = parts.iter().flat_map(|part| part.labels.iter()).map(|label| label.name.clone());
        let names = Arc::new(names.collect::<BTreeSet<_>>());
        parts.iter_mut().for_each(|part| part.all_names = Some(names.clone()));
    }
    all.sort_by_cached_key(|profile| {
        (profile.time_nanos.div_euclid(HOUR_NANOS), profile.labels.get(names::SERVICE_NAME).map(str::to_owned))
    });
    all
}

#[cfg(test)]
mod tests {
    use flamestore_model::Point;

    use super::*;

    #[test]
    fn windows_list_each_profile_once_however_dense_they_are() {
        let burst = (0..30_000).map(|n| 5 * HOUR_NANOS + n / 3);
        let times: Vec<i64> = [-7, 0].into_iter().chain(burst).chain([900 * HOUR_NANOS, i64::MAX]).collect();
        let mut windows = ListingWindows::new(Some(TimeRange { from_nanos: -7, to_nanos: i64::MAX }));
        let (mut listed, mut queries) = (Vec::new(), 0);
        while let Some(window) = windows.current() {
            queries += 1;
            let point = |(id, time_nanos): (u128, i64)| Point {
                time_nanos,
                duration_nanos: 0,
                total: 1,
                profile_id: ProfileId(id.to_be_bytes()),
            };
            let points: Vec<Point> =
                (0..).zip(times.iter().copied()).filter(|(_, time)| window.contains(*time)).map(point).collect();
            // Stands for the memory limit of a query.
            if points.len() > 25_000 {
                assert!(windows.shorten());
                continue;
            }
            let found = windows.advance(vec![SeriesPoints { labels: Labels::default(), points, notes: Vec::new() }]);
            assert!(found.len() < MAX_LISTED + 3, "{} profiles", found.len());
            listed.extend(found.iter().map(|profile| profile.time_nanos));
        }
        assert_eq!(listed, times);
        assert!(queries < 150, "{queries} queries");
    }
}
