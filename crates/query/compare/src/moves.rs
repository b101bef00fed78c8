//! Undoes renaming and inlining, so that the same code has the same stacks on both sides.
//!
//! A function that only one side has is *one-sided*. It may be new work, or old work under another name or in another frame:
//!
//! | step | before | after | both sides get |
//! |---|---|---|---|
//! | `renames` | `main;old;x` | `main;new;x` | `main;old;x` |
//! | `middleware` | `next;handler` | `next;log;next;handler` | `next;handler` |
//! | `inlined_functions` | `a;f;x` | `a;x` | `a;x` |
//! | `inlined_calls` | `a;f;x` and `b;f;x` | `a;x` and `b;f;x` | `a;x` and `b;f;x` |
//!
//! A new function that adds work stays, and can be a cause.

mod if_inlined;
mod inlined_calls;
mod inlined_functions;
mod middleware;
mod renames;

use std::sync::Arc;

use foldhash::HashMap;

use crate::ids::{ByFunction, ByKey, FunctionId};
use crate::keys::Keys;
use crate::noise::Noise;
use crate::sides::{Side, Sides};
use crate::stacks::Stacks;
use crate::sums::log_distance;

/// The part of a function's work that the other side must have in the caller. If a function with 1,000 samples is gone and its
/// caller gains 700, it was inlined. If the caller gains 300, the function is a saving.
const MIN_MATCHED: f64 = 0.5;
/// A function with fewer expected samples may be missing on a side by chance. So an old and a new function with three samples
/// each are no rename, and do not hide a real one beside them.
const MIN_EXPECTED_SAMPLES: f64 = 5.0;

/// The stacks without moves.
#[derive(Debug)]
pub(crate) struct Moves {
    pub(crate) stacks: Stacks,
    /// The new name of each renamed function. The stacks have the old one.
    pub(crate) renamed: HashMap<FunctionId, FunctionId>,
    /// The moved functions, each with its other name or with the caller that has its work. That can be the root.
    pub(crate) moved: HashMap<FunctionId, FunctionId>,
}

impl Moves {
    /// Returns the name that a function of the stacks has on the right side.
    pub(crate) fn new_name(&self, function: FunctionId) -> FunctionId {
        self.renamed.get(&function).copied().unwrap_or(function)
    }
}

/// `sums` are the values of the keys of `stacks`. `expected_scale` is the ratio of the totals at equal cost.
pub(crate) fn undo(
    stacks: Stacks,
    names: &ByFunction<Arc<str>>,
    keys: &mut Keys,
    sums: &ByKey<Sides<f64>>,
    noise: &Noise,
    expected_scale: f64,
) -> Moves {
    let mut rewriter = Rewriter {
        moves: Moves { stacks, renamed: HashMap::default(), moved: HashMap::default() },
        totals: keys.functions().map(|function| sums[keys.total(function)]).collect(),
        scale: rough_scale(keys, sums, expected_scale),
        min_expected: MIN_EXPECTED_SAMPLES * noise.sample_weight,
    };
    rewriter.undo_renames_by_name(names);
    let mut if_inlined = rewriter.undo_renames_by_position();
    if rewriter.bypass_middleware() {
        if_inlined = rewriter.if_inlined();
    }
    rewriter.inline_functions(if_inlined);
    rewriter.inline_calls(keys, noise);
    rewriter.moves
}

/// Estimates the ratio between the sides for code that did not change. New code distorts the ratio of the totals, and
/// inlining distorts the median ratio of the self values. The one that is closer to the expectation is used.
fn rough_scale(keys: &Keys, sums: &ByKey<Sides<f64>>, expected: f64) -> f64 {
    let of_totals = sums[keys.total(FunctionId::ROOT)].ratio();
    match median_ratio(keys.functions().map(|function| sums[keys.self_value(function)])) {
        Some(median) if log_distance(median, expected) < log_distance(of_totals, expected) => median,
        _ => of_totals,
    }
}

/// Returns the median of the ratios of the values that both sides have, weighted by the left side.
fn median_ratio(values: impl Iterator<Item = Sides<f64>>) -> Option<f64> {
    let mut values: Vec<Sides<f64>> = values.filter(|value| value.before > 0.0 && value.after > 0.0).collect();
    values.sort_by(|a, b| a.ratio().total_cmp(&b.ratio()));
    let mut until_middle = values.iter().map(|value| value.before).sum::<f64>() / 2.0;
    for value in values {
        until_middle -= value.before;
        if until_middle <= 0.0 {
            return Some(value.ratio());
        }
    }
    None
}

/// The state of the steps. Each step replaces the stacks.
struct Rewriter {
    moves: Moves,
    /// The total of each function. A renamed one has both sides under its old name.
    totals: ByFunction<Sides<f64>>,
    scale: f64,
    /// The value of [`MIN_EXPECTED_SAMPLES`].
    min_expected: f64,
}

impl Rewriter {
    /// Returns the side that has a function, if only one has it.
    fn only_side(&self, function: FunctionId) -> Option<Side> {
        let total = self.totals[function];
        match (total.before > 0.0, total.after > 0.0) {
            (true, false) => Some(Side::Left),
            (false, true) => Some(Side::Right),
            _ => None,
        }
    }

    /// Like [`Rewriter::only_side`], unless the other side may lack the function by chance.
    fn certain_only_side(&self, function: FunctionId) -> Option<Side> {
        if self.is_frequent(function) { self.only_side(function) } else { None }
    }

    /// Returns whether a one-sided function would have enough samples on the other side.
    fn is_frequent(&self, function: FunctionId) -> bool {
        let total = self.totals[function];
        total.before * self.scale + total.after / self.scale >= self.min_expected
    }

    /// Returns the value of a one-sided function at the scale of the left side.
    fn size(&self, function: FunctionId) -> f64 {
        self.totals[function].change(self.scale).abs()
    }
}
