//! Finds the times at which all instances of a version were replaced, as by a new ConfigMap. Such a *restart* is
//! compared like a deploy. Its sides are the times before and after the rollout:
//!
//! ```text
//!   pod a   ##################
//!   pod b   #####################
//!   pod c                   ###################
//!   pod d                      ################
//!           [    before    ]     [    after   ]
//! ```
//!
//! These events are no restarts:
//!
//! | event | reason |
//! |---|---|
//! | autoscaling, or one new pod among several | an old instance goes on |
//! | pods that are renewed one by one over hours | the rollout takes over an hour, or half as long as the old pods have lived |
//! | the next run of a cron job | there is a pause between the old and the new instances |
//! | short-lived pods | the old ones have lived for less than 30 minutes, or were replaced twice in the last four hours |
//! | the promotion of a canary | another version ran just before |
//!
//! A restart is certain only some minutes after its last old instance. A gate asks sooner, so one that [may be
//! ending](is_ending) already counts as young. A scale-up looks the same in its first minutes.
//!
//! Both searches try one time in each minute, so they stay cheap with thousands of instances.

use flamestore_compare::Sides;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use super::{MAX_DEPLOYS, MIN_AGE_MS};
use crate::change_point::MIN_DURATION_MS;
use crate::fleet::{Fleet, VersionSpan, floor_to};
use crate::history::{History, InstanceSpan};
use crate::statistics::median;
use crate::window::SIDE_MS;

/// The replacement of all instances within one span.
#[derive(Debug)]
pub(crate) struct Restart {
    /// The index of that span in the fleet.
    pub(crate) index: usize,
    /// Its parts before and after the rollout. They reach to the neighbouring restarts.
    pub(crate) parts: Sides<VersionSpan>,
}

#[derive(Debug, Default)]
pub(crate) struct Restarts {
    pub(crate) completed: Vec<Restart>,
    /// A further one seems to end with the data.
    pub(crate) has_one_ending: bool,
}

/// A time that no instance has outlived.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Replacement {
    /// The minutes in which old and new instances ran together, or in which none ran.
    from_ms: i64,
    pub(crate) until_ms: i64,
    /// The median age of the old instances at its start.
    pub(crate) age_ms: i64,
}

/// Returns the restarts of the latest spans. It reads the instances only of those spans that had some turnover.
pub(crate) async fn restarts<H: History>(history: &H, fleet: &Fleet) -> Result<Restarts, H::Error> {
    let mut indexes = Vec::from_iter(fleet.spans.len().saturating_sub(MAX_DEPLOYS)..fleet.spans.len());
    indexes.retain(|index| {
        let span = &fleet.spans[*index];
        span.until_ms - span.from_ms > SIDE_MS && has_turnover(history, span)
    });
    if indexes.is_empty() {
        return Ok(Restarts::default());
    }
    let spans = indexes.iter().map(|index| &fleet.spans[*index]);
    let scopes = Vec::from_iter(spans.map(|span| span.scope(span.from_ms, span.until_ms)));
    let mut found = Restarts::default();
    for (index, instances) in indexes.into_iter().zip(history.instances(&scopes).await?) {
        found.completed.extend(restarts_of_span(fleet, index, &instances));
        found.has_one_ending |= is_ending(fleet, index, &instances);
    }
    Ok(found)
}

/// Returns whether a version has had more processes than usually run at a time.
pub(crate) fn has_turnover<H: History>(history: &H, span: &VersionSpan) -> bool {
    let usual = median(span.points.iter().map(|point| point.instances)).unwrap_or(0.0);
    history.count_processes(&span.version) as f64 > usual.round().max(1.0)
}

fn restarts_of_span(fleet: &Fleet, index: usize, instances: &[InstanceSpan]) -> Vec<Restart> {
    let span = &fleet.spans[index];
    let all = replacements(fleet, instances);
    let is_restart = |one: &&Replacement| has_settled_baseline(one, &all) && runs_alone(fleet, index, one);
    let kept = Vec::from_iter(all.iter().filter(is_restart));
    let mut found = Vec::new();
    for (at, one) in kept.iter().enumerate() {
        let first_ms = kept[..at].last().map_or(span.from_ms, |earlier| earlier.until_ms);
        let last_ms = kept.get(at + 1).map_or(span.until_ms, |later| later.from_ms);
        if let Some(before) = fleet.part_of_span(span, first_ms, one.from_ms)
            && let Some(after) = fleet.part_of_span(span, one.until_ms, last_ms)
        {
            found.push(Restart { index, parts: Sides { before, after } });
        }
    }
    found
}

