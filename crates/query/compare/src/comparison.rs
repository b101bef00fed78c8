//! Ranks all functions, and builds the rows that a caller asks for.

use std::sync::Arc;

use flamestore_model::frame::RuntimeWork;
use flamestore_model::frame::synthetic::{NOT_SAMPLED, START_UP};
use foldhash::HashMap;

use crate::causes::{self, Cause, Causes, MIN_PART, STEADIER, STEADY_COST, Test};
use crate::explanation::Explanation;
use crate::keys::{Key, Keys};
use crate::load::Rest;
use crate::locator::CauseSite;
use crate::moves::{self, Moves};
use crate::noise::{LARGE_CHANGE, Noise};
use crate::setting::{Runs, Setting};
use crate::sides::{Side, Sides};
use crate::stacks::{ROOT, Stacks, excess};
use flamestore_report::{Amount, Amounts, Breakdown, Call, CauseCost, Conclusion, CostChange, Row, RowKind};

/// A cause changes the cost of an instance by at least this part. Enough samples make even a function that adds 0.1 %
/// significant, and such rows would bury the real cause. The floor is dropped if the smaller changes add up to
/// `LARGE_CHANGE`, as when ten handlers each add 0.6 %. Waiting and levels have no such floor, because idle threads or
/// constant memory can be nearly all of them.
pub const MIN_CAUSE: f64 = 0.007;
/// A function changed like a cause if their changes differ by at most this part.
const ALIKE: f64 = 0.1;
/// A change within noise is a near miss if its test reaches this part of the threshold.
const NEAR_MISS: f64 = 0.6;
/// At least this part of the change of a cause must show in its measured cost. Otherwise only the other stacks changed.
const MIN_MEASURED: f64 = 0.25;
/// The frames `[not sampled]` and `[start-up]` of a recording grow on a busy machine, which is no regression. They are
/// causes only if they add this part of the baseline. That much is work, such as that of many short processes.
const MAX_MISSED: f64 = 0.5;
/// Counts whose ratio is nearer to 1 are equal. The server derives them from rates, so they are not exact.
const SAME_COUNTS: f64 = 0.001;
/// Maximum number of other possible causes that are not folded into a cause.
const MAX_RIVALS: usize = 2;
/// Maximum number of folded functions, of callers and of callees in a row.
const MAX_FOLDED: usize = 20;
const MAX_CALLS: usize = 5;

/// Returns whether the growth of a frame by a part of the baseline is only time that a profiler has missed, as on a busy machine.
pub fn may_be_missed(function: &str, change: f64) -> bool {
    [NOT_SAMPLED, START_UP].contains(&function) && change < MAX_MISSED
}

/// The result for one function.
#[derive(Debug, Clone, Copy)]
struct Ranked {
    function: u32,
    kind: RowKind,
    /// The root stands for no function.
    related: u32,
    change: f64,
    noise: f64,
    /// Higher values come first within a kind.
    rank: f64,
    is_folded: bool,
    /// The values of the stacks that a cause explains.
    explained: Option<Sides<f64>>,
    /// See [`CauseSite`].
    caller: Option<u32>,
    call: Option<u32>,
}

/// The lists of a row.
#[derive(Default)]
struct Details {
    callers: Vec<(u32, Sides<f64>)>,
    callees: Vec<(u32, Sides<f64>)>,
    folded: Vec<u32>,
}

