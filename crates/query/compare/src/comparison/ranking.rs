//! Gives each function its kind of row, and sorts them.
//!
//! | kind | is a function that | the order within the kind |
//! |---|---|---|
//! | slower, faster | is a reported cause | the size of the change, for both kinds together |
//! | moved | was renamed or inlined, or whose work has moved | the size of the change |
//! | follows | has changed because of a cause, as its caller or callee | the alternatives to a cause, then the explained change |
//! | noise | is none of these | causes below the floor, near misses, then the size of the change |
//!
//! A function that follows with the same change as its cause is *folded* into the row of that.

use flamestore_report::RowKind;

use super::Comparison;
use super::filter::CauseFilter;
use crate::causes::{Cause, Causes, MIN_PART};
use crate::ids::{ByFunction, FunctionId};
use crate::moves::Moves;
use crate::noise::Noise;
use crate::sides::Sides;

/// A function changed like a cause if their changes differ by at most this part. A callee with 95 % of the change is folded
/// into the cause, and one with 70 % has its own row.
pub(super) const ALIKE: f64 = 0.1;
/// A change within noise is a near miss if its test reaches this part of the threshold. A small function that has almost
/// proved its growth then precedes a large one whose larger change is plain noise.
const NEAR_MISS: f64 = 0.6;
/// Maximum number of alternatives to a cause that keep their rows, although they have its change. Of a chain of callers that
/// all explain it about as well, the third is folded.
const MAX_ALTERNATIVES: usize = 2;

/// The result for one function.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ranked {
    pub(super) function: FunctionId,
    pub(super) kind: RowKind,
    /// The cause that it follows, its other name, or the other end of its move.
    pub(super) related: Option<FunctionId>,
    /// Its change and the noise of that, as parts of the baseline.
    pub(super) change: f64,
    pub(super) noise: f64,
    /// Higher values come first within a kind.
    rank: f64,
    pub(super) is_folded: bool,
    /// The values of the stacks that it explains, if it is slower or faster.
    pub(super) explained: Option<Sides<f64>>,
    /// See [`CauseSite`](crate::CauseSite).
    pub(super) caller: Option<FunctionId>,
    pub(super) call: Option<FunctionId>,
}

