//! A simulated service. It samples the sums that are read, and not each profile. Its times are whole minutes.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::hash::BuildHasher;
use std::ops::Range;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll, Waker};

use flamestore_detect::{
    Detection, History, HistoryScope, InstanceSpan, LoadPoint, Method, ValueMeaning, VersionSeries,
};
use flamestore_flamegraph::{FrameOrigin, Tree, TreeMerger};
use flamestore_model::frame::{CodeKind, Frame};
use flamestore_model::senders::WarmUp;

use crate::programs::Program;
use crate::random::Random;

pub(crate) const SHARES: Method = Method::Shares { min_change: 0.0 };
pub(crate) const MINUTE_MS: i64 = 60_000;
/// The time of minute 0. It is no whole hour.
const START_MS: i64 = 1_700_000_040_000;
const SAMPLE_NANOS: i64 = 10_000_000;

pub(crate) fn ms(minute: usize) -> i64 {
    START_MS + minute as i64 * MINUTE_MS
}

/// Runs a future that never waits. The server needs it to be `Send`.
pub(crate) fn now<T>(future: impl Future<Output = Result<T, Infallible>> + Send) -> T {
    match std::pin::pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(Ok(result)) => result,
        Poll::Pending => panic!("a simulated service never waits"),
    }
}

pub(crate) struct Build {
    pub(crate) version: String,
    /// The stacks of the service, with the renaming and inlining of this build.
    pub(crate) program: Program,
    /// The logarithmic deviation of each stack.
    pub(crate) deviations: Vec<f64>,
    tree: Tree,
    leaves: Vec<u32>,
}

impl Build {
    pub(crate) fn new(version: String, program: Program, deviations: Vec<f64>) -> Build {
        let mut merger = TreeMerger::default();
        let mut leaf = |stack: &[usize]| stack.iter().fold(0, |node, f| merger.add_child(node, &program.names[*f], 0));
        let leaves = program.stacks.iter().map(|(stack, _)| leaf(stack)).collect();
        Build { version, program, deviations, tree: merger.finish(), leaves }
    }
}

pub(crate) struct Pod {
    pub(crate) build: usize,
    pub(crate) life: Range<usize>,
    /// The index of its machine, which decides its load and its deviations.
    pub(crate) machine: usize,
}

/// Work that is added to some stacks for some time.
#[derive(Clone)]
pub(crate) struct Extra {
    pub(crate) costs: Vec<(usize, f64)>,
    pub(crate) times: Vec<Range<usize>>,
    pub(crate) builds: Range<usize>,
    pub(crate) machines: Range<usize>,
    /// If it is set, the costs are multiplied by this function of the hours for which a pod has had them.
    pub(crate) by_age: Option<fn(f64) -> f64>,
}

/// A wave in the cost of a function: its amplitude, its angle for a minute, and its phase.
pub(crate) type Wave = [f64; 3];

#[derive(Default)]
pub(crate) struct Service {
    pub(crate) seed: u64,
    pub(crate) is_level: bool,
    /// For a rate. The default is [`SHARES`].
    pub(crate) method: Option<Method>,
    /// Own code, whatever its name says.
    pub(crate) own_function: Option<String>,
    pub(crate) has_versions: bool,
    pub(crate) has_pods: bool,
    pub(crate) may_restart: bool,
    pub(crate) warm_up: WarmUp,
    pub(crate) keeps_garbage: bool,
    /// The samples that a pod takes in a minute at the load 1.
    pub(crate) samples: f64,
    pub(crate) profile_ms: i64,
    /// The load of a pod in each minute. It is 0 in gaps.
    pub(crate) load: Vec<f64>,
    /// The functions of each stack that vary, without recursion.
    pub(crate) varying: Vec<Vec<usize>>,
    pub(crate) waves: Vec<(usize, Wave)>,
    /// The handlers of requests, with the logarithm of their frequency in each minute.
    pub(crate) mix: Vec<(usize, Vec<f64>)>,
    /// The load of each machine, and its logarithmic deviation for each function.
    pub(crate) machines: Vec<(f64, Vec<f64>)>,
    pub(crate) builds: Vec<Build>,
    pub(crate) pods: Vec<Pod>,
    pub(crate) extras: Vec<Extra>,
    pub(crate) trees_read: AtomicUsize,
}

fn overlap(a: &Range<usize>, b: &Range<usize>) -> Range<usize> {
    let start = a.start.max(b.start);
    start..a.end.min(b.end).max(start)
}