/// The explained difference between two sides.
#[derive(Debug)]
pub struct Comparison {
    /// The relative change of the cost of an instance. `None` if a side is empty.
    pub change: Option<f64>,
    /// A `change` up to this size is noise.
    pub noise: f64,
    /// The relative change that all functions share. 0 if it is within noise, or if most of the work did not move together.
    pub common: f64,
    /// Whether some frames did not fit into memory.
    pub is_truncated: bool,
    /// Whether the sides were compared as runs that end. `common` and the rows are then about amounts.
    pub is_of_runs: bool,
    /// Whether more compilation was found, and taken for a warm-up.
    pub is_warming_up: bool,
    /// Whether a growth is no cause because it [may be missed time](may_be_missed), or may have come from the start-up.
    pub has_unsampled_growth: bool,
    pub explanation: Explanation,
    ranked: Vec<Ranked>,
    names: Vec<Arc<str>>,
    keys: Keys,
    /// The values of the keys as they were stored, with all moves.
    sums: Vec<Sides<f64>>,
    profiled: Sides<f64>,
    /// The functions whose change may have moved from or to the start-up.
    moved_with_start_up: Vec<u32>,
    /// The ratio between the sides for code that did not change.
    scale: f64,
    /// The smallest change of a cause.
    floor: f64,
    /// The ratio between the work of two runs, if they do what they are known or expected to.
    work_ratio: f64,
}

impl Comparison {
    pub(crate) fn new(
        stacks: Stacks,
        names: Vec<Arc<str>>,
        keys: Keys,
        sums: Vec<Sides<f64>>,
        noise: &Noise,
        setting: &Setting,
    ) -> Comparison {
        let profiled = Sides::from(setting.profiled);
        let mut this = Comparison {
            change: None,
            noise: 0.0,
            common: 0.0,
            is_truncated: false,
            is_of_runs: false,
            is_warming_up: false,
            has_unsampled_growth: false,
            explanation: Explanation::default(),
            ranked: Vec::new(),
            names,
            keys,
            sums,
            profiled,
            moved_with_start_up: Vec::new(),
            scale: 1.0,
            floor: 0.0,
            work_ratio: setting.work_ratio.filter(|ratio| (ratio - 1.0).abs() > SAME_COUNTS).unwrap_or(1.0),
        };
        let whole = this.total(ROOT);
        if whole.before > 0.0 && whole.after > 0.0 && profiled.before > 0.0 && profiled.after > 0.0 {
            this.change = Some(whole.ratio() / profiled.ratio() - 1.0);
            this.noise = noise.of_cost;
            this.is_of_runs = this.are_runs(setting.runs, &stacks, noise);
            let expected = this.expected_scale();
            let moves = moves::undo(stacks, &this.names, &mut this.keys, &this.sums, noise, expected);
            let causes = causes::find(&moves.stacks, &this.names, &mut this.keys, noise, expected, this.is_of_runs);
            this.adopt(&moves, &causes, noise, setting);
        } else {
            let by_size = |function| Ranked { rank: this.total(function).sum(), ..Ranked::unchanged(function) };
            this.ranked = this.sorted((0..this.keys.functions() as u32).map(by_size).collect());
        }
        this
    }

    /// Makes the causes the result.
    fn adopt(&mut self, moves: &Moves, causes: &Causes, noise: &Noise, setting: &Setting) {
        self.find_load(causes, noise);
        if self.is_of_runs && self.work_ratio != 1.0 {
            self.common = (1.0 + self.common) * self.work_ratio - 1.0;
        }
        self.moved_with_start_up = self.find_moves_with_start_up(causes);
        self.floor = if noise.compares_amounts || self.do_small_causes_add_up(causes) { 0.0 } else { MIN_CAUSE };
        self.is_warming_up = setting.may_warm_up
            && causes.found.iter().any(|cause| self.is_real(cause, causes) && self.compiles_more(cause));
        self.has_unsampled_growth = causes
            .found
            .iter()
            .any(|cause| self.is_unsampled(cause, causes.scale) && self.change_of(cause.values) > 0.0);
        self.explanation = Explanation::new(moves, causes, &self.names);
        self.ranked = self.sorted(self.classify(moves, causes, noise));
    }

    fn sorted(&self, mut ranked: Vec<Ranked>) -> Vec<Ranked> {
        ranked.retain(|row| row.function != ROOT && self.total(row.function) != Sides::ZERO);
        let group = |row: &Ranked| (row.kind as u8).max(RowKind::Faster as u8);
        let name = |row: &Ranked| &self.names[row.function as usize];
        ranked.sort_unstable_by(|a, b| {
            group(a).cmp(&group(b)).then(b.rank.total_cmp(&a.rank)).then_with(|| name(a).cmp(name(b)))
        });
        ranked
    }