/// Returns whether the data ends with the rollout of a restart. Each instance that has started within the last hour, and
/// after the latest replacement, may be its first one.
fn is_ending(fleet: &Fleet, index: usize, instances: &[InstanceSpan]) -> bool {
    let Some(now_ms) = instances.iter().map(|instance| instance.last_ms).max() else { return false };
    if fleet.continues_after(fleet.spans[index].until_ms) {
        return false;
    }
    let all = replacements(fleet, instances);
    let earliest_ms = all.last().map_or(0, |latest| latest.until_ms).max(now_ms - HOUR_MS);
    let mut starts_ms = Vec::from_iter(instances.iter().map(|instance| instance.first_ms));
    starts_ms.retain(|start_ms| *start_ms > earliest_ms);
    starts_ms.sort_unstable();
    starts_ms.dedup_by_key(|start_ms| floor_to(*start_ms, MINUTE_MS));
    let mut rollouts = starts_ms.into_iter().filter_map(|start_ms| maybe_complete(fleet, instances, start_ms, now_ms));
    rollouts.any(|one| has_settled_baseline(&one, &all) && runs_alone(fleet, index, &one))
}

/// Returns the rollout from a time on, if it may be complete although the profiles do not show that yet. A new instance
/// shows only with its first profile, and an old one seems to run until it has shut down and missed one. So the rollout
/// must have started an instance in the last minutes, and one of these must hold:
///
/// - The new instances are as many as the old ones, and all have started lately or an old one has stopped. A slow scale-up
///   has neither.
/// - They are a quarter as many, which is the first batch in Kubernetes, and it is too early to see an old one stop.
/// - Half of the old ones have stopped, one of them lately, and the new ones outnumber the rest.
fn maybe_complete(fleet: &Fleet, instances: &[InstanceSpan], from_ms: i64, now_ms: i64) -> Option<Replacement> {
    let runs = |instance: &InstanceSpan| instance.last_ms + fleet.profile_ms >= now_ms;
    let is_recent = |time_ms: i64| now_ms - time_ms < MIN_AGE_MS + fleet.profile_ms;
    let old = Vec::from_iter(instances.iter().filter(|instance| is_old_at(instance, from_ms)));
    let new = Vec::from_iter(instances.iter().filter(|instance| instance.first_ms >= from_ms && runs(instance)));
    let remaining = old.iter().filter(|instance| runs(instance)).count();
    let has_started_one = new.iter().any(|instance| is_recent(instance.first_ms));
    let has_stopped_one = old.iter().any(|instance| !runs(instance) && is_recent(instance.last_ms));

    let has_all_new = new.len() >= old.len() && (is_recent(from_ms) || remaining < old.len());
    let has_first_batch = 4 * new.len() >= old.len() && !fleet.continues_after(from_ms);
    let has_replaced_most = has_stopped_one && 2 * remaining <= old.len() && remaining < new.len();
    if !(has_started_one && (has_all_new || has_first_batch || has_replaced_most)) {
        return None;
    }
    let age_ms = median(old.iter().map(|instance| (from_ms - instance.first_ms) as f64))? as i64;
    Some(Replacement { from_ms, until_ms: now_ms, age_ms })
}

/// Returns whether an instance ran in the minutes before a rollout.
fn is_old_at(instance: &InstanceSpan, from_ms: i64) -> bool {
    instance.first_ms < from_ms && instance.last_ms >= from_ms - MIN_AGE_MS
}

/// Returns whether the old instances have lived long enough for a side, and their end was no routine.
fn has_settled_baseline(replacement: &Replacement, all: &[Replacement]) -> bool {
    let Replacement { from_ms, until_ms, age_ms } = *replacement;
    let recent = all.iter().filter(|other| (from_ms - MIN_DURATION_MS..from_ms).contains(&other.from_ms));
    age_ms >= SIDE_MS.max(2 * (until_ms - from_ms)) && recent.count() < 2
}

