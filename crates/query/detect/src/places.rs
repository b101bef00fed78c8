//! Divides an amount among the places of a program. Each stack has one place, so their amounts add up to the whole.
//!
//! | stack | its place | example | neighbour |
//! |---|---|---|---|
//! | passes through the common caller | that caller | | |
//! | has own code | the innermost own function | `main.load` in `main.load;json.Decode;malloc` | the call `json.Decode` |
//! | a parked goroutine without own code | its first function | `readLoop` in `readLoop;select;gopark` | |
//! | any other | its last function | `grow` in `serve;buffer;grow` | the caller `buffer` |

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
#[derive(Clone, Copy, Default)]
struct Site {
    place: u32,
    call: u32,
    caller: u32,
    is_own: bool,
}

/// By node of a tree: the nodes of its stack that can be its place. The root stands for none.
struct Stacks<'a> {
    tree: &'a Tree,
    call_sites: Vec<CallSite>,
    first: Vec<u32>,
    common_caller: Vec<u32>,
}

impl<'a> Stacks<'a> {
    fn of(tree: &'a Tree, common_caller: Option<&str>) -> Self {
        let mut first = vec![0];
        let mut callers = vec![0];
        for (node, parent) in (0..).zip(tree.parents()).skip(1) {
            first.push(if *parent == 0 { node } else { first[*parent as usize] });
            let is_caller = common_caller.is_some_and(|name| name == tree.name_of(node));
            callers.push(if is_caller { node } else { callers[*parent as usize] });
        }
        Stacks { tree, call_sites: call_sites(tree), first, common_caller: callers }
    }

    fn site_of(&self, node: u32) -> Site {
        let at = node as usize;
        let CallSite { own, call } = self.call_sites[at];
        if self.common_caller[at] != 0 {
            Site { place: self.common_caller[at], ..Site::default() }
        } else if own != 0 {
            Site { place: own, call, is_own: true, ..Site::default() }
        } else if is_parking(self.tree.name_of(node)) {
            Site { place: self.first[at], ..Site::default() }
        } else {
            Site { place: node, caller: self.tree.parents()[at], ..Site::default() }
        }
    }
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
        let stacks = Stacks::of(tree, common_caller);
        let total = tree.total().max(1) as f64;
        let ids = tree.name_ids();
        // By the names of a site: one such site, and their share together.
        let mut shares = HashMap::default();
        let mut own_code = HashSet::default();
        for (node, value) in (0..).zip(values).skip(1).filter(|(_, value)| **value > 0) {
            let site = stacks.site_of(node);
            if site.is_own {
                own_code.insert(ids[site.place as usize]);
            }
            let names = [site.place, site.call, site.caller].map(|node| (node != 0).then_some(ids[node as usize]));
            let (_, share) = shares.entry(names).or_insert((site, 0.0));
            *share += *value as f64 / total;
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

    pub(crate) fn add_scaled(&mut self, other: &AmountsByPlace, factor: f64) {
        for (function, parts) in &other.amounts {
            let sums = self.amounts.entry(function.clone()).or_default();
            for (neighbour, amount) in parts {
                *sums.entry(neighbour.clone()).or_default() += factor * amount;
            }
        }
        self.own_code.extend(other.own_code.iter().cloned());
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

    /// Returns the amount of the stacks of a place that have one neighbour.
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
