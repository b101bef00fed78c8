//! Ranks all instances by the growth of their totals, and chooses the processes whose stacks are read.

use std::sync::Arc;

use flamestore_compare::heap_period;
use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use futures::future::try_join_all;

use crate::fleet::{Fleet, floor_to, usual_length};
use crate::history::{History, HistoryScope, LoadPoint, ValueMeaning};
use crate::levels::resolution;
use crate::ramp::Trend;
use crate::restarts::{restarts, sudden_falls};

/// A slow leak needs a process that lives this long. In a younger one, caches and pools that still fill look like a
/// leak.
pub(crate) const MIN_LIFE_MS: i64 = 2 * HOUR_MS;
/// A fast leak needs only this time, because its process may run out of memory before [`MIN_LIFE_MS`].
pub(crate) const MIN_FAST_LIFE_MS: i64 = 25 * MINUTE_MS;
/// A fast leak has added this part of the heap of its process. So 100 MiB more are fast in a process of 200 MiB, and
/// have to wait for [`MIN_LIFE_MS`] in one of 2 GiB.
const MIN_FAST_GROWTH: f64 = 0.4;
/// A fast leak has also added this many samples: 64 MiB in samples of 512 KiB, or 128 goroutines or threads. So a
/// process that goes from 20 to 40 MiB while it warms up has no fast leak.
const MIN_FAST_SAMPLES: f64 = 128.0;
/// Maximum number of spans in which the previous life is searched.
const MAX_SEARCHED_RUNS: usize = 4;
/// Maximum number of lives that cover the time, the latest first. With many deploys, that is one process of each of the
/// latest ten versions.
const MAX_LIVES: usize = 10;
/// The number of the steepest other instances that are read too. They show a leak in a pod that was not chosen to cover
/// its time.
const FURTHER_INSTANCES: usize = 2;
/// Maximum number of points by which an instance is ranked.
const RANKED_POINTS: i64 = 200;

/// The evidence that a search asks for.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Demands {
    /// The length of a life, unless it grows fast.
    pub(crate) min_life: i64,
    /// A sudden fall below this part of the level is a restart.
    pub(crate) max_remaining: f64,
    /// The growth, as a part of the level of the process.
    pub(crate) min_growth: f64,
    /// The growth must outlast a warm-up, and load must not explain it.
    pub(crate) is_for_alerts: bool,
    /// Maximum number of spans whose instances are ranked, the latest first.
    max_spans: usize,
}

impl Demands {
    /// A finding raises an alert, so its leak must add 5 % to its process. 20 MiB more in a heap of 1 GiB are only a
    /// row of the list of growth.
    pub(crate) const FINDING: Demands = Demands {
        min_life: MIN_LIFE_MS,
        max_remaining: 0.5,
        min_growth: 0.05,
        is_for_alerts: true,
        max_spans: MAX_LIVES,
    };
    /// A person who looks at one service also wants to see a growth that is still short or small, or many versions ago:
    /// a process of seven minutes, 0.5 % of its heap, and up to 64 versions.
    pub(crate) const REPORT: Demands =
        Demands { min_life: 7 * MINUTE_MS, max_remaining: 0.9, min_growth: 0.005, is_for_alerts: false, max_spans: 64 };
    /// A short life can show a leak that is known from another one.
    const TRACE: Demands = Demands { min_life: HOUR_MS / 2, ..Demands::FINDING };

    fn admits(self, scope: &HistoryScope, steepness: Steepness) -> bool {
        scope.length() >= self.min_life || (steepness.is_fast && scope.length() >= MIN_FAST_LIFE_MS)
    }
}

/// An instance within one span. Without a label for instances, it stands for all of them.
#[derive(Debug)]
pub(crate) struct Instance {
    /// The index of its span in the fleet.
    pub(crate) span: usize,
    pub(crate) scope: HistoryScope,
    pub(crate) trend: Trend,
    steepness: Steepness,
}

/// The time of an instance between two restarts.
#[derive(Debug, Clone)]
pub(crate) struct ProcessLifetime {
    pub(crate) span: usize,
    pub(crate) scope: HistoryScope,
    pub(crate) timeline: Arc<Fleet>,
    /// Its total may have a fast leak.
    pub(crate) is_fast: bool,
    /// It starts with a fall of the level, which is only taken for a restart.
    pub(crate) follows_fall: bool,
    pub(crate) ends_with_fall: bool,
}

/// The lasting growth of a total.
#[derive(Debug, Clone, Copy, Default)]
struct Steepness {
    is_fast: bool,
    amount: f64,
}

