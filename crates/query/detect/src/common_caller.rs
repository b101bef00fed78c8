//! Finds the common caller of a growth that is spread over many places.
//!
//! In `main;handle;keep;new1` to `main;handle;keep;new20`, each constructor may grow too little for a leak. `keep` has
//! all their growth, and is nearer to it than `handle`. The growth is one of shares, so neither load nor a wrapper of
//! all stacks has any.

use std::cmp::Reverse;

use flamestore_compare::call_sites;
use flamestore_flamegraph::Tree;
use flamestore_model::frame::CodeKind;

use crate::function_shares::{FunctionKey, FunctionShares};
use crate::history::{History, HistoryScope};
use crate::reader::by_function;

/// A function has a growth if it has this part of it. One of two equal leaks has not, so their caller is tested.
pub(crate) const MOST: f64 = 0.75;

#[derive(Debug, PartialEq)]
pub(crate) struct CommonCaller {
    pub(crate) function: String,
    /// False also for a wrapper of all requests.
    pub(crate) is_own: bool,
}

/// The greatest one is the best.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate<'a> {
    is_own: bool,
    /// Recursion makes a caller deep too, but it has more stacks than its callee.
    size: Reverse<i64>,
    depth: u32,
    name: &'a str,
}

/// Returns the innermost own function that has most of the gain between two times, or else the innermost of any kind.
pub(crate) async fn common_caller<H: History>(
    history: &H,
    scopes: [HistoryScope; 2],
    min_gain: f64,
) -> Result<Option<CommonCaller>, H::Error> {
    let mut trees: Vec<Tree> = Vec::new();
    history.trees_with_origins(&scopes, |tree: Tree| trees.push(by_function(tree))).await?;
    let [before, after] = &trees[..] else { return Ok(None) };
    Ok(innermost(before, after, min_gain))
}

fn innermost(before: &Tree, after: &Tree, min_gain: f64) -> Option<CommonCaller> {
    let old = FunctionShares::of(before, None, None);
    let new = FunctionShares::of(after, None, None);
    let gain = |key: FunctionKey| new.share(&[key]).value - old.share(&[key]).value;
    let largest_gain = new.iter().filter(|(key, _)| key.is_total()).map(|(key, _)| gain(key)).fold(0.0, f64::max);
    let min_gain = min_gain.max(MOST * largest_gain);
    let is_wrapper = wrappers(after);
    let mut depths = vec![0_u32; is_wrapper.len()];
    let mut has_gain = vec![true; is_wrapper.len()];
    let mut best = None;
    for node in 1..is_wrapper.len() {
        let parent = after.parents()[node] as usize;
        let name = after.name_of(node as u32);
        let key = FunctionKey::total(name);
        let kind = after.origin(node as u32).map(|origin| origin.kind);
        // Places that only share a built-in callee, such as the one in which all goroutines wait, have nothing in
        // common.
        let is_shared_callee = matches!(kind, Some(CodeKind::Runtime | CodeKind::StandardLibrary)) && !has_gain[parent];
        depths[node] = depths[parent] + 1;
        has_gain[node] = !is_shared_callee && gain(key) >= min_gain;
        if has_gain[node] && kind != Some(CodeKind::Runtime) {
            let is_own = after.is_own_code(node as u32) == Some(true) && !is_wrapper[node];
            let size = Reverse(new.value(&[key]) as i64);
            best = best.max(Some(Candidate { is_own, size, depth: depths[node], name }));
        }
    }
    best.map(|best| CommonCaller { function: best.name.to_owned(), is_own: best.is_own })
}

/// Returns by node whether some stack below it has no own function at first. That is so below a wrapper of all
/// requests, such as a middleware, because [`call_sites`] does not count it.
fn wrappers(tree: &Tree) -> Vec<bool> {
    let sites = call_sites(tree);
    let mut is_wrapper = vec![false; sites.len()];
    for (node, parent) in tree.parents().iter().enumerate().skip(1).rev() {
        is_wrapper[*parent as usize] |= is_wrapper[node] || sites[node].own == 0;
    }
    is_wrapper
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::{FrameOrigin, TreeMerger};
    use flamestore_model::frame::OwnCode;

    use super::*;

    fn with_own_code(tree: Tree, is_own: impl Fn(&str) -> bool) -> Tree {
        tree.with_origins_by(|name| {
            let kind = if is_own(name) { CodeKind::Own } else { CodeKind::Dependency };
            FrameOrigin { kind, library: String::new(), file: String::new() }
        })
    }

    fn heap(rest: i64, leaf: i64) -> Tree {
        let mut merger = TreeMerger::default();
        let main = merger.add_child(0, "main", rest);
        let handle = merger.add_child(main, "handle", 0);
        let keep = merger.add_child(handle, "keep", 0);
        for number in 0..20 {
            merger.add_child(keep, &format!("new{number}"), leaf);
        }
        merger.finish()
    }

    #[test]
    fn a_middleware_above_two_leaks_is_no_own_caller() {
        let heap = |leak: i64| {
            let mut merger = TreeMerger::default();
            merger.add_child(0, "table", 1000);
            let middleware = merger.add_child(0, "my.trace", 0);
            let router = merger.add_child(middleware, "route", 0);
            merger.add_child(router, "my.cart", leak);
            merger.add_child(router, "my.login", leak);
            with_own_code(merger.finish(), |name| name.starts_with("my."))
        };
        let caller = innermost(&heap(10), &heap(500), 0.025);
        assert_eq!(caller, Some(CommonCaller { function: "route".into(), is_own: false }));
    }

    #[test]
    fn two_loops_that_wait_in_the_same_function_of_the_runtime_have_no_common_caller() {
        let goroutines = |leaked: i64| {
            let mut merger = TreeMerger::default();
            merger.add_child(0, "main.main", 20);
            for name in ["net/http.(*persistConn).readLoop", "net/http.(*persistConn).writeLoop"] {
                let wait = ["sync.(*Cond).Wait", "runtime.selectgo", "runtime.gopark"];
                let leaf = [name].into_iter().chain(wait).fold(0, |node, name| merger.add_child(node, name, 0));
                merger.add_child(leaf, "runtime.mcall", leaked);
            }
            merger.finish().with_origins(OwnCode::default())
        };
        assert_eq!(innermost(&goroutines(1), &goroutines(100), 0.025), None);
    }

    #[test]
    fn a_spread_growth_has_a_common_caller_and_load_has_none() {
        for is_own in [true, false] {
            let heap = |rest, leaf| with_own_code(heap(rest, leaf), |_| is_own);
            assert_eq!(
                innermost(&heap(1024, 1), &heap(1024, 39), 0.025),
                Some(CommonCaller { function: "keep".into(), is_own })
            );
            assert_eq!(innermost(&heap(1024, 10), &heap(2048, 20), 0.025), None);
        }
    }
}
