//! Makes services: their noise, their harmless events and their regressions.

use std::collections::BTreeSet;
use std::f64::consts::TAU;
use std::ops::Range;
use std::sync::LazyLock;

use crate::programs::{Original, Program, originals};
use crate::random::Random;
use crate::service::{Build, Extra, Pod, Service};

pub(crate) const HOUR: usize = 60;
pub(crate) const DAY: usize = 24 * HOUR;
pub(crate) const ALL: Range<usize> = 0..usize::MAX;
pub(crate) static ORIGINALS: LazyLock<Vec<Original>> = LazyLock::new(originals);

/// The start of a build on some machines, one after the other.
#[derive(Debug, Clone)]
pub(crate) struct Rollout {
    pub(crate) build: usize,
    pub(crate) minutes: Range<usize>,
    pub(crate) machines: Range<usize>,
}

/// The description of a service. The deviations are standard deviations of logarithms.
pub(crate) struct Plan {
    pub(crate) random: Random,
    pub(crate) original: &'static Original,
    /// The original with the stacks of the extras, which cost nothing in it.
    pub(crate) program: Program,
    pub(crate) minutes: usize,
    pub(crate) pods: usize,
    pub(crate) samples: f64,
    pub(crate) daily_load: f64,
    /// The deviation of the frequency of a handler.
    pub(crate) mix: f64,
    /// The deviations of each function with its callees: over time, between machines and between builds. Those of the
    /// functions of a stack add up.
    pub(crate) deviations: [f64; 3],
    /// The deviation of the own code of each function between builds.
    pub(crate) own_deviation: f64,
    /// The part of the builds that rename or inline a function.
    pub(crate) moves: f64,
    pub(crate) rollouts: Vec<Rollout>,
    pub(crate) gaps: Vec<Range<usize>>,
    /// The time in which half as many pods again share the load.
    pub(crate) scaled: Range<usize>,
    pub(crate) extras: Vec<Extra>,
    /// Functions that keep their names.
    pub(crate) fixed: Vec<usize>,
}

impl Plan {
    /// Returns two days of a service without events.
    pub(crate) fn new(seed: u64) -> Plan {
        let mut random = Random(seed.wrapping_mul(0x2545_f491_4f6c_dd1d));
        let original = &ORIGINALS[random.below(ORIGINALS.len())];
        // Half of the profilers run all the time, and the others for 10 s of each interval.
        let interval = random.between(15.0, 300.0);
        let duty = if random.unit() < 0.5 { 1.0 } else { 10.0 / interval };
        Plan {
            original,
            program: original.program.clone(),
            minutes: 2 * DAY,
            pods: random.between(3.0, 41.0) as usize,
            samples: 6_000.0 * duty * random.between(0.2, 2.0),
            daily_load: random.between(0.1, 0.6),
            mix: random.between(0.03, 0.2),
            deviations: [random.between(0.002, 0.01), random.between(0.003, 0.02), random.between(0.002, 0.01)],
            own_deviation: random.between(0.01, 0.05),
            moves: 0.5,
            rollouts: Vec::new(),
            gaps: Vec::new(),
            scaled: 0..0,
            extras: Vec::new(),
            fixed: Vec::new(),
            random,
        }
    }

    pub(crate) fn within(&mut self, range: Range<usize>) -> usize {
        range.start + self.random.below(range.len())
    }

    /// Adds work to a function in one of five ways. Returns the name of the cause, and the work for further limits.
    pub(crate) fn add_work(&mut self, function: usize, way: usize, cost: f64) -> (String, &mut Extra) {
        let base = &self.original.program;
        let (changed, mut cause) = self.original.regressed(function, way, cost, &mut self.random);
        let (offset, suffix) = (self.program.names.len() - base.names.len(), "X".repeat(self.extras.len()));
        self.program.names.extend(changed.names[base.names.len()..].iter().map(|name| format!("{name}{suffix}")));
        if !base.names.contains(&cause) {
            cause += &suffix;
        }
        let mut costs = Vec::new();
        for (index, (stack, cost)) in changed.stacks.into_iter().enumerate() {
            if let Some((_, old)) = base.stacks.get(index) {
                costs.extend((cost > *old).then_some((index, cost - old)));
            } else {
                costs.push((self.program.stacks.len(), cost));
                let stack = stack.into_iter().map(|f| if f < base.names.len() { f } else { f + offset });
                self.program.stacks.push((stack.collect(), 0.0));
            }
        }
        self.extras.push(Extra { costs, times: vec![ALL], builds: ALL, machines: ALL, by_age: None });
        (cause, self.extras.last_mut().unwrap())
    }