impl Service {
    pub(crate) fn measure(&self) -> ValueMeaning {
        ValueMeaning {
            period: None,
            may_restart: self.may_restart,
            warm_up: self.warm_up,
            keeps_garbage: self.keeps_garbage,
            method: if self.is_level { Method::Growth } else { self.method.unwrap_or(SHARES) },
            unit_seconds: (!self.is_level).then_some(1e-9),
            unit_bytes: self.is_level.then_some(1.0),
        }
    }

    pub(crate) fn detect(&self, minutes: Range<usize>) -> Detection<Infallible> {
        now(flamestore_detect::detect(self, self.measure(), ms(minutes.start), ms(minutes.end), 32 << 20))
    }

    fn version(&self, pod: &Pod) -> &str {
        if self.has_versions { &self.builds[pod.build].version } else { "" }
    }

    /// Returns the pods of a scope, with their numbers and their minutes in it.
    fn select(&self, scope: &HistoryScope) -> Vec<(usize, &Pod, Range<usize>)> {
        let minute = |ms: i64| ((ms - START_MS + MINUTE_MS - 1) / MINUTE_MS).clamp(0, self.load.len() as i64) as usize;
        let minutes = minute(scope.from_ms)..minute(scope.until_ms);
        let instance = scope.instance.as_ref().map(|name| name.parse::<usize>().unwrap());
        let pods = self.pods.iter().enumerate().map(|(number, pod)| (number, pod, overlap(&pod.life, &minutes)));
        pods.filter(|(number, _, minutes)| !minutes.is_empty() && instance.is_none_or(|wanted| wanted == *number))
            .filter(|(_, pod, _)| scope.version.as_ref().is_none_or(|version| version == self.version(pod)))
            .collect()
    }

    fn work(&self, pod: &Pod, minutes: Range<usize>) -> f64 {
        self.machines[pod.machine].0 * self.load[minutes].iter().sum::<f64>()
    }

    fn extra_work(&self, extra: &Extra, pod: &Pod, minutes: &Range<usize>) -> f64 {
        if !extra.builds.contains(&pod.build) || !extra.machines.contains(&pod.machine) {
            return 0.0;
        }
        let during = |time: &Range<usize>| match extra.by_age {
            None => self.work(pod, overlap(time, minutes)),
            Some(factor) => {
                let hours = |minute: usize| (minute - time.start.max(pod.life.start)) as f64 / 60.0;
                overlap(time, minutes).filter(|m| self.load[*m] > 0.0).map(|minute| factor(hours(minute))).sum()
            }
        };
        extra.times.iter().map(during).sum()
    }

    fn sample(&self, build: usize, pods: &[&(usize, &Pod, Range<usize>)], random: &mut Random) -> Tree {
        let works: Vec<f64> = pods.iter().map(|(_, pod, minutes)| self.work(pod, minutes.clone())).collect();
        let work: f64 = works.iter().sum();
        let mut deviations = vec![0.0; self.machines[0].1.len()];
        let mut by_minutes: BTreeMap<(usize, usize), f64> = BTreeMap::new();
        for ((_, pod, minutes), own) in pods.iter().zip(works).filter(|(_, own)| *own > 0.0) {
            deviations.iter_mut().zip(&self.machines[pod.machine].1).for_each(|(sum, d)| *sum += d * own / work);
            *by_minutes.entry((minutes.start, minutes.end)).or_default() += own / work;
        }
        for ((start, end), part) in by_minutes {
            let length = (end - start) as f64;
            for (function, mix) in &self.mix {
                deviations[*function] += part * mix[start..end].iter().sum::<f64>() / length;
            }
            for (function, [amplitude, angle, phase]) in &self.waves {
                let integral = |minute: usize| (angle * minute as f64 + phase).sin() / angle;
                deviations[*function] += part * amplitude * (integral(end) - integral(start)) / length;
            }
        }
        let build = &self.builds[build];
        let mut costs: Vec<f64> = build.program.stacks.iter().map(|(_, cost)| cost * work).collect();
        for extra in &self.extras {
            let work: f64 = pods.iter().map(|(_, pod, minutes)| self.extra_work(extra, pod, minutes)).sum();
            extra.costs.iter().for_each(|(stack, cost)| costs[*stack] += cost * work);
        }
        let mut columns = build.tree.clone().into_columns();
        for (stack, cost) in costs.into_iter().enumerate().filter(|(_, cost)| *cost > 0.0) {
            let deviation = build.deviations[stack] + self.varying[stack].iter().map(|f| deviations[*f]).sum::<f64>();
            let samples = random.poisson(cost * deviation.exp() * self.samples);
            columns.self_values[build.leaves[stack] as usize] += samples * SAMPLE_NANOS;
        }
        Tree::from_columns(columns).unwrap()
    }
}