fn runs_alone(fleet: &Fleet, index: usize, replacement: &Replacement) -> bool {
    let from_ms = replacement.from_ms - SIDE_MS;
    let overlaps = |other: &VersionSpan| other.from_ms <= replacement.until_ms && other.until_ms > from_ms;
    fleet.spans.iter().enumerate().all(|(at, other)| at == index || !overlaps(other))
}

/// Returns the replacements by their time. Of overlapping ones, the shortest stays: a pod that an autoscaler has added
/// before a rollout would otherwise count as its first one.
pub(crate) fn replacements(fleet: &Fleet, instances: &[InstanceSpan]) -> Vec<Replacement> {
    let mut ends_ms = Vec::from_iter(instances.iter().map(|instance| instance.last_ms));
    ends_ms.sort_unstable();
    let of_minutes = ends_ms.chunk_by(|a, b| floor_to(a - 1, MINUTE_MS) == floor_to(b - 1, MINUTE_MS));
    let ends_ms =
        of_minutes.filter_map(|ends_ms| ends_ms.last().copied()).filter(|end_ms| fleet.continues_after(*end_ms));
    let max_pause_ms = MIN_AGE_MS + fleet.profile_ms;
    let mut all = Vec::from_iter(ends_ms.filter_map(|end_ms| ending_at(instances, end_ms, max_pause_ms)));
    all.sort_by_key(|one| one.until_ms - one.from_ms);
    let mut kept: Vec<Replacement> = Vec::new();
    for one in all {
        if kept.iter().all(|other| other.until_ms < one.from_ms || one.until_ms < other.from_ms) {
            kept.push(one);
        }
    }
    kept.sort_by_key(|one| one.from_ms);
    kept
}