    pub(crate) fn roll_out(&mut self, build: usize, start: usize, length: usize, machines: Range<usize>) {
        self.rollouts.push(Rollout { build, minutes: start..start + length, machines });
    }

    /// Adds spikes, a daily job, gaps, scaling, and background work that does not depend on load.
    pub(crate) fn add_harmless_events(&mut self) {
        let add = |plan: &mut Plan, times: Vec<Range<usize>>| {
            let (function, way) = (plan.random.pick(&plan.original.middle), plan.random.below(5));
            let cost = plan.random.between(0.03, 0.6);
            plan.add_work(function, way, cost).1.times = times;
        };
        for _ in 0..self.random.below(4) {
            let start = self.within(0..self.minutes);
            let length = self.within(2..31);
            add(self, std::iter::once(start..start + length).collect());
        }
        if self.random.unit() < 0.6 {
            let (start, length) = (self.within(0..DAY), self.random.between(15.0, 180.0) as usize);
            add(self, (start..self.minutes).step_by(DAY).map(|start| start..start + length).collect());
        }
        for _ in 0..self.random.below(3) {
            let start = self.within(0..self.minutes);
            self.gaps.push(start..start + self.random.between(5.0, 180.0) as usize);
        }
        if self.random.unit() < 0.5 {
            let start = self.within(0..self.minutes);
            self.scaled = start..start + self.within(HOUR..DAY);
        }
        if self.random.unit() < 0.5 {
            let (function, cost) = (self.random.pick(&self.original.middle), self.random.between(0.02, 0.15));
            self.add_work(function, 3, cost).1.by_age = Some(|_| 1.0);
        }
    }

    /// Adds up to seven deploys: rolling ones, canaries and rollbacks. Returns the start of each new build.
    pub(crate) fn add_deploys(&mut self, at_least: usize) -> Vec<usize> {
        let count = self.random.below(8).max(at_least);
        let (mut starts, mut current) = (Vec::new(), 0);
        for n in 0..count {
            let slot = (self.minutes - 3 * HOUR) / count;
            let start = 2 * HOUR + n * slot + self.within(0..slot - 4 * HOUR);
            let (build, length, mut next) = (n + 1, self.within(0..30), start);
            starts.push(start);
            if self.random.unit() < 0.3 {
                self.roll_out(build, start, 0, 0..self.pods.div_ceil(10));
                next += self.within(30..3 * HOUR);
            }
            let is_rolled_back = self.random.unit() < 0.2;
            if !is_rolled_back || next == start {
                self.roll_out(build, next, length, ALL);
                next += length + self.within(30..2 * HOUR);
            }
            if is_rolled_back {
                self.roll_out(current, next, length, ALL);
            } else {
                current = build;
            }
        }
        starts
    }

