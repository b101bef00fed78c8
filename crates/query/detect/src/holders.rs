//! Divides memory or waiting among its holders. The holder of a stack is its innermost own function, or else its last one.
//! For a parked goroutine, it is then the first one.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use flamestore_compare::{CallSite, call_sites};
use flamestore_flamegraph::Tree;
use flamestore_model::frame::is_parking;
use foldhash::HashMap;

use crate::history::{History, HistoryScope};
use crate::place::Ownership;

/// Smaller shares count as 0, which bounds the number of holders.
const MIN_SHARE: f64 = 0.000_2;
/// Maximum number of functions whose ownership is remembered.
const MAX_REMEMBERED: usize = 10_000;

/// An [`Ownership`] for many trees with the same functions.
pub(crate) struct Owners<'a> {
    ownership: Ownership<'a>,
    remembered: Mutex<HashMap<String, bool>>,
    /// This function holds all stacks that pass through it.
    pub(crate) common_caller: Option<String>,
}

impl<'a> Owners<'a> {
    pub(crate) async fn read<H: History>(history: &'a H, scope: &HistoryScope) -> Result<Self, H::Error> {
        Ok(Owners {
            ownership: Ownership::read(history, scope).await?,
            remembered: Mutex::default(),
            common_caller: None,
        })
    }

    pub(crate) fn is_own(&self, name: &str) -> bool {
        let mut remembered = self.remembered.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(is_own) = remembered.get(name) {
            return *is_own;
        }
        let is_own = self.ownership.is_own(name) == Some(true);
        if remembered.len() < MAX_REMEMBERED {
            remembered.insert(name.to_owned(), is_own);
        }
        is_own
    }
}

/// The function beside a holder in a stack.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Neighbour {
    /// The library function that own code calls.
    pub(crate) call: Option<String>,
    /// The direct caller, in a stack without own code.
    pub(crate) caller: Option<String>,
}

/// The amounts of one instance.
#[derive(Debug, Default)]
pub(crate) struct Holders(BTreeMap<String, BTreeMap<Neighbour, f64>>);

impl Holders {
    /// `values` are the self values that count, and `amount` is that of the whole tree.
    pub(crate) fn of(tree: &Tree, values: &[i64], amount: f64, owners: &Owners<'_>) -> Holders {
        let sites = call_sites(tree, |name| owners.is_own(name));
        let total = tree.total().max(1) as f64;
        let name = |node: u32| (node != 0).then(|| tree.name_of(node));
        let mut is_within = vec![false];
        let mut entries = vec![0];
        for (node, parent) in tree.parents().iter().enumerate().skip(1) {
            entries.push(if *parent == 0 { node as u32 } else { entries[*parent as usize] });
            is_within.push(is_within[*parent as usize] || name(node as u32) == owners.common_caller.as_deref());
        }
        let mut shares = BTreeMap::new();
        for (node, value) in values.iter().enumerate().skip(1).filter(|(_, value)| **value > 0) {
            let CallSite { own, call } = sites[node];
            let key = if let Some(function) = owners.common_caller.as_deref()
                && is_within[node]
            {
                (function, None, None)
            } else if own == 0 && is_parking(tree.name_of(node as u32)) {
                (tree.name_of(entries[node]), None, None)
            } else if own == 0 {
                (tree.name_of(node as u32), None, name(tree.parents()[node]))
            } else {
                (tree.name_of(own), name(call), None)
            };
            let share: &mut f64 = shares.entry(key).or_default();
            *share += *value as f64 / total;
        }
        let mut holders = Holders::default();
        for ((function, call, caller), share) in shares {
            if share >= MIN_SHARE {
                let neighbour = Neighbour { call: call.map(str::to_owned), caller: caller.map(str::to_owned) };
                holders.0.entry(function.to_owned()).or_default().insert(neighbour, share * amount);
            }
        }
        holders
    }

    pub(crate) fn functions(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    pub(crate) fn amount(&self, function: &str) -> f64 {
        self.0.get(function).map_or(0.0, |parts| parts.values().sum())
    }

    /// Returns the neighbour that has most of the gain of a function since an earlier time, if one has.
    pub(crate) fn neighbour(&self, function: &str, earlier: &Holders) -> Neighbour {
        let gain = self.amount(function) - earlier.amount(function);
        for (neighbour, amount) in self.0.get(function).into_iter().flatten() {
            let before = earlier.0.get(function).and_then(|parts| parts.get(neighbour)).copied().unwrap_or(0.0);
            if amount - before > gain / 2.0 {
                return neighbour.clone();
            }
        }
        Neighbour::default()
    }
}