/// Returns the replacement whose last old instance ends at a time. It starts with the oldest instance that is left then.
fn ending_at(instances: &[InstanceSpan], end_ms: i64, max_pause_ms: i64) -> Option<Replacement> {
    let remaining = instances.iter().filter(|instance| instance.last_ms > end_ms);
    let start_ms = remaining.map(|instance| instance.first_ms).min()?;
    if !(end_ms - HOUR_MS..=end_ms + max_pause_ms).contains(&start_ms) {
        return None;
    }
    let from_ms = start_ms.min(end_ms);
    let is_old = |instance: &&InstanceSpan| is_old_at(instance, from_ms);
    let ages_ms = instances.iter().filter(is_old).map(|old| (from_ms - old.first_ms) as f64);
    Some(Replacement {
        from_ms: floor_to(from_ms, MINUTE_MS),
        until_ms: floor_to(start_ms.max(end_ms) + MINUTE_MS - 1, MINUTE_MS),
        age_ms: median(ages_ms)? as i64,
    })
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::*;
    use crate::history::{LoadPoint, VersionSeries};

    /// Each pod has the minutes of its life.
    fn history(pods: impl IntoIterator<Item = Range<i64>>) -> (Fleet, Vec<InstanceSpan>) {
        let pods = Vec::from_iter(pods);
        let point = |minute: i64| LoadPoint {
            time_ms: minute * MINUTE_MS,
            value: 1.0,
            instances: pods.iter().filter(|life| life.contains(&minute)).count() as f64,
        };
        let series = VersionSeries { version: "1".into(), points: (0..600).map(point).collect(), profile_ms: 15_000 };
        let fleet = Fleet::of(vec![series], MINUTE_MS, 600 * MINUTE_MS).unwrap();
        let instances = Vec::from_iter(pods.iter().map(|life| InstanceSpan {
            name: String::new(),
            first_ms: life.start * MINUTE_MS,
            last_ms: life.end * MINUTE_MS,
        }));
        (fleet, instances)
    }

    /// Returns the minutes between the sides of each restart.
    fn rollouts(pods: impl IntoIterator<Item = Range<i64>>) -> Vec<(i64, i64)> {
        let (fleet, instances) = history(pods);
        let found = restarts_of_span(&fleet, 0, &instances).into_iter().map(|restart| restart.parts);
        found.map(|parts| (parts.before.until_ms / MINUTE_MS, parts.after.from_ms / MINUTE_MS)).collect()
    }

    fn ends_with_restart(pods: impl IntoIterator<Item = Range<i64>>) -> bool {
        let (fleet, instances) = history(pods);
        is_ending(&fleet, 0, &instances)
    }

    #[test]
    fn a_restart_is_noticed_while_its_last_old_pod_stops() {
        assert!(ends_with_restart([0..101, 0..102, 0..103, 100..103, 101..103, 102..103]));
        assert!(ends_with_restart([0..101, 0..102, 100..102, 101..102]));
        assert!(ends_with_restart([0..100, 0..100, 100..101, 100..101]));
        assert!(ends_with_restart([0..101, 100..102]));
    }

    #[test]
    fn a_restart_is_noticed_before_any_old_pod_is_seen_to_stop() {
        let with_new = |old: usize, new: usize, age: i64| {
            ends_with_restart([vec![0..100 + age; old], vec![100..100 + age; new]].concat())
        };
        // A pod has become ready after three minutes, and the old one is shutting down.
        assert_eq!([3, 6].map(|age| with_new(1, 1, age)), [true, false]);
        // Only the first batch of a quick rollout has sent profiles.
        assert_eq!([1, 2].map(|age| with_new(8, 2, age)), [true, false]);
        assert!(!with_new(8, 1, 1));
    }

    #[test]
    fn a_slow_scale_up_is_no_ending_restart_unless_an_old_pod_has_stopped() {
        // Ten pods get one more in each minute.
        let grown = |now: i64, end_of_first: i64| {
            let old = (0..10).map(|pod| 0..if pod == 0 { end_of_first } else { now });
            ends_with_restart(old.chain((100..now).map(|start| start..now)))
        };
        assert_eq!([110, 130, 150].map(|now| grown(now, now)), [false; 3]);
        assert!(grown(110, 102));
    }

    #[test]
    fn autoscaling_one_new_pod_and_routine_are_no_ending_restart() {
        assert!(!ends_with_restart([0..102, 0..102, 0..102, 100..102, 100..102]));
        assert!(!ends_with_restart([0..102, 0..101, 0..101]));
        assert!(!ends_with_restart([0..102, 0..100, 100..102]));
        assert!(!ends_with_restart([0..199, 180..200]));
        assert!(!ends_with_restart([0..45, 60..61]));
        assert!(!ends_with_restart([0..20, 20..21]));
        // One pod is renewed 20 minutes after a restart.
        assert!(!ends_with_restart([0..101, 0..102, 100..120, 101..121, 120..121]));
    }

    #[test]
    fn a_restart_can_be_rolling_or_have_a_short_pause() {
        assert_eq!(rollouts([0..101, 0..104, 100..130, 103..130]), [(100, 104)]);
        assert_eq!(rollouts([0..100, 0..100, 102..130, 102..130]), [(100, 102)]);
        assert_eq!(rollouts([0..100, 100..200, 200..230]), [(100, 100), (200, 200)]);
    }

    #[test]
    fn a_pod_that_was_added_before_a_rollout_is_an_old_one() {
        assert_eq!(rollouts([0..301, 0..304, 260..308, 300..330, 303..330, 307..330]), [(300, 308)]);
    }

    #[test]
    fn autoscaling_one_new_pod_and_a_late_profile_are_no_restarts() {
        assert_eq!(rollouts([0..200, 100..150, 100..160]), []);
        assert_eq!(rollouts([0..200, 0..100, 100..200]), []);
        assert_eq!(rollouts([0..199, 180..200]), []);
    }

    #[test]
    fn cron_jobs_and_short_lived_pods_are_no_restarts() {
        assert_eq!(rollouts((0..9).map(|hour| 60 * hour..60 * hour + 45)), []);
        assert_eq!(rollouts((0..30).map(|n| 20 * n..20 * n + 20)), []);
        assert_eq!(rollouts((0..25).map(|n| 20 * n..20 * n + 60)), []);
        // The data begins with them, so only the third replacement is known to be routine.
        assert_eq!(rollouts((0..10).map(|hour| 60 * hour..60 * hour + 60)), [(60, 60), (120, 120)]);
    }
}