impl Steepness {
    /// Each end of a life adds the smaller gain between its thirds, so a step or a warm-up adds nothing.
    fn of(timeline: &Fleet, life: &HistoryScope, measure: ValueMeaning) -> Steepness {
        let mut steepness = Steepness::default();
        for end in ends(life, true) {
            let level =
                |part: &HistoryScope| timeline.load(&timeline.whole, part.from_ms, part.until_ms).per_instance();
            let levels: Vec<f64> = end.parts(3).iter().map(level).filter(|level| *level > 0.0).collect();
            let [early, middle, late] = levels[..] else { continue };
            steepness.amount += (middle - early).min(late - middle);
            steepness.is_fast |= end.length() <= MIN_LIFE_MS && late - middle >= fast_growth(early, measure) / 6.0;
        }
        steepness
    }
}

/// Returns the growth from which a leak in a process of some level is fast.
pub(crate) fn fast_growth(level: f64, measure: ValueMeaning) -> f64 {
    match measure.unit_bytes {
        Some(bytes) => (MIN_FAST_SAMPLES * heap_period(bytes, measure.period)).max(MIN_FAST_GROWTH * level),
        // Goroutines and threads follow the load more closely than memory does, so they must double.
        None => MIN_FAST_SAMPLES.max(level),
    }
}

/// Returns a life, and then ever shorter ends of it. A recent leak is too small a part of the whole.
pub(crate) fn ends(life: &HistoryScope, is_fast: bool) -> Vec<HistoryScope> {
    let short_enough = if is_fast { 3 * MIN_FAST_LIFE_MS } else { 4 * MIN_LIFE_MS };
    let mut ends = vec![life.clone()];
    let mut length = life.length();
    while length > short_enough {
        length = floor_to(length * 2 / 5, MINUTE_MS);
        ends.push(life.during(life.until_ms - length, life.until_ms));
    }
    ends
}

/// Reads totals, and no stacks.
pub(crate) struct Ranker<'a, H> {
    pub(crate) history: &'a H,
    pub(crate) measure: ValueMeaning,
    pub(crate) fleet: &'a Fleet,
    pub(crate) demands: Demands,
}