    /// Returns the ratio between the sides at equal cost.
    fn expected_scale(&self) -> f64 {
        if self.is_of_runs { self.work_ratio } else { self.profiled.ratio() }
    }

    /// Tells runs that end from recordings of a service that have different lengths.
    fn are_runs(&mut self, runs: Runs, stacks: &Stacks, noise: &Noise) -> bool {
        match runs {
            Runs::No => return false,
            Runs::Yes => return true,
            Runs::Perhaps | Runs::Likely => {}
        }
        let lengths = self.profiled.ratio();
        let rate_change = |scale: f64| (scale / lengths).ln().abs();
        let steady = noise.of_cost.max(STEADY_COST);
        let has_other_cost = rate_change(self.total(ROOT).ratio()) > steady;
        let mut scale_of_rest =
            |expected| causes::find(stacks, &self.names, &mut self.keys, noise, expected, false).scale;
        // A slower service needs more in each second, and its other functions keep their rates. A slower run takes longer.
        if has_other_cost && rate_change(scale_of_rest(lengths)) <= steady {
            return false;
        }
        if runs == Runs::Likely {
            return true;
        }
        let scale = scale_of_rest(1.0);
        rate_change(scale) > steady.max(STEADIER * scale.ln().abs())
    }

    /// Sets `common` and `scale`.
    fn find_load(&mut self, causes: &Causes, noise: &Noise) {
        let expected = self.expected_scale();
        let common = self.scale_with_unsampled(causes) / expected - 1.0;
        self.scale = causes.scale;
        self.common = 0.0;
        if common.abs() <= noise.of_cost {
            return;
        }
        let changed = causes.found.iter().filter(|cause| self.is_measured(cause, causes.scale));
        let rest = Rest {
            stacks: &causes.rest,
            changed: causes.background + changed.map(|cause| cause.values.before).sum::<f64>(),
            whole: self.total(ROOT).before,
            expected,
            weight: noise.weight,
        };
        if rest.has_moved_by(1.0 + common) {
            self.common = common;
        } else {
            self.scale = expected;
        }
    }

    /// Returns the ratio between the sides in the stacks without a cause, and the time that a profiler may have missed of them.
    fn scale_with_unsampled(&self, causes: &Causes) -> f64 {
        let mut unsampled = causes.found.iter().filter(|cause| self.is_missed(cause, causes.scale)).peekable();
        if unsampled.peek().is_none() {
            return causes.scale;
        }
        causes.rest.iter().copied().chain(unsampled.map(|cause| cause.values)).sum::<Sides<f64>>().ratio()
    }

    pub fn verdict(&self) -> Conclusion {
        match self.ranked.first().map(|row| row.kind) {
            _ if self.change.is_none() => Conclusion::NoData,
            Some(RowKind::Slower | RowKind::Faster) => Conclusion::Changed,
            _ => Conclusion::without_causes(self.common),
        }
    }

    /// Returns the number of functions on both sides.
    pub fn functions(&self) -> usize {
        self.ranked.len()
    }

    /// Returns the values of all stacks.
    pub fn whole(&self) -> Amounts {
        self.amounts(self.total(ROOT))
    }

    /// Divides the costs among the first `limit` causes, the further ones and the rest. Returns `None` if a side is empty.
    pub fn breakdown(&self, limit: usize) -> Option<Breakdown> {
        self.change?;
        let mut causes = Vec::new();
        let mut others = None;
        let mut rest = self.total(ROOT);
        for (row, values) in self.ranked.iter().filter_map(|row| Some((row, row.explained?))) {
            rest -= values;
            if causes.len() < limit {
                causes.push(CauseCost { name: self.name(row.function), kind: row.kind, costs: self.costs(values) });
            } else {
                *others.get_or_insert(Sides::ZERO) += values;
            }
        }
        Some(Breakdown {
            whole: self.costs(self.total(ROOT)),
            causes,
            other_causes: others.map(|values| self.costs(values)),
            rest: self.costs(rest),
            is_load: self.common != 0.0,
        })
    }

