//! Divides an amount among the places of a program. The place of a stack is its innermost own function, or else its last one.
//! For a parked goroutine, it is then the first one.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::{CallSite, call_sites};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::is_parking;
use foldhash::{HashMap, HashSet};

use crate::function_shares::MIN_SHARE;

/// The function beside a place in a stack.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Neighbour {
    /// The library function that own code calls.
    pub(crate) call: Option<String>,
    /// The direct caller, in a stack without own code.
    pub(crate) caller: Option<String>,
}

/// The nodes of a place and its [`Neighbour`]. The root stands for none.
#[derive(Clone, Copy)]
struct Site {
    place: u32,
    call: u32,
    caller: u32,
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
        let ids = tree.name_ids();
        // For each node, the first one of its stack, and the one of the common caller in it.
        let mut entries = vec![0];
        let mut callers = vec![0];
        for (node, parent) in (0..).zip(tree.parents()).skip(1) {
            entries.push(if *parent == 0 { node } else { entries[*parent as usize] });
            let is_caller = common_caller.is_some_and(|name| name == tree.name_of(node));
            callers.push(if is_caller { node } else { callers[*parent as usize] });
        }
        let mut shares = HashMap::default();
        let mut own_code = HashSet::default();
        for (node, value) in (0..).zip(values).skip(1).filter(|(_, value)| **value > 0) {
            let CallSite { own, call } = sites[node as usize];
            let site = if callers[node as usize] != 0 {
                Site { place: callers[node as usize], call: 0, caller: 0 }
            } else if own == 0 && is_parking(tree.name_of(node)) {
                Site { place: entries[node as usize], call: 0, caller: 0 }
            } else if own == 0 {
                Site { place: node, call: 0, caller: tree.parents()[node as usize] }
            } else {
                own_code.insert(ids[own as usize]);
                Site { place: own, call, caller: 0 }
            };
            let names = [site.place, site.call, site.caller].map(|node| (node != 0).then_some(ids[node as usize]));
            shares.entry(names).or_insert((site, 0.0)).1 += *value as f64 / total;
        }
        let name = |node: u32| (node != 0).then(|| tree.name_of(node).to_owned());
        let mut places = AmountsByPlace::default();
        for (site, share) in shares.into_values().filter(|(_, share)| *share >= MIN_SHARE) {
            let function = tree.name_of(site.place);
            let neighbour = Neighbour { call: name(site.call), caller: name(site.caller) };
            places.amounts.entry(function.to_owned()).or_default().insert(neighbour, share * amount);
            if own_code.contains(&ids[site.place as usize]) {
                places.own_code.insert(function.to_owned());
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
