//! A service without noise, whose stacks a test states for each minute. Only a threshold then decides its findings.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::ops::Range;

use flamestore_detect::{
    Detection, Finding, History, HistoryScope, InstanceSpan, LoadPoint, Method, ValueMeaning, VersionSeries,
};
use flamestore_flamegraph::{FrameOrigin, Tree, TreeMerger};
use flamestore_model::frame::CodeKind;
use flamestore_model::senders::WarmUp;
use flamestore_model::time::DAY_MS;

use crate::service::{MINUTE_MS, now};

/// Minute 0 is a midnight.
const START_MS: i64 = 20_000 * DAY_MS;
const MIB: f64 = 1024.0 * 1024.0;
const SAMPLE_NANOS: i64 = 10_000_000;
pub(crate) const MAX_BYTES: usize = 32 << 20;

pub(crate) fn ms(minute: usize) -> i64 {
    START_MS + minute as i64 * MINUTE_MS
}

pub(crate) fn minute(time_ms: i64) -> usize {
    ((time_ms - START_MS).max(0) / MINUTE_MS) as usize
}

/// The stacks of one pod in one minute, in cores, threads or MiB. The functions that start with `my.` are own code.
#[derive(Default)]
pub(crate) struct Stacks(Vec<(String, f64)>);

impl Stacks {
    /// Returns twenty equal handlers with this cost together.
    pub(crate) fn usual(cost: f64) -> Stacks {
        Stacks::scattered(cost, 0.0)
    }

    /// Like [`Stacks::usual`], but one handler in three costs this part more, and one as much less.
    pub(crate) fn scattered(cost: f64, part: f64) -> Stacks {
        let cost_of =
            |number: usize| cost / 20.0 * [1.0, 1.0 + part, 1.0 - part][if number < 18 { number % 3 } else { 0 }];
        (0..20).fold(Stacks::default(), |all, number| all.with(&format!("my.handler{number}"), cost_of(number)))
    }

    /// Adds a stack below a server, with `;` between its functions.
    pub(crate) fn with(self, stack: &str, cost: f64) -> Stacks {
        self.with_thread(&format!("serve;{stack}"), cost)
    }

    /// Adds a whole stack of two or more functions.
    pub(crate) fn with_thread(mut self, stack: &str, cost: f64) -> Stacks {
        self.0.push((stack.to_owned(), cost));
        self
    }
}

struct Pod {
    version: String,
    life: Range<usize>,
    /// The cost of each stack in each minute of the life.
    costs: BTreeMap<String, Vec<f64>>,
}

/// The minutes of a pod within a scope, counted from its start.
struct Selected<'a> {
    number: usize,
    pod: &'a Pod,
    ages: Range<usize>,
}

pub(crate) struct Script {
    method: Method,
    pods: Vec<Pod>,
}

impl Script {
    pub(crate) fn new(method: Method) -> Script {
        Script { method, pods: Vec::new() }
    }

    /// Adds some equal pods. `stacks` gets the minute of the history.
    pub(crate) fn pods(
        mut self,
        count: usize,
        version: &str,
        life: Range<usize>,
        stacks: impl Fn(usize) -> Stacks,
    ) -> Script {
        let mut costs = BTreeMap::new();
        for minute in life.clone() {
            for (stack, cost) in stacks(minute).0 {
                costs.entry(stack).or_insert_with(|| vec![0.0; life.len()])[minute - life.start] += cost;
            }
        }
        self.pods.extend((0..count).map(|_| Pod {
            version: version.to_owned(),
            life: life.clone(),
            costs: costs.clone(),
        }));
        self
    }

    pub(crate) fn measure(&self) -> ValueMeaning {
        let is_level = self.method == Method::Growth;
        ValueMeaning {
            period: None,
            may_restart: true,
            warm_up: WarmUp::Quick,
            keeps_garbage: false,
            method: self.method,
            unit_seconds: (!is_level).then_some(1e-9),
            unit_bytes: is_level.then_some(1.0),
        }
    }

    pub(crate) fn end_ms(&self) -> i64 {
        ms(self.pods.iter().map(|pod| pod.life.end).max().unwrap())
    }

    pub(crate) fn detect(&self) -> Detection<Infallible> {
        now(flamestore_detect::detect(self, self.measure(), ms(0), self.end_ms(), MAX_BYTES))
    }

    /// Like [`Script::detect`], for a runtime that warms up slowly.
    pub(crate) fn detect_in_jvm(&self) -> Detection<Infallible> {
        let measure = ValueMeaning { warm_up: WarmUp::Slow, ..self.measure() };
        now(flamestore_detect::detect(self, measure, ms(0), self.end_ms(), MAX_BYTES))
    }