    /// Returns the rows of the slower and faster functions.
    pub fn causes(&self) -> Vec<Row> {
        self.rows(None, self.ranked.iter().take_while(|row| row.kind.is_cause()).count()).0
    }

    /// Returns the first `limit` rows, and the number of all rows. A search also finds the folded functions.
    pub fn rows(&self, search: Option<&dyn Fn(&str) -> bool>, limit: usize) -> (Vec<Row>, usize) {
        let is_listed =
            |row: &&Ranked| search.map_or(!row.is_folded, |finds| finds(&self.names[row.function as usize]));
        let listed: Vec<&Ranked> = self.ranked.iter().filter(is_listed).collect();
        let shown = &listed[..limit.min(listed.len())];
        let mut details: HashMap<u32, Details> = shown.iter().map(|row| (row.function, Details::default())).collect();
        for (key, values) in self.keys.all.iter().zip(&self.sums).filter(|(_, values)| **values != Sides::ZERO) {
            let Key::Call(caller, callee) = *key else { continue };
            if caller == callee {
                continue;
            }
            if caller != ROOT
                && let Some(of_callee) = details.get_mut(&callee)
            {
                of_callee.callers.push((caller, *values));
            }
            if callee != ROOT
                && let Some(of_caller) = details.get_mut(&caller)
            {
                of_caller.callees.push((callee, *values));
            }
        }
        for row in self.ranked.iter().filter(|row| row.is_folded) {
            if let Some(of_cause) = details.get_mut(&row.related) {
                of_cause.folded.push(row.function);
            }
        }
        let row = |row: &&Ranked| {
            let Details { callers, callees, folded } = details.remove(&row.function).unwrap_or_default();
            Row {
                name: self.name(row.function),
                kind: row.kind,
                related: (row.related != ROOT).then(|| self.name(row.related)),
                caller: row.caller.map(|function| self.name(function)),
                call: row.call.map(|function| self.name(function)),
                endpoint: None,
                instance_names: Vec::new(),
                source: None,
                change: row.change,
                noise: row.noise,
                costs: self.costs(row.explained.unwrap_or(self.total(row.function))),
                total: self.amounts(self.total(row.function)),
                own: self.amounts(self.sums[self.keys.self_value(row.function)]),
                folded: folded.iter().take(MAX_FOLDED).map(|function| self.name(*function)).collect(),
                folded_count: folded.len(),
                file: None,
                growth_per_hour: None,
                callers: self.calls(callers),
                callees: self.calls(callees),
            }
        };
        (shown.iter().map(row).collect(), listed.len())
    }

