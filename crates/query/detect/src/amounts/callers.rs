//! Divides the waiting of a place among its own callers.
//!
//! A program often makes all its calls through one helper, such as `fetch`, so that is the place of all waiting. If
//! only the calls from `checkout` become slow, and those from `search` do not, the finding names `checkout`. If all do,
//! it names `fetch`.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_compare::{CallSite, Sides, call_sites};
use flamestore_flamegraph::Tree;

use super::{MIN_RISE_FACTOR, MinRise, idle};

/// Maximum number of own callers above a place that are searched. A helper can have several layers, such as one for
/// retries. The handler is named above three such layers, but not above four.
const MAX_LEVELS: usize = 4;
/// A caller with a smaller part of the helper's former waiting does not show that the helper is as fast as before. One
/// with 1 % may only make a rare and different call.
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

/// A caller with its waiting on both sides.
pub(super) struct CallerWaiting<'a> {
    pub(super) name: &'a str,
    pub(super) amounts: Sides<f64>,
}

impl<'a> Callers<'a> {
    pub(super) fn amount(&self, caller: &str) -> f64 {
        self.0.iter().filter(|(callers, _)| callers.contains(&caller)).map(|(_, amount)| amount).sum()
    }

    fn at_level(&self, level: usize) -> BTreeSet<&'a str> {
        self.0.keys().filter_map(|callers| callers.get(level).copied()).collect()
    }
}

/// Returns the callers whose waiting has risen, if that of another one has not. Otherwise the place itself is the
/// cause. The callers are those of the nearest level that has several. A new one does not count, because it may only
/// have a new name.
pub(super) fn risen<'a>(sides: &Sides<Callers<'a>>, min_rise: MinRise) -> Vec<CallerWaiting<'a>> {
    let mut levels = (0..MAX_LEVELS).map(|level| &sides.before.at_level(level) | &sides.after.at_level(level));
    let names = levels.find(|names| names.len() > 1).unwrap_or_default();
    let with_amounts = |name| CallerWaiting { name, amounts: sides.as_ref().map(|side| side.amount(name)) };
    let mut callers = Vec::from_iter(names.into_iter().map(with_amounts));
    let former_total: f64 = sides.before.0.values().sum();
    if !callers.iter().any(|caller| is_unchanged(caller.amounts, former_total)) {
        return Vec::new();
    }
    callers.retain(|caller| caller.amounts.before > 0.0 && min_rise.is_met(caller.amounts));
    callers
}

fn is_unchanged(Sides { before, after }: Sides<f64>, former_total: f64) -> bool {
    before > MIN_PART * former_total && after > 0.0 && after < MIN_RISE_FACTOR * before
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the risen callers if `checkout` goes from 1 to 10 threads, and `search` has the given ones.
    fn risen_beside(search: [f64; 2]) -> Vec<&'static str> {
        let side = |checkout, search| Callers(BTreeMap::from([(vec!["checkout"], checkout), (vec!["search"], search)]));
        let sides = Sides { before: side(1.0, search[0]), after: side(10.0, search[1]) };
        risen(&sides, MinRise { factor: 5.0, added: 0.1 }).into_iter().map(|caller| caller.name).collect()
    }

    #[test]
    fn a_caller_is_named_only_beside_another_one_that_shows_the_helper_unchanged() {
        assert_eq!(risen_beside([1.0, 1.2]), ["checkout"]);
        assert_eq!(risen_beside([1.0, 10.0]), [""; 0]);
        assert_eq!(risen_beside([0.01, 0.01]), [""; 0]);
        assert_eq!(risen_beside([0.1, 0.1]), ["checkout"]);
    }

    #[test]
    fn a_handler_is_named_above_three_layers_of_a_helper_and_not_above_four() {
        let count_risen = |layers: usize| {
            let callers = |handler: &'static str| [vec!["retry"; layers], vec![handler]].concat();
            let side = |checkout| Callers(BTreeMap::from([(callers("checkout"), checkout), (callers("search"), 1.0)]));
            risen(&Sides { before: side(1.0), after: side(10.0) }, MinRise { factor: 5.0, added: 0.1 }).len()
        };
        assert_eq!([3, 4].map(count_risen), [1, 0]);
    }
}