impl<H: History> Ranker<'_, H> {
    /// Returns the instances of the latest spans, the steepest first.
    pub(crate) async fn rank(&self) -> Result<Vec<Instance>, H::Error> {
        let runs = self.latest_runs().into_iter().map(|span| self.rank_run(span, self.fleet.whole.until_ms));
        let mut instances = Vec::from_iter(try_join_all(runs).await?.into_iter().flatten());
        sort(&mut instances);
        Ok(instances)
    }

    /// Returns the lives of the steepest instance at each time of each span, and of a few more, by their start.
    pub(crate) async fn choose(&self, ranked: &[Instance]) -> Result<Vec<ProcessLifetime>, H::Error> {
        let admitted = self.admitted(ranked);
        let covering = self.latest_runs().into_iter().flat_map(|span| self.cover(ranked, span));
        let mut read = Vec::from_iter(covering.take(MAX_LIVES));
        let covering_count = read.len();
        let others = admitted.iter().filter(|instance| read.iter().all(|other| other.scope != instance.scope));
        read.extend(Vec::from_iter(others.take(FURTHER_INSTANCES)));
        let of_each = try_join_all(read.iter().map(|instance| self.lives_of(instance))).await?;

        let mut lives: Vec<ProcessLifetime> = Vec::new();
        let mut left = Vec::new();
        for (at, (instance, own)) in read.into_iter().zip(of_each).enumerate() {
            if at < covering_count && lives.len() < MAX_LIVES {
                lives.extend(own);
            } else {
                left.push((admitted.iter().position(|other| other.scope == instance.scope), own));
            }
        }
        lives.truncate(MAX_LIVES);
        left.sort_by_key(|(rank, _)| *rank);
        for (_, own) in left.into_iter().take(FURTHER_INSTANCES) {
            // The latest life can be too young to show a leak.
            lives.extend(own.into_iter().take(2));
        }
        lives.sort_by_key(|life| life.scope.from_ms);
        Ok(lives)
    }

    /// Returns a process that ran just before another one, up to the start of that.
    pub(crate) async fn previous(&self, life: &ProcessLifetime) -> Result<Option<ProcessLifetime>, H::Error> {
        let tracer =
            Ranker { history: self.history, measure: self.measure, fleet: self.fleet, demands: Demands::TRACE };
        let mut span = life.span;
        for _ in 0..MAX_SEARCHED_RUNS {
            if life.scope.from_ms - self.fleet.spans[span].from_ms >= tracer.demands.min_life {
                let ranked = tracer.rank_run(span, life.scope.from_ms).await?;
                for instance in tracer.cover(&ranked, span) {
                    let lives = tracer.lives_of(instance).await?;
                    if !lives.is_empty() {
                        return Ok(lives.into_iter().next());
                    }
                }
            }
            let Some(older) = self.fleet.predecessor(&self.fleet.spans[span]) else { break };
            span = older;
        }
        Ok(None)
    }

    fn shortest_life(&self) -> i64 {
        self.demands.min_life.min(MIN_FAST_LIFE_MS)
    }

    fn latest_runs(&self) -> Vec<usize> {
        let all = &self.fleet.spans;
        let mut spans: Vec<usize> = (0..all.len()).collect();
        spans.retain(|span| all[*span].until_ms - all[*span].from_ms >= self.shortest_life());
        spans.sort_by_key(|span| -all[*span].until_ms);
        spans.truncate(self.demands.max_spans);
        spans
    }

    async fn rank_run(&self, span: usize, until_ms: i64) -> Result<Vec<Instance>, H::Error> {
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
        sort(&mut instances);
        Ok(instances)
    }

    fn instance(&self, span: usize, scope: &HistoryScope, timeline: &Fleet) -> Instance {
        let mut trend = Trend::default();
        let mut steepness = Steepness::default();
        for life in self.split(scope, timeline) {
            let of_life = Steepness::of(timeline, &life, self.measure);
            steepness.is_fast |= of_life.is_fast;
            steepness.amount += of_life.amount;
            let points = timeline.whole.points.iter().filter(|it| (life.from_ms..life.until_ms).contains(&it.time_ms));
            let levels = Vec::from_iter(points.map(|point| (point.time_ms as f64, point.per_instance())));
            trend.add(Trend::between_ends(&levels));
        }
        let scope = scope.during(scope.from_ms.max(timeline.whole.from_ms), timeline.whole.until_ms);
        Instance { span, scope, trend, steepness }
    }

    fn admitted<'r>(&self, ranked: &'r [Instance]) -> Vec<&'r Instance> {
        ranked.iter().filter(|instance| self.demands.admits(&instance.scope, instance.steepness)).collect()
    }

    /// Returns the steepest instance at each time of a span, the latest first.
    fn cover<'r>(&self, ranked: &'r [Instance], span: usize) -> Vec<&'r Instance> {
        let mut left = self.admitted(ranked);
        left.retain(|instance| instance.span == span);
        let mut chosen = Vec::new();
        let mut until_ms = i64::MAX;
        while chosen.len() < MAX_LIVES {
            let Some(latest_ms) = left.iter().map(|it| it.scope.until_ms.min(until_ms)).max() else { break };
            let Some(steepest) = left.iter().copied().find(|it| it.scope.until_ms + HOUR_MS / 4 >= latest_ms) else {
                break;
            };
            chosen.push(steepest);
            until_ms = steepest.scope.from_ms;
            left.retain(|instance| instance.scope.from_ms + self.shortest_life() <= until_ms);
        }
        chosen
    }

    /// Returns the lives of an instance, the latest first. Its timeline is read again in finer steps.
    async fn lives_of(&self, instance: &Instance) -> Result<Vec<ProcessLifetime>, H::Error> {
        let Some(timeline) = Fleet::read(self.history, &instance.scope).await? else { return Ok(Vec::new()) };
        let timeline = Arc::new(timeline);
        let start_ms = instance.scope.from_ms.max(timeline.whole.from_ms);
        let mut lives = Vec::new();
        for (later_lives, scope) in self.split(&instance.scope, &timeline).into_iter().rev().enumerate() {
            let steepness = Steepness::of(&timeline, &scope, self.measure);
            if self.demands.admits(&scope, steepness) {
                let follows_fall = scope.from_ms > start_ms;
                lives.push(ProcessLifetime {
                    span: instance.span,
                    scope,
                    timeline: timeline.clone(),
                    is_fast: steepness.is_fast,
                    follows_fall,
                    ends_with_fall: later_lives > 0,
                });
            }
        }
        Ok(lives)
    }

    /// Returns the times between the restarts of an instance.
    fn split(&self, scope: &HistoryScope, timeline: &Fleet) -> Vec<HistoryScope> {
        let step_ms = resolution(timeline);
        let points = &timeline.whole.points;
        let profiles: Vec<LoadPoint> = points.iter().step_by((step_ms / timeline.step_ms) as usize).copied().collect();
        let mut falls = Vec::new();
        if self.measure.may_restart {
            falls.extend(restarts(points, timeline.step_ms));
            falls.extend(sudden_falls(&profiles, self.demands.max_remaining, self.shortest_life()));
        }
        falls.sort_unstable();
        let mut lives = Vec::new();
        let mut from_ms = scope.from_ms.max(timeline.whole.from_ms);
        for fall_ms in falls {
            // The time of a restart is not exact, and the points beside it can have both processes.
            let margin = ((fall_ms - from_ms) / 8).min(5 * MINUTE_MS).max(step_ms);
            lives.push(scope.during(from_ms, fall_ms - margin));
            from_ms = fall_ms + step_ms;
        }
        lives.push(scope.during(from_ms, timeline.whole.until_ms));
        lives.retain(|life| life.length() > 0);
        lives
    }
}

fn sort(instances: &mut [Instance]) {
    instances.sort_by(|a, b| {
        b.steepness.is_fast.cmp(&a.steepness.is_fast).then(b.steepness.amount.total_cmp(&a.steepness.amount))
    });
}
