//! Divides the waiting of a place among its own callers. A program often makes all its calls through one helper, and only
//! those of some handlers become slow.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::{CallSite, Sides, call_sites};
use flamestore_flamegraph::Tree;

use super::{Demand, MIN_RISE_FACTOR, idle};

/// A helper can have several layers, such as one for retries.
const MAX_LEVELS: usize = 4;
/// A caller with a smaller part of the helper's former waiting does not show that the helper is as fast as before.
const MIN_PART: f64 = 0.05;

/// The stacks of a tree that count as waiting.
pub(super) struct Waits<'a> {
    tree: &'a Tree,
    sites: Vec<CallSite>,
    values: Vec<i64>,
    /// The amount of a value of 1.
    scale: f64,
}

impl<'a> Waits<'a> {
    /// `amount` is that of the whole tree.
    pub(super) fn of(tree: &'a Tree, amount: f64) -> Self {
        let scale = amount / tree.total().max(1) as f64;
        Waits { tree, sites: call_sites(tree), values: idle::without_idle_workers(tree), scale }
    }

    pub(super) fn callers(&self, place: &str) -> Callers<'a> {
        let Waits { tree, sites, values, scale } = self;
        let own_caller = |node: &u32| Some(sites[tree.parents()[*node as usize] as usize].own).filter(|own| *own != 0);
        let mut by_callers = BTreeMap::new();
        for (site, value) in sites.iter().zip(values) {
            if *value > 0 && site.own != 0 && tree.name_of(site.own) == place {
                let callers = std::iter::successors(own_caller(&site.own), own_caller).take(MAX_LEVELS);
                let names = callers.map(|node| tree.name_of(node)).collect();
                *by_callers.entry(names).or_default() += *value as f64 * scale;
            }
        }
        Callers(by_callers)
    }
}

/// The waiting of a place, by its own callers. The nearest is first.
pub(super) struct Callers<'a>(BTreeMap<Vec<&'a str>, f64>);

impl<'a> Callers<'a> {
    pub(super) fn amount(&self, caller: &str) -> f64 {
        self.0.iter().filter(|(callers, _)| callers.contains(&caller)).map(|(_, amount)| amount).sum()
    }

    fn at_level(&self, level: usize) -> BTreeSet<&'a str> {
        self.0.keys().filter_map(|callers| callers.get(level).copied()).collect()
    }
}

/// Returns the callers whose waiting has risen, if that of another one has not. Otherwise the place itself is the cause.
/// A new caller may only have a new name.
pub(super) fn risen<'a>(sides: &Sides<Callers<'a>>, demand: Demand) -> Vec<(&'a str, Sides<f64>)> {
    let mut levels = (0..MAX_LEVELS).map(|level| &sides.before.at_level(level) | &sides.after.at_level(level));
    let callers = levels.find(|callers| callers.len() > 1).unwrap_or_default();
    let mut amounts = Vec::from_iter(callers.into_iter().map(|it| (it, sides.as_ref().map(|side| side.amount(it)))));
    let former: f64 = sides.before.0.values().sum();
    let is_unchanged = |Sides { before, after }: Sides<f64>| {
        before > MIN_PART * former && after > 0.0 && after < MIN_RISE_FACTOR * before
    };
    let has_unchanged = amounts.iter().any(|(_, amounts)| is_unchanged(*amounts));
    amounts.retain(|(_, amounts)| has_unchanged && amounts.before > 0.0 && demand.is_met(*amounts));
    amounts
}
