//! Chooses the processes whose stacks a search for leaks reads.
//!
//! A *life* is the time of an instance between two restarts. The stacks of one life cost 20 trees, so those of 300 pods
//! cannot all be read. But their totals are cheap:
//!
//! 1. [`Ranker::rank`] sorts all instances by the [lasting growth](total_growth) of their totals.
//! 2. [`Ranker::choose`] covers the time of each version with its steepest instances, the latest first, and adds two
//!    more.
//!
//! ```text
//!   pod a   ##########                      steepest first: c, a, b
//!   pod b   ########################        c and a cover the time, and b is read as a further instance
//!   pod c             ##############
//! ```

mod total_growth;

use std::sync::Arc;

use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use futures::future::try_join_all;

use crate::fleet::{Fleet, floor_to, usual_length};
use crate::history::{History, HistoryScope, LoadPoint, ValueMeaning};
use crate::levels::{GaugeReadings, resolution};
use crate::old_generation::OldCollections;
use crate::restarts::{restarts, sudden_falls};
use crate::trend::{Level, Trend};
use total_growth::TotalGrowth;
pub(crate) use total_growth::{fast_growth, suffixes};

/// A slow leak needs a process that lives this long. In a younger one, caches and pools that still fill look like a
/// leak.
pub(crate) const MIN_LIFE_MS: i64 = 2 * HOUR_MS;
/// A fast leak needs only this time. A process that runs out of memory every 40 minutes never reaches [`MIN_LIFE_MS`].
pub(crate) const MIN_FAST_LIFE_MS: i64 = 25 * MINUTE_MS;
/// Maximum number of spans in which the previous life is searched.
const MAX_SEARCHED_SPANS: usize = 4;
/// Maximum number of lives that cover the time, the latest first. With many deploys, that is one process of each of the
/// latest ten versions.
const MAX_LIVES: usize = 10;
/// The number of the steepest other instances that are read too. They show a leak in a pod that was not chosen to cover
/// its time.
const FURTHER_INSTANCES: usize = 2;
/// Maximum number of points by which an instance is ranked.
const RANKED_POINTS: i64 = 200;

/// The conditions under which a search reports a leak.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Criteria {
    /// The length of a life, unless it grows fast.
    min_life_ms: i64,
    /// A sudden fall below this part of the level is a restart.
    max_remaining: f64,
    /// The growth, as a part of the level of the process.
    pub(crate) min_growth: f64,
    /// The growth must outlast a warm-up, and load must not explain it.
    pub(crate) is_for_alerts: bool,
    /// Maximum number of spans whose instances are ranked, the latest first.
    max_spans: usize,
}

impl Criteria {
    /// A finding raises an alert, so its leak must add 5 % to its process. 20 MiB more in a heap of 1 GiB are only a
    /// row of the list of growth.
    pub(crate) const FINDING: Criteria = Criteria {
        min_life_ms: MIN_LIFE_MS,
        max_remaining: 0.5,
        min_growth: 0.05,
        is_for_alerts: true,
        max_spans: MAX_LIVES,
    };
    /// A person who looks at one service also wants to see a growth that is still short or small, or many versions ago:
    /// a process of seven minutes, 0.5 % of its heap, and up to 64 versions.
    pub(crate) const REPORT: Criteria = Criteria {
        min_life_ms: 7 * MINUTE_MS,
        max_remaining: 0.9,
        min_growth: 0.005,
        is_for_alerts: false,
        max_spans: 64,
    };
    /// A version that ran for an hour is too short for a finding, but can show a leak that is known from a later one.
    const KNOWN_LEAK: Criteria = Criteria { min_life_ms: HOUR_MS / 2, ..Criteria::FINDING };

    fn is_long_enough(self, scope: &HistoryScope, growth: TotalGrowth) -> bool {
        scope.length() >= self.min_life_ms || (growth.is_fast && scope.length() >= MIN_FAST_LIFE_MS)
    }

    fn shortest_life_ms(self) -> i64 {
        self.min_life_ms.min(MIN_FAST_LIFE_MS)
    }
}