impl Ranked {
    fn unchanged(function: FunctionId) -> Ranked {
        Ranked {
            function,
            kind: RowKind::Noise,
            related: None,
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

/// Ranks the functions of a comparison with an empty side.
pub(super) fn by_size(comparison: &Comparison) -> Vec<Ranked> {
    let row = |function| Ranked { rank: comparison.total(function).sum(), ..Ranked::unchanged(function) };
    sorted(comparison, comparison.keys.functions().map(row).collect())
}

/// Sorts rows by kind, rank and name. Drops those of the root and of functions without values.
fn sorted(comparison: &Comparison, mut rows: Vec<Ranked>) -> Vec<Ranked> {
    rows.retain(|row| row.function != FunctionId::ROOT && comparison.total(row.function) != Sides::ZERO);
    // `Slower` is the only kind before `Faster`, so these two form one group.
    let group = |row: &Ranked| (row.kind as u8).max(RowKind::Faster as u8);
    let name = |row: &Ranked| &comparison.names[row.function];
    rows.sort_unstable_by(|a, b| {
        group(a).cmp(&group(b)).then(b.rank.total_cmp(&a.rank)).then_with(|| name(a).cmp(name(b)))
    });
    rows
}

pub(super) struct Ranking<'a> {
    pub(super) comparison: &'a Comparison,
    pub(super) moves: &'a Moves,
    pub(super) causes: &'a Causes,
    pub(super) filter: CauseFilter<'a>,
    pub(super) noise: &'a Noise,
}

impl Ranking<'_> {
    pub(super) fn rank(&self) -> Vec<Ranked> {
        let mut rows: ByFunction<Ranked> =
            self.comparison.keys.functions().map(|it| self.row_of_function(it)).collect();
        for cause in self.causes.found.values() {
            let row = &mut rows[self.moves.new_name(cause.function)];
            if self.filter.is_reported(cause) {
                *row = self.row_of_cause(cause);
            } else if self.filter.is_too_small(cause) {
                // It is certain, so it precedes the near misses.
                row.rank = f64::MAX * self.comparison.change_of(cause.values).abs();
            }
        }
        sorted(self.comparison, rows.into_vec())
    }

    /// Returns the row that a function has unless it is a reported cause.
    fn row_of_function(&self, function: FunctionId) -> Ranked {
        let total = self.comparison.total(function);
        let change = self.comparison.change_of(total);
        let noise = self.noise_of(total, self.causes.functions[function].dispersion);
        let measured = Ranked { change, noise, rank: change.abs(), ..Ranked::unchanged(function) };
        self.as_moved(measured).or_else(|| self.as_follower(measured)).unwrap_or_else(|| self.as_noise(measured))
    }

    /// A function was renamed or inlined, and its total has changed by that.
    fn as_moved(&self, row: Ranked) -> Option<Ranked> {
        let other = *self.moves.moved.get(&row.function)?;
        let key = self.comparison.keys.total(row.function);
        self.noise.dispersion_if_changed(key, self.comparison.total(row.function), self.noise.threshold)?;
        // The new name of a function is related to the old one, and not to itself.
        let related = if self.moves.new_name(other) == row.function { other } else { self.moves.new_name(other) };
        Some(Ranked {
            kind: RowKind::Moved,
            related: related.unless_root(),
            noise: row.noise.min(row.change.abs()),
            ..row
        })
    }

    /// A function follows the reported cause that changed it most if one of these holds:
    ///
    /// - Its explained stacks have the same change as the cause.
    /// - It is one of the first alternatives to the cause.
    /// - Causes explain most of its change, and that is beyond noise or a notable part of the cause.
    fn as_follower(&self, row: Ranked) -> Option<Ranked> {
        let result = self.causes.functions[row.function];
        let cause = &self.causes.found[result.cause?];
        if !self.filter.is_reported(cause) {
            return None;
        }
        let explained = self.comparison.change_of(result.explained);
        let of_cause = self.comparison.change_of(cause.values);
        let is_alike = (explained / of_cause - 1.0).abs() <= ALIKE;
        let alternative = position_among_alternatives(row.function, cause);
        let is_notable = row.change.abs() > row.noise || explained / of_cause >= MIN_PART;
        let follows = is_alike || alternative.is_some() || (is_notable && explained / row.change >= 0.5);
        let bonus = alternative.map_or(0.0, |position| (MAX_ALTERNATIVES - position) as f64 * of_cause.abs());
        follows.then(|| Ranked {
            kind: RowKind::Follows,
            related: self.moves.new_name(cause.function).unless_root(),
            is_folded: is_alike && alternative.is_none(),
            rank: explained.abs() + bonus,
            ..row
        })
    }

    /// The noise of such a row covers its change, and the floor of causes.
    fn as_noise(&self, row: Ranked) -> Ranked {
        let evidence = self.causes.functions[row.function].unexplained_evidence;
        let is_near_miss = evidence >= NEAR_MISS * self.noise.threshold;
        // No change is as large as the rank of a near miss.
        let rank = if is_near_miss { evidence * f64::from(u32::MAX) } else { row.rank };
        Ranked { noise: row.noise.max(row.change.abs()).max(self.filter.floor), rank, ..row }
    }

    /// A cause has the row of its new name.
    fn row_of_cause(&self, cause: &Cause) -> Ranked {
        let new_name = |function: FunctionId| self.moves.new_name(function);
        let function = new_name(cause.function);
        let change = self.comparison.change_of(cause.values);
        let related = cause.moved.map_or(cause.function, new_name);
        let row = Ranked {
            related: related.unless_root().filter(|related| *related != function),
            change,
            noise: self.noise_of(cause.values, cause.dispersion).min(change.abs()),
            rank: change.abs(),
            ..Ranked::unchanged(function)
        };
        if cause.moved.is_some() {
            return Ranked { kind: RowKind::Moved, ..row };
        }
        Ranked {
            kind: if change > 0.0 { RowKind::Slower } else { RowKind::Faster },
            explained: Some(cause.values),
            caller: cause.site.caller.map(new_name),
            call: cause.site.call.map(new_name),
            ..row
        }
    }

    /// Returns the change of some stacks that would just be significant, as a part of the baseline.
    fn noise_of(&self, values: Sides<f64>, dispersion: f64) -> f64 {
        (self.noise.threshold * dispersion * values.sum() / self.comparison.scale).sqrt() / self.comparison.baseline()
    }
}

fn position_among_alternatives(function: FunctionId, cause: &Cause) -> Option<usize> {
    let alternatives = cause.alternatives.iter().filter(|other| **other != cause.function);
    alternatives.take(MAX_ALTERNATIVES).position(|other| *other == function)
}