    pub(crate) fn finish(mut self) -> Service {
        let mut shares = vec![0.0; self.program.names.len()];
        let distinct =
            |(stack, _): &(Vec<usize>, f64)| BTreeSet::from_iter(stack.iter().copied()).into_iter().collect();
        let mut varying: Vec<Vec<usize>> = self.program.stacks.iter().map(distinct).collect();
        for (functions, (_, cost)) in varying.iter().zip(&self.program.stacks) {
            functions.iter().for_each(|function| shares[*function] += cost);
        }
        varying.iter_mut().for_each(|functions| functions.retain(|function| shares[*function] >= 0.003));
        let mut waves = Vec::new();
        for function in (0..shares.len()).filter(|function| shares[*function] >= 0.003) {
            for periods in [10.0..90.0, 90.0..900.0] {
                let period = self.random.between(periods.start, periods.end);
                waves.push((function, [self.deviations[0], TAU / period, TAU * self.random.unit()]));
            }
        }
        let large: Vec<usize> = self.original.middle.iter().copied().filter(|f| shares[*f] >= 0.02).collect();
        let mix = (0..self.within(3..9)).map(|_| (self.random.pick(&large), self.drift())).collect();
        let phase = TAU * self.random.unit();
        let load = |minute: usize| {
            let has_data = !self.gaps.iter().any(|gap| gap.contains(&minute));
            let pods = if self.scaled.contains(&minute) { 1.5 } else { 1.0 };
            f64::from(has_data) / pods * (1.0 + self.daily_load * (TAU * minute as f64 / DAY as f64 + phase).sin())
        };
        let load = (0..self.minutes).map(load).collect();
        let (pods, machines) = self.pods();
        let machines = (0..machines).map(|_| ((0.1 * self.random.normal()).exp(), self.normals(self.deviations[1])));
        let (machines, builds) = (machines.collect(), self.builds(&varying));
        let Plan { random, samples, extras, .. } = self;
        let labelled = Service {
            seed: random.0,
            has_versions: true,
            has_pods: true,
            may_restart: true,
            profile_ms: 15_000,
            ..Service::default()
        };
        Service { samples, load, varying, waves, mix, machines, builds, pods, extras, ..labelled }
    }

    fn normals(&mut self, deviation: f64) -> Vec<f64> {
        self.program.names.iter().map(|_| deviation * self.random.normal()).collect()
    }

    /// Returns a daily wave plus a random walk that returns to its mean within hours.
    fn drift(&mut self) -> Vec<f64> {
        let (phase, memory) = (TAU * self.random.unit(), self.random.between(2.0, 24.0) * HOUR as f64);
        let mut walk = self.random.normal();
        let at = |minute: usize| {
            walk += -walk / memory + (2.0 / memory).sqrt() * self.random.normal();
            self.mix * (walk * 0.5_f64.sqrt() + (TAU * minute as f64 / DAY as f64 + phase).sin())
        };
        (0..self.minutes).map(at).collect()
    }

    /// Returns the pods, and the number of their machines. A new pod gets other deviations, as on another machine.
    fn pods(&mut self) -> (Vec<Pod>, usize) {
        let (mut pods, count) = (Vec::new(), self.pods + self.pods / 2);
        let generations = self.rollouts.len().min(2) + 1;
        for place in 0..count {
            let life = if place < self.pods { 0..self.minutes } else { self.scaled.clone() };
            let (mut build, mut start, mut generation) = (0, life.start, 0);
            let mut end_pod = |build: usize, end: usize| {
                let end = end.min(life.end).min(self.minutes);
                if end > start {
                    pods.push(Pod { build, life: start..end, machine: place + count * (generation % generations) });
                    (start, generation) = (end, generation + 1);
                }
            };
            for rollout in self.rollouts.iter().filter(|rollout| rollout.machines.contains(&place)) {
                end_pod(build, rollout.minutes.start + rollout.minutes.len() * (place % self.pods) / self.pods);
                build = rollout.build;
            }
            end_pod(build, self.minutes);
        }
        (pods, count * generations)
    }

    fn builds(&mut self, varying: &[Vec<usize>]) -> Vec<Build> {
        let mut program = self.program.clone();
        let last = self.rollouts.iter().map(|rollout| rollout.build).max().unwrap_or(0);
        let build = |number: usize| {
            let function = self.random.pick(&self.original.middle);
            if number > 0 && self.random.unit() < self.moves && !self.fixed.contains(&function) {
                let (old, way) = (std::mem::take(&mut program), self.random.below(4));
                program = if way < 2 { old.renamed(function, way == 1) } else { old.inlined(function, way == 2) };
            }
            let (total, own) = (self.normals(self.deviations[2]), self.normals(self.own_deviation));
            let deviation = |(functions, (stack, _)): (&Vec<usize>, &(Vec<usize>, f64))| {
                own[stack[stack.len() - 1]] + functions.iter().map(|function| total[*function]).sum::<f64>()
            };
            let deviations = varying.iter().zip(&self.program.stacks).map(deviation).collect();
            Build::new(format!("1.{number}"), program.clone(), deviations)
        };
        (0..=last).map(build).collect()
    }
}