/// An instance within one span. Without a label for instances, it stands for all of them.
#[derive(Debug)]
pub(crate) struct Instance {
    /// The index of its span in the fleet.
    pub(crate) span: usize,
    pub(crate) scope: HistoryScope,
    /// The trend and the growth of its total, over all its lives.
    pub(crate) trend: Trend,
    growth: TotalGrowth,
}

/// The time of an instance between two restarts.
#[derive(Debug, Clone)]
pub(crate) struct ProcessLifetime {
    /// The index of its span in the fleet.
    pub(crate) span: usize,
    pub(crate) scope: HistoryScope,
    /// That of its instance.
    pub(crate) timeline: Arc<Fleet>,
    /// Its total may have a fast leak.
    pub(crate) is_fast: bool,
    /// It starts, or ends, with a fall of the level, which is only taken for a restart.
    pub(crate) follows_fall: bool,
    pub(crate) ends_with_fall: bool,
    /// Set if its levels include garbage, and the search is for alerts.
    pub(crate) collections: Option<OldCollections>,
}

impl ProcessLifetime {
    /// Reads the levels by which a part of it is judged.
    pub(crate) async fn levels<H: History>(
        &self,
        history: &H,
        common_caller: Option<&str>,
        scope: &HistoryScope,
    ) -> Result<GaugeReadings, H::Error> {
        match self.collections.as_ref().filter(|collections| collections.cover_life()) {
            Some(collections) => collections.read_floors(history, common_caller, &self.timeline, scope).await,
            None => GaugeReadings::read(history, common_caller, &self.timeline, scope).await,
        }
    }
}

/// An instance that covers no time, but may be read as one of the [`FURTHER_INSTANCES`].
struct Spare {
    rank: Option<usize>,
    lives: Vec<ProcessLifetime>,
}

/// Reads totals, and no stacks.
pub(crate) struct Ranker<'a, H> {
    pub(crate) history: &'a H,
    pub(crate) measure: ValueMeaning,
    pub(crate) fleet: &'a Fleet,
    pub(crate) criteria: Criteria,
}

