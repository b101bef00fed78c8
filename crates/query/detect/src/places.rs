//! Divides an amount among the places of a program. The place of a stack is its innermost own function, or else its last one.
//! For a parked goroutine, it is then the first one.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::{CallSite, call_sites};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::is_parking;

use crate::function_shares::MIN_SHARE;

/// The function beside a place in a stack.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Neighbour {
    /// The library function that own code calls.
    pub(crate) call: Option<String>,
    /// The direct caller, in a stack without own code.
    pub(crate) caller: Option<String>,
}

/// The amounts of one instance.
#[derive(Debug, Default)]
pub(crate) struct AmountsByPlace {
    amounts: BTreeMap<String, BTreeMap<Neighbour, f64>>,
    /// The places that are own code.
    own_code: BTreeSet<String>,
}

impl AmountsByPlace {
    /// `values` are the self values that count, and `amount` is that of the whole tree. A common caller holds all
    /// stacks that pass through it.
    pub(crate) fn from_tree(tree: &Tree, values: &[i64], amount: f64, common_caller: Option<&str>) -> AmountsByPlace {
        let sites = call_sites(tree);
        let total = tree.total().max(1) as f64;
        let name = |node: u32| (node != 0).then(|| tree.name_of(node));
        let mut is_within = vec![false];
        let mut entries = vec![0];
        for (node, parent) in tree.parents().iter().enumerate().skip(1) {
            entries.push(if *parent == 0 { node as u32 } else { entries[*parent as usize] });
            is_within.push(is_within[*parent as usize] || name(node as u32) == common_caller);
        }
        let mut shares = BTreeMap::new();
        let mut own_code = BTreeSet::new();
        for (node, value) in values.iter().enumerate().skip(1).filter(|(_, value)| **value > 0) {
            let CallSite { own, call } = sites[node];
            let key = if let Some(function) = common_caller
                && is_within[node]
            {
                (function, None, None)
            } else if own == 0 && is_parking(tree.name_of(node as u32)) {
                (tree.name_of(entries[node]), None, None)
            } else if own == 0 {
                (tree.name_of(node as u32), None, name(tree.parents()[node]))
            } else {
                own_code.insert(tree.name_of(own));
                (tree.name_of(own), name(call), None)
            };
            let share: &mut f64 = shares.entry(key).or_default();
            *share += *value as f64 / total;
        }
        let mut places = AmountsByPlace::default();
        for ((function, call, caller), share) in shares {
            if share >= MIN_SHARE {
                let neighbour = Neighbour { call: call.map(str::to_owned), caller: caller.map(str::to_owned) };
                places.amounts.entry(function.to_owned()).or_default().insert(neighbour, share * amount);
                places.own_code.extend(own_code.take(function).map(str::to_owned));
            }
        }
        places
    }

    pub(crate) fn functions(&self) -> impl Iterator<Item = &str> {
        self.amounts.keys().map(String::as_str)
    }

    pub(crate) fn is_own_code(&self, function: &str) -> bool {
        self.own_code.contains(function)
    }

    pub(crate) fn has_own_code(&self) -> bool {
        !self.own_code.is_empty()
    }

    pub(crate) fn amount(&self, function: &str) -> f64 {
        self.amounts.get(function).map_or(0.0, |parts| parts.values().sum())
    }

    pub(crate) fn part(&self, function: &str, neighbour: &Neighbour) -> f64 {
        self.amounts.get(function).and_then(|parts| parts.get(neighbour)).copied().unwrap_or(0.0)
    }

    /// Returns the neighbour that has most of the gain of a function since an earlier time, if one has.
    pub(crate) fn neighbour(&self, function: &str, earlier: &AmountsByPlace) -> Neighbour {
        let gain = self.amount(function) - earlier.amount(function);
        for (neighbour, amount) in self.amounts.get(function).into_iter().flatten() {
            if amount - earlier.part(function, neighbour) > gain / 2.0 {
                return neighbour.clone();
            }
        }
        Neighbour::default()
    }
}