    /// Returns the result for each function, by its number.
    fn classify(&self, moves: &Moves, causes: &Causes, noise: &Noise) -> Vec<Ranked> {
        let whole = self.total(ROOT);
        let shown = |function: u32| moves.renamed.get(&function).copied().unwrap_or(function);
        let noise_of = |values: Sides<f64>, dispersion: f64| {
            (noise.threshold * dispersion * values.sum() / self.scale).sqrt() / whole.before
        };
        let classify = |function: u32| {
            let total = self.total(function);
            let Test { dispersion, evidence } = causes.tests[function as usize];
            let change = self.change_of(total);
            let limit = noise_of(total, dispersion);
            let row = Ranked { change, noise: limit, rank: change.abs(), ..Ranked::unchanged(function) };
            let has_changed =
                || noise.dispersion_if_changed(self.keys.total(function), total, noise.threshold).is_some();
            if let Some(other) = moves.moved.get(&function)
                && has_changed()
            {
                let related = if shown(*other) == function { *other } else { shown(*other) };
                return Ranked { kind: RowKind::Moved, related, noise: limit.min(change.abs()), ..row };
            }
            let explained = causes.explained[function as usize];
            if let Some(cause) = explained.cause
                && self.stands(&causes.found[cause], causes)
            {
                let explained = self.change_of(explained.values);
                let cause = &causes.found[cause];
                let part = explained / self.change_of(cause.values);
                let is_alike = (part - 1.0).abs() <= ALIKE;
                let rivals = cause.rivals.iter().filter(|rival| **rival != cause.function);
                let rival = rivals.take(MAX_RIVALS).position(|rival| *rival == function);
                if is_alike
                    || rival.is_some()
                    || ((change.abs() > limit || part >= MIN_PART) && explained / change >= 0.5)
                {
                    // The other possible causes come first, the most likely one before the other.
                    let lead =
                        rival.map_or(0.0, |place| (MAX_RIVALS - place) as f64 * self.change_of(cause.values).abs());
                    let rank = explained.abs() + lead;
                    let is_folded = is_alike && rival.is_none();
                    return Ranked { kind: RowKind::Follows, related: shown(cause.function), is_folded, rank, ..row };
                }
            }
            // Near misses come first. No change is as large as their rank.
            let rank = if evidence >= NEAR_MISS * noise.threshold { evidence * f64::from(u32::MAX) } else { row.rank };
            Ranked { noise: limit.max(change.abs()).max(self.floor), rank, ..row }
        };
        let mut ranked: Vec<Ranked> = (0..self.keys.functions() as u32).map(classify).collect();
        for cause in causes.found.iter().filter(|cause| self.is_too_small(cause)) {
            // It is certain, so it precedes the near misses.
            ranked[shown(cause.function) as usize].rank = f64::MAX * self.change_of(cause.values).abs();
        }
        for cause in causes.found.iter().filter(|cause| self.stands(cause, causes)) {
            let function = shown(cause.function);
            let change = self.change_of(cause.values);
            let (kind, related) = match cause.moved {
                Some(other) => (RowKind::Moved, shown(other)),
                None => (if change > 0.0 { RowKind::Slower } else { RowKind::Faster }, cause.function),
            };
            let site = if kind.is_cause() { cause.site.clone().map(shown) } else { CauseSite::default() };
            ranked[function as usize] = Ranked {
                kind,
                related: if related == function { ROOT } else { related },
                change,
                noise: noise_of(cause.values, cause.dispersion).min(change.abs()),
                rank: change.abs(),
                explained: kind.is_cause().then_some(cause.values),
                caller: site.caller,
                call: site.call,
                ..Ranked::unchanged(function)
            };
        }
        ranked
    }

    /// Returns whether the cost of a cause has changed like its share. `rest` is the ratio between the sides in the other stacks.
    fn is_measured(&self, cause: &Cause, rest: f64) -> bool {
        excess(cause.values, self.expected_scale()) / excess(cause.values, rest) >= MIN_MEASURED
    }

    fn do_small_causes_add_up(&self, causes: &Causes) -> bool {
        let changes =
            causes.found.iter().filter(|cause| cause.moved.is_none()).map(|cause| self.change_of(cause.values));
        changes.filter(|change| change.abs() < MIN_CAUSE).sum::<f64>().abs() >= LARGE_CHANGE
    }

    fn is_too_small(&self, cause: &Cause) -> bool {
        cause.moved.is_none() && self.change_of(cause.values).abs() < self.floor
    }

    fn stands(&self, cause: &Cause, causes: &Causes) -> bool {
        let is_warm_up = self.is_warming_up && self.compiles_more(cause);
        !is_warm_up && self.is_real(cause, causes)
    }

    fn is_real(&self, cause: &Cause, causes: &Causes) -> bool {
        if self.is_too_small(cause) || self.is_unsampled(cause, causes.scale) {
            return false;
        }
        cause.moved.is_some() || self.is_measured(cause, causes.scale) || self.is_hidden_by_load(cause, causes)
    }

