//! Builds the parts of a report from the ranked functions. Only the rows that a caller asks for get their names and lists.

use flamestore_report::{Amount, Amounts, Breakdown, Call, CauseCost, CostChange, Row};
use foldhash::HashMap;

use super::Comparison;
use super::ranking::Ranked;
use crate::ids::FunctionId;
use crate::keys::Key;
use crate::sides::{Side, Sides};

/// Maximum number of folded functions that a row names. A cause below 30 frames of a framework names 20, and counts all.
const MAX_FOLDED: usize = 20;
/// Maximum number of callers and of callees in a row. Of the many callers of `malloc`, it has the five with the largest changes.
const MAX_CALLS: usize = 5;

/// The functions that a row lists.
#[derive(Default)]
struct Lists {
    callers: Vec<Neighbour>,
    callees: Vec<Neighbour>,
    folded: Vec<FunctionId>,
}

/// A caller or a callee, with the values of the call.
struct Neighbour {
    function: FunctionId,
    values: Sides<f64>,
}

impl Comparison {
    /// Returns the values of all stacks.
    pub fn whole(&self) -> Amounts {
        self.amounts(self.total(FunctionId::ROOT))
    }

    /// Divides the costs among the first `limit` causes, the further ones and the rest. Returns `None` if a side is empty.
    pub fn breakdown(&self, limit: usize) -> Option<Breakdown> {
        self.change?;
        let mut causes = Vec::new();
        let mut others = None;
        let mut rest = self.total(FunctionId::ROOT);
        for row in &self.ranked {
            let Some(values) = row.explained else { continue };
            rest -= values;
            if causes.len() < limit {
                causes.push(CauseCost { name: self.name(row.function), kind: row.kind, costs: self.costs(values) });
            } else {
                *others.get_or_insert(Sides::ZERO) += values;
            }
        }
        Some(Breakdown {
            whole: self.costs(self.total(FunctionId::ROOT)),
            causes,
            other_causes: others.map(|values| self.costs(values)),
            rest: self.costs(rest),
            is_load: self.common != 0.0,
        })
    }

    /// Returns the rows of the slower and faster functions.
    pub fn causes(&self) -> Vec<Row> {
        let (rows, _) = self.rows(None, self.ranked.iter().take_while(|row| row.kind.is_cause()).count());
        rows
    }

    /// Returns the row of the first function whose name and total are wanted.
    pub fn find_row(&self, is_wanted: impl Fn(&str, Amounts) -> bool) -> Option<Row> {
        let is_found = |row: &&Ranked| is_wanted(&self.names[row.function], self.amounts(self.total(row.function)));
        self.ranked.iter().find(is_found).map(|row| self.row(row, Lists::default()))
    }

    /// Returns the first `limit` rows, and the number of all rows. A search also finds the folded functions.
    pub fn rows(&self, search: Option<&dyn Fn(&str) -> bool>, limit: usize) -> (Vec<Row>, usize) {
        let is_listed = |row: &&Ranked| search.map_or(!row.is_folded, |finds| finds(&self.names[row.function]));
        let listed: Vec<&Ranked> = self.ranked.iter().filter(is_listed).collect();
        let shown = &listed[..limit.min(listed.len())];
        let mut lists = self.lists_of(shown);
        let rows = shown.iter().map(|row| self.row(row, lists.remove(&row.function).unwrap_or_default()));
        (rows.collect(), listed.len())
    }

    /// Fills the lists of all shown rows in one pass over the calls, and one over the functions.
    fn lists_of(&self, shown: &[&Ranked]) -> HashMap<FunctionId, Lists> {
        let mut lists: HashMap<FunctionId, Lists> = shown.iter().map(|row| (row.function, Lists::default())).collect();
        for (key, &values) in self.sums.iter() {
            let Key::Call { caller, callee } = self.keys.all[key] else { continue };
            if values == Sides::ZERO || caller == callee || caller == FunctionId::ROOT {
                continue;
            }
            if let Some(of_callee) = lists.get_mut(&callee) {
                of_callee.callers.push(Neighbour { function: caller, values });
            }
            if let Some(of_caller) = lists.get_mut(&caller) {
                of_caller.callees.push(Neighbour { function: callee, values });
            }
        }
        for row in self.ranked.iter().filter(|row| row.is_folded) {
            if let Some(of_cause) = row.related.and_then(|cause| lists.get_mut(&cause)) {
                of_cause.folded.push(row.function);
            }
        }
        lists
    }

    fn row(&self, ranked: &Ranked, lists: Lists) -> Row {
        let total = self.total(ranked.function);
        Row {
            name: self.name(ranked.function),
            kind: ranked.kind,
            related: ranked.related.map(|function| self.name(function)),
            caller: ranked.caller.map(|function| self.name(function)),
            call: ranked.call.map(|function| self.name(function)),
            endpoint: None,
            instance_names: Vec::new(),
            source: None,
            notes: Vec::new(),
            change: ranked.change,
            noise: ranked.noise,
            costs: self.costs(ranked.explained.unwrap_or(total)),
            total: self.amounts(total),
            own: self.amounts(self.sums[self.keys.self_value(ranked.function)]),
            folded: lists.folded.iter().take(MAX_FOLDED).map(|function| self.name(*function)).collect(),
            folded_count: lists.folded.len(),
            file: None,
            growth_per_hour: None,
            callers: self.main_calls(lists.callers),
            callees: self.main_calls(lists.callees),
        }
    }

    /// Returns the calls with the largest changes. Among equal changes, the larger call comes first.
    fn main_calls(&self, mut neighbours: Vec<Neighbour>) -> Vec<Call> {
        let rank = |neighbour: &Neighbour| (self.change_of(neighbour.values).abs(), neighbour.values.sum());
        neighbours.sort_by(|a, b| rank(b).partial_cmp(&rank(a)).unwrap_or(std::cmp::Ordering::Equal));
        neighbours.iter().take(MAX_CALLS).map(|neighbour| self.call(neighbour)).collect()
    }

    fn call(&self, neighbour: &Neighbour) -> Call {
        let Amounts { left, right } = self.amounts(neighbour.values);
        Call { name: self.name(neighbour.function), change: self.change_of(neighbour.values), left, right }
    }

    fn amounts(&self, values: Sides<f64>) -> Amounts {
        let per = |value: f64, divisor: f64| if divisor > 0.0 { value / divisor } else { 0.0 };
        let amount = |side: Side| Amount {
            sum: values[side] as i64,
            cost: per(values[side], self.profiled[side]),
            share: per(values[side], self.total(FunctionId::ROOT)[side]),
        };
        Amounts { left: amount(Side::Left), right: amount(Side::Right) }
    }

    fn costs(&self, values: Sides<f64>) -> CostChange {
        let Amounts { left, right } = self.amounts(values);
        CostChange::new(left.cost, right.cost)
    }

    fn name(&self, function: FunctionId) -> String {
        self.names[function].to_string()
    }
}