    /// Returns the regressions and the notices.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        let Detection { regressions, notices, .. } = self.detect();
        [regressions, notices].concat()
    }

    /// Returns the functions of the findings in one text.
    pub(crate) fn found(&self) -> String {
        let mut functions = Vec::from_iter(self.findings().into_iter().map(|finding| finding.function));
        functions.sort();
        functions.join(" ")
    }

    #[track_caller]
    pub(crate) fn only(&self) -> Finding {
        let mut findings = self.findings();
        assert_eq!(findings.len(), 1, "{findings:#?}");
        findings.remove(0)
    }

    fn select(&self, scope: &HistoryScope) -> Vec<Selected<'_>> {
        let mut selected = Vec::new();
        for (number, pod) in self.pods.iter().enumerate() {
            let age =
                |time_ms: i64| minute(time_ms + MINUTE_MS - 1).clamp(pod.life.start, pod.life.end) - pod.life.start;
            let ages = age(scope.from_ms)..age(scope.until_ms);
            let is_version = scope.version.as_ref().is_none_or(|version| *version == pod.version);
            let is_instance = scope.instance.as_ref().is_none_or(|name| *name == number.to_string());
            if is_version && is_instance && !ages.is_empty() {
                selected.push(Selected { number, pod, ages });
            }
        }
        selected
    }

    /// Returns the rate or level of a cost of 1, in the unit of the profile.
    fn unit(&self) -> f64 {
        if self.method == Method::Growth { MIB } else { 1e9 }
    }

    /// Returns the value that a cost has in the profile of one minute. Times are whole samples.
    fn value(&self, cost: f64) -> i64 {
        if self.method == Method::Growth { (cost * MIB) as i64 } else { (cost * 6_000.0).round() as i64 * SAMPLE_NANOS }
    }

    fn tree(&self, scope: &HistoryScope) -> Tree {
        let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
        for Selected { pod, ages, .. } in self.select(scope) {
            for (stack, costs) in &pod.costs {
                *sums.entry(stack).or_default() += costs[ages.clone()].iter().sum::<f64>();
            }
        }
        let mut merger = TreeMerger::default();
        if !sums.is_empty() && self.method != Method::Growth {
            // A single sample shows the period, which round values would hide.
            merger.add_child(0, "rare", SAMPLE_NANOS);
        }
        for (stack, cost) in sums.into_iter().filter(|(_, cost)| self.value(*cost) > 0) {
            let (callers, leaf) = stack.rsplit_once(';').unwrap();
            let caller = callers.split(';').fold(0, |node, name| merger.add_child(node, name, 0));
            merger.add_child(caller, leaf, self.value(cost));
        }
        merger.finish()
    }
}

/// The sum of all pods of a version in one minute.
#[derive(Default)]
struct Total {
    cost: f64,
    pods: f64,
}

impl History for Script {
    type Error = Infallible;

    async fn timeline(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<VersionSeries>, Infallible> {
        let mut versions: BTreeMap<&str, BTreeMap<usize, Total>> = BTreeMap::new();
        for Selected { pod, ages, .. } in self.select(scope) {
            for age in ages {
                let total = versions.entry(&pod.version).or_default().entry(pod.life.start + age).or_default();
                total.cost += pod.costs.values().map(|costs| costs[age]).sum::<f64>();
                total.pods += 1.0;
            }
        }
        let step_of = |minute: usize| ms(minute) / step_ms * step_ms;
        let mut all = Vec::new();
        for (version, totals) in versions {
            let mut points = Vec::new();
            for step in Vec::from_iter(totals).chunk_by(|(a, _), (b, _)| step_of(*a) == step_of(*b)) {
                let mean =
                    |of: fn(&Total) -> f64| step.iter().map(|(_, total)| of(total)).sum::<f64>() / step.len() as f64;
                let value = self.unit() * mean(|total| total.cost);
                points.push(LoadPoint { time_ms: step_of(step[0].0), value, instances: mean(|total| total.pods) });
            }
            all.push(VersionSeries { version: version.to_owned(), points, profile_ms: MINUTE_MS });
        }
        Ok(all)
    }

    fn count_processes(&self, version: &str) -> usize {
        self.pods.iter().filter(|pod| pod.version == version).count()
    }

    async fn instances(&self, scopes: &[HistoryScope]) -> Result<Vec<Vec<InstanceSpan>>, Infallible> {
        let span = |Selected { number, pod, ages }: Selected<'_>| InstanceSpan {
            name: number.to_string(),
            first_ms: ms(pod.life.start + ages.start),
            last_ms: ms(pod.life.start + ages.end),
        };
        Ok(scopes.iter().map(|scope| self.select(scope).into_iter().map(span).collect()).collect())
    }

    async fn trees(&self, scopes: &[HistoryScope], each: impl FnMut(Tree) + Send) -> Result<(), Infallible> {
        scopes.iter().map(|scope| self.tree(scope)).for_each(each);
        Ok(())
    }

    async fn trees_with_origins(
        &self,
        scopes: &[HistoryScope],
        mut each: impl FnMut(Tree) + Send,
    ) -> Result<(), Infallible> {
        let origin_of = |name: &str| {
            let kind = if name.starts_with("my.") { CodeKind::Own } else { CodeKind::Dependency };
            let library = if name.starts_with("io/pyroscope/") { "io.pyroscope" } else { "" };
            FrameOrigin { kind, library: library.to_owned(), file: String::new() }
        };
        self.trees(scopes, |tree| each(tree.with_origins_by(origin_of))).await
    }
}

/// Returns `during` within some minutes, and `usual` otherwise.
pub(crate) fn within(minutes: Range<usize>, minute: usize, during: f64, usual: f64) -> f64 {
    if minutes.contains(&minute) { during } else { usual }
}