impl<H: History> Ranker<'_, H> {
    /// Returns the instances of the latest spans, the steepest first.
    pub(crate) async fn rank(&self) -> Result<Vec<Instance>, H::Error> {
        let reads = self.latest_spans().into_iter().map(|span| self.rank_span(span, self.fleet.whole.until_ms));
        let mut instances = Vec::from_iter(try_join_all(reads).await?.into_iter().flatten());
        sort_steepest_first(&mut instances);
        Ok(instances)
    }

    /// Returns the lives of the steepest instance at each time of each span, and of a few more, by their start.
    pub(crate) async fn choose(&self, ranked: &[Instance]) -> Result<Vec<ProcessLifetime>, H::Error> {
        let candidates = self.long_enough(ranked);
        let covering = self.latest_spans().into_iter().flat_map(|span| self.cover(ranked, span));
        let covering = Vec::from_iter(covering.take(MAX_LIVES));
        let further = candidates.iter().filter(|instance| covering.iter().all(|other| other.scope != instance.scope));
        let chosen = Vec::from_iter(covering.iter().chain(further.take(FURTHER_INSTANCES)).copied());
        let lives_of_each = try_join_all(chosen.iter().map(|instance| self.lives_of(instance))).await?;

        // An instance that restarts often can use up the limit. The other covering ones then compete as further
        // instances.
        let mut lives = Vec::new();
        let mut spares = Vec::new();
        for (at, own) in lives_of_each.into_iter().enumerate() {
            if at < covering.len() && lives.len() < MAX_LIVES {
                lives.extend(own);
            } else {
                spares.push(Spare { rank: candidates.iter().position(|it| it.scope == chosen[at].scope), lives: own });
            }
        }
        lives.truncate(MAX_LIVES);
        spares.sort_by_key(|spare| spare.rank);
        for spare in spares.into_iter().take(FURTHER_INSTANCES) {
            // The latest life can be too young to show a leak.
            lives.extend(spare.lives.into_iter().take(2));
        }
        lives.sort_by_key(|life| life.scope.from_ms);
        Ok(lives)
    }

    /// Returns a process that ran just before another one, up to the start of that. It is of the same span or of an
    /// earlier one.
    pub(crate) async fn previous(&self, life: &ProcessLifetime) -> Result<Option<ProcessLifetime>, H::Error> {
        let ranker = Ranker { criteria: Criteria::KNOWN_LEAK, ..*self };
        let mut span = life.span;
        for _ in 0..MAX_SEARCHED_SPANS {
            if let Some(previous) = ranker.last_life_before(span, life.scope.from_ms).await? {
                return Ok(Some(previous));
            }
            let Some(older) = self.fleet.predecessor(&self.fleet.spans[span]) else { break };
            span = older;
        }
        Ok(None)
    }

    async fn last_life_before(&self, span: usize, until_ms: i64) -> Result<Option<ProcessLifetime>, H::Error> {
        if until_ms - self.fleet.spans[span].from_ms < self.criteria.min_life_ms {
            return Ok(None);
        }
        let ranked = self.rank_span(span, until_ms).await?;
        for instance in self.cover(&ranked, span) {
            if let Some(latest) = self.lives_of(instance).await?.into_iter().next() {
                return Ok(Some(latest));
            }
        }
        Ok(None)
    }

    /// Returns the indexes of the spans that can hold a life, the latest first.
    fn latest_spans(&self) -> Vec<usize> {
        let all = &self.fleet.spans;
        let mut spans: Vec<usize> = (0..all.len()).collect();
        spans.retain(|span| all[*span].until_ms - all[*span].from_ms >= self.criteria.shortest_life_ms());
        spans.sort_by_key(|span| -all[*span].until_ms);
        spans.truncate(self.criteria.max_spans);
        spans
    }

    /// Returns the instances of a span up to a time, the steepest first.
    async fn rank_span(&self, span: usize, until_ms: i64) -> Result<Vec<Instance>, H::Error> {
        let whole = self.fleet.spans[span].scope(self.fleet.whole.from_ms, until_ms);
        let step_ms = usual_length(whole.length(), RANKED_POINTS);
        let aligned = whole.during(floor_to(whole.from_ms, step_ms), whole.until_ms);
        let mut instances = Vec::new();
        for (name, series) in self.history.instance_timelines(&aligned, step_ms).await? {
            if let Some(timeline) = Fleet::of(series, step_ms, whole.until_ms) {
                instances.push(self.instance(span, &HistoryScope { instance: Some(name), ..whole.clone() }, &timeline));
            }
        }
        if instances.is_empty()
            && let Some(timeline) = Fleet::read(self.history, &whole).await?
        {
            instances.push(self.instance(span, &whole, &timeline));
        }
        sort_steepest_first(&mut instances);
        Ok(instances)
    }

    fn instance(&self, span: usize, scope: &HistoryScope, timeline: &Fleet) -> Instance {
        let mut trend = Trend::default();
        let mut growth = TotalGrowth::default();
        for life in self.split_at_restarts(scope, timeline) {
            growth.add(TotalGrowth::of(timeline, &life, self.measure));
            let points = timeline.whole.points.iter().filter(|it| (life.from_ms..life.until_ms).contains(&it.time_ms));
            let levels = points.map(|point| Level { time_ms: point.time_ms as f64, value: point.per_instance() });
            trend.add(Trend::between_ends(&Vec::from_iter(levels)));
        }
        let scope = scope.during(scope.from_ms.max(timeline.whole.from_ms), timeline.whole.until_ms);
        Instance { span, scope, trend, growth }
    }

    fn long_enough<'r>(&self, ranked: &'r [Instance]) -> Vec<&'r Instance> {
        ranked.iter().filter(|instance| self.criteria.is_long_enough(&instance.scope, instance.growth)).collect()
    }

    /// Covers a span from its end backwards. Each round takes the steepest instance that reaches to within 15 minutes
    /// of the covered time, since a rollout ends its pods some minutes apart.
    fn cover<'r>(&self, ranked: &'r [Instance], span: usize) -> Vec<&'r Instance> {
        let mut remaining = self.long_enough(ranked);
        remaining.retain(|instance| instance.span == span);
        let mut chosen = Vec::new();
        let mut covered_from_ms = i64::MAX;
        while chosen.len() < MAX_LIVES {
            let Some(latest_ms) = remaining.iter().map(|it| it.scope.until_ms.min(covered_from_ms)).max() else {
                break;
            };
            let Some(&steepest) = remaining.iter().find(|it| it.scope.until_ms + HOUR_MS / 4 >= latest_ms) else {
                break;
            };
            chosen.push(steepest);
            covered_from_ms = steepest.scope.from_ms;
            remaining.retain(|it| it.scope.from_ms + self.criteria.shortest_life_ms() <= covered_from_ms);
        }
        chosen
    }

    /// Returns the lives of an instance that are long enough, the latest first. Its timeline is read again in finer
    /// steps.
    async fn lives_of(&self, instance: &Instance) -> Result<Vec<ProcessLifetime>, H::Error> {
        let Some(timeline) = Fleet::read(self.history, &instance.scope).await? else { return Ok(Vec::new()) };
        let timeline = Arc::new(timeline);
        let start_ms = instance.scope.from_ms.max(timeline.whole.from_ms);
        let mut lives = Vec::new();
        for (later_lives, scope) in self.split_at_restarts(&instance.scope, &timeline).into_iter().rev().enumerate() {
            let growth = TotalGrowth::of(&timeline, &scope, self.measure);
            if self.criteria.is_long_enough(&scope, growth) {
                let has_garbage = self.measure.keeps_garbage && self.criteria.is_for_alerts;
                lives.push(ProcessLifetime {
                    span: instance.span,
                    timeline: timeline.clone(),
                    is_fast: growth.is_fast,
                    follows_fall: scope.from_ms > start_ms,
                    ends_with_fall: later_lives > 0,
                    collections: has_garbage.then(|| OldCollections::of(&timeline, &scope, self.measure)),
                    scope,
                });
            }
        }
        Ok(lives)
    }

    fn split_at_restarts(&self, scope: &HistoryScope, timeline: &Fleet) -> Vec<HistoryScope> {
        let step_ms = resolution(timeline);
        let mut lives = Vec::new();
        let mut from_ms = scope.from_ms.max(timeline.whole.from_ms);
        for restart_ms in self.times_of_restarts(timeline) {
            // The time of a restart is not exact, and the points beside it can have both processes.
            let margin_ms = ((restart_ms - from_ms) / 8).min(5 * MINUTE_MS).max(step_ms);
            lives.push(scope.during(from_ms, restart_ms - margin_ms));
            from_ms = restart_ms + step_ms;
        }
        lives.push(scope.during(from_ms, timeline.whole.until_ms));
        lives.retain(|life| life.length() > 0);
        lives
    }

    fn times_of_restarts(&self, timeline: &Fleet) -> Vec<i64> {
        if !self.measure.may_restart {
            return Vec::new();
        }
        let points = &timeline.whole.points;
        let points_per_profile = (resolution(timeline) / timeline.step_ms) as usize;
        let profiles: Vec<LoadPoint> = points.iter().step_by(points_per_profile).copied().collect();
        let mut times_ms = restarts(points, timeline.step_ms);
        times_ms.extend(sudden_falls(&profiles, self.criteria.max_remaining, self.criteria.shortest_life_ms()));
        times_ms.sort_unstable();
        times_ms
    }
}

/// A ramp runs between the middles of cells, so it needs only 80 % of the shortest life.
pub(crate) fn shortest_ramp_ms(min_life_ms: i64) -> i64 {
    min_life_ms * 4 / 5
}

fn sort_steepest_first(instances: &mut [Instance]) {
    instances.sort_by(|a, b| b.growth.is_fast.cmp(&a.growth.is_fast).then(b.growth.amount.total_cmp(&a.growth.amount)));
}