impl History for Service {
    type Error = Infallible;

    async fn timeline(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<VersionSeries>, Infallible> {
        assert!(scope.from_ms % step_ms == 0 && (scope.until_ms - scope.from_ms) / step_ms < 2_000);
        let totals: Vec<f64> = self.extras.iter().map(|extra| extra.costs.iter().map(|(_, cost)| cost).sum()).collect();
        let mut versions: BTreeMap<&str, Vec<[f64; 2]>> = BTreeMap::new();
        for (_, pod, minutes) in self.select(scope) {
            let sums = versions.entry(self.version(pod)).or_insert_with(|| vec![[0.0; 2]; self.load.len()]);
            for minute in minutes.filter(|minute| self.load[*minute] > 0.0) {
                let extra = |(extra, total): (&Extra, &f64)| total * self.extra_work(extra, pod, &(minute..minute + 1));
                let work = self.work(pod, minute..minute + 1) + self.extras.iter().zip(&totals).map(extra).sum::<f64>();
                sums[minute] = [sums[minute][0] + work * 1e9, sums[minute][1] + 1.0];
            }
        }
        let series = |(version, sums): (&str, Vec<[f64; 2]>)| {
            let minutes: Vec<usize> = (0..sums.len()).filter(|minute| sums[*minute][1] > 0.0).collect();
            let point = |minutes: &[usize]| {
                let mean = |at: usize| minutes.iter().map(|m| sums[*m][at]).sum::<f64>() / minutes.len() as f64;
                LoadPoint { time_ms: ms(minutes[0]) / step_ms * step_ms, value: mean(0), instances: mean(1) }
            };
            let points = minutes.chunk_by(|a, b| ms(*a) / step_ms == ms(*b) / step_ms).map(point).collect();
            VersionSeries { version: version.to_owned(), points, profile_ms: self.profile_ms }
        };
        Ok(versions.into_iter().map(series).collect())
    }

    fn count_processes(&self, version: &str) -> usize {
        self.pods.iter().filter(|pod| self.has_pods && self.version(pod) == version).count()
    }

    async fn instances(&self, scopes: &[HistoryScope]) -> Result<Vec<Vec<InstanceSpan>>, Infallible> {
        let span = |(number, _, minutes): (usize, &Pod, Range<usize>)| InstanceSpan {
            name: number.to_string(),
            first_ms: ms(minutes.start),
            last_ms: ms(minutes.end),
        };
        Ok(scopes
            .iter()
            .map(|scope| self.select(scope).into_iter().filter(|_| self.has_pods).map(span).collect())
            .collect())
    }

    async fn trees(&self, scopes: &[HistoryScope], each: impl FnMut(Tree) + Send) -> Result<(), Infallible> {
        scopes
            .iter()
            .map(|scope| if scope.from_ms < scope.until_ms { self.tree(scope) } else { Tree::default() })
            .for_each(each);
        Ok(())
    }

    async fn trees_with_origins(
        &self,
        scopes: &[HistoryScope],
        mut each: impl FnMut(Tree) + Send,
    ) -> Result<(), Infallible> {
        let origin_of = |name: &str| {
            let origin = FrameOrigin::from_frame(Frame { name, ..Frame::default() }, "");
            let is_own = self.own_function.as_deref() == Some(name.strip_prefix("moved/").unwrap_or(name));
            if is_own { FrameOrigin { kind: CodeKind::Own, ..origin } } else { origin }
        };
        self.trees(scopes, |tree| each(tree.with_origins_by(origin_of))).await
    }
}

impl Service {
    fn tree(&self, scope: &HistoryScope) -> Tree {
        self.trees_read.fetch_add(1, Ordering::Relaxed);
        let mut random = Random(foldhash::quality::FixedState::with_seed(self.seed).hash_one(scope));
        let pods = self.select(scope);
        let mut trees = BTreeSet::from_iter(pods.iter().map(|(_, pod, _)| pod.build)).into_iter().map(|build| {
            self.sample(build, &pods.iter().filter(|(_, pod, _)| pod.build == build).collect::<Vec<_>>(), &mut random)
        });
        let first = trees.next().unwrap_or_default();
        trees.fold(first, |sum, tree| {
            let mut merger = TreeMerger::default();
            merger.add_tree(&sum);
            merger.add_tree(&tree);
            merger.finish()
        })
    }
}