    /// Returns whether a cause that has about kept its cost has grown nevertheless. Only less load can hide that, and runs have none.
    fn is_hidden_by_load(&self, cause: &Cause, causes: &Causes) -> bool {
        !self.is_of_runs && self.scale == causes.scale && excess(cause.values, causes.scale) > 0.0
    }

    fn is_missed(&self, cause: &Cause, rest: f64) -> bool {
        may_be_missed(&self.names[cause.function as usize], excess(cause.values, rest) / self.total(ROOT).before)
    }

    fn is_unsampled(&self, cause: &Cause, rest: f64) -> bool {
        self.is_missed(cause, rest) || self.moved_with_start_up.contains(&cause.function)
    }

    /// The time at which a profiler attaches decides whether it sees the first work, such as imports, or has it as the start-up.
    /// Returns the smallest causes that together fit into the opposite change of the start-up.
    fn find_moves_with_start_up(&self, causes: &Causes) -> Vec<u32> {
        let Some(start_up) = self.names.iter().position(|name| **name == *START_UP) else { return Vec::new() };
        let available = -excess(self.total(start_up as u32), causes.scale);
        let part = |cause: &Cause| (excess(cause.values, causes.scale) / available, cause.function);
        let mut parts: Vec<_> = causes.found.iter().map(part).filter(|(part, _)| *part > 0.0).collect();
        parts.sort_by(|a, b| a.0.total_cmp(&b.0));
        let mut sum = 0.0;
        let fitting = parts.into_iter().take_while(|(part, _)| {
            sum += part;
            sum <= 1.0 + ALIKE
        });
        fitting.map(|(_, function)| function).collect()
    }

    fn compiles_more(&self, cause: &Cause) -> bool {
        cause.site.work == Some(RuntimeWork::Compilation) && self.change_of(cause.values) > 0.0
    }

    /// Returns the calls with the largest changes.
    fn calls(&self, mut calls: Vec<(u32, Sides<f64>)>) -> Vec<Call> {
        let size = |values: Sides<f64>| (self.change_of(values).abs(), values.sum());
        calls.sort_by(|(_, a), (_, b)| size(*b).partial_cmp(&size(*a)).unwrap_or(std::cmp::Ordering::Equal));
        let call = |(function, values): (u32, Sides<f64>)| {
            let Amounts { left, right } = self.amounts(values);
            Call { name: self.name(function), change: self.change_of(values), left, right }
        };
        calls.into_iter().take(MAX_CALLS).map(call).collect()
    }

    fn change_of(&self, values: Sides<f64>) -> f64 {
        if self.change.is_some() { excess(values, self.scale) / self.total(ROOT).before } else { 0.0 }
    }

    fn amounts(&self, values: Sides<f64>) -> Amounts {
        let per = |value: f64, divisor: f64| if divisor > 0.0 { value / divisor } else { 0.0 };
        let amount = |side: Side| Amount {
            sum: values[side] as i64,
            cost: per(values[side], self.profiled[side]),
            share: per(values[side], self.total(ROOT)[side]),
        };
        Amounts { left: amount(Side::Left), right: amount(Side::Right) }
    }

    fn costs(&self, values: Sides<f64>) -> CostChange {
        let Amounts { left, right } = self.amounts(values);
        CostChange::new(left.cost, right.cost)
    }

    fn total(&self, function: u32) -> Sides<f64> {
        self.sums[self.keys.total(function)]
    }

    fn name(&self, function: u32) -> String {
        self.names[function as usize].to_string()
    }
}

impl Ranked {
    fn unchanged(function: u32) -> Ranked {
        Ranked {
            function,
            kind: RowKind::Noise,
            related: ROOT,
            change: 0.0,
            noise: 0.0,
            rank: 0.0,
            is_folded: false,
            explained: None,
            caller: None,
            call: None,
        }
    }
}
