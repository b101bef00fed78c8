//! Finds the own code that is responsible for each stack: its innermost own function, and the library call below it.
//!
//! A wrapper of all requests, such as a middleware, is responsible for its own work, but not for the call that passes the
//! requests on. No own code is responsible for the work of a profiler. Comparisons, findings, growth and advice all name own code by this rule.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::Tree;

use crate::role::Role;
use crate::stacks::ROOT;

/// Maximum number of calls that are tested for wrapping all requests. Each test visits the whole tree.
const MAX_WRAPPERS: usize = 32;

/// Two nodes of a stack. The root stands for none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CallSite {
    /// The innermost own function.
    pub own: u32,
    /// The function that it calls.
    pub call: u32,
}

/// Returns the site of the stacks that end in each node of a tree.
pub fn call_sites(tree: &Tree) -> Vec<CallSite> {
    let is_own = (0..=tree.len() as u32).map(|node| node > 0 && tree.is_own_code(node) == Some(true)).collect();
    let values = tree.self_values().iter().map(|value| *value as f64).collect();
    let is_profiler = tree.nodes_with_origin(|origin| Role::of_origin(origin) == Role::Profiler);
    CallTree { parents: tree.parents(), functions: tree.name_ids(), is_own, is_profiler, values }.call_sites()
}

/// A call tree. The columns have one entry for each node, and parents precede their children.
#[derive(Debug)]
pub struct CallTree<'a> {
    pub parents: &'a [u32],
    pub functions: &'a [u32],
    pub is_own: Vec<bool>,
    pub is_profiler: Vec<bool>,
    /// The self values.
    pub values: Vec<f64>,
}

/// An own function, and a function of a library that it calls.
type LibraryCall = (u32, u32);

impl CallTree<'_> {
    /// Returns the site of the stacks that end in each node.
    pub fn call_sites(&self) -> Vec<CallSite> {
        let wrappers = self.wrappers();
        // An SDK also calls the own code to which it gives labels.
        let mut has_own_below = self.is_own.clone();
        for node in (1..has_own_below.len()).rev() {
            has_own_below[self.parents[node] as usize] |= has_own_below[node];
        }
        let mut sites = vec![CallSite::default(); self.parents.len()];
        for node in 1..sites.len() {
            let parent = self.parents[node];
            sites[node] = match self.library_call(node) {
                _ if self.is_profiler[node] && !has_own_below[node] => CallSite::default(),
                Some(call) if wrappers.contains(&call) => CallSite::default(),
                Some(_) => CallSite { own: parent, call: node as u32 },
                None if self.is_own[node] => CallSite { own: node as u32, call: ROOT },
                None => sites[parent as usize],
            };
        }
        sites
    }

    /// Returns whether some subtrees have most of the own code, both by value and by the number of functions. The functions
    /// above them do not count.
    pub(crate) fn has_most_own_code(&self, is_inside: &[bool]) -> bool {
        let mut is_above = vec![false; is_inside.len()];
        for node in (1..is_inside.len()).rev() {
            is_above[self.parents[node] as usize] |= is_inside[node] || is_above[node];
        }
        let mut inside = BTreeSet::new();
        let mut beside = BTreeSet::new();
        for node in (1..is_inside.len()).filter(|node| self.is_own[*node]) {
            if is_inside[node] {
                inside.insert(self.functions[node]);
            } else if !is_above[node] {
                beside.insert(self.functions[node]);
            }
        }
        let has_most_functions = inside.len() > beside.difference(&inside).count().max(1);
        let has_own_code = self.within(|node| self.is_own[node]);
        has_most_functions
            && self.sum(|node| has_own_code[node] && is_inside[node]) > self.sum(|node| has_own_code[node]) / 2.0
    }

    /// Returns for each node whether it or one of its ancestors is chosen.
    pub(crate) fn within(&self, is_chosen: impl Fn(usize) -> bool) -> Vec<bool> {
        let mut is_within = vec![false; self.parents.len()];
        for node in 1..is_within.len() {
            is_within[node] = is_within[self.parents[node] as usize] || is_chosen(node);
        }
        is_within
    }

    /// Returns the calls below which a library runs most of the own code.
    fn wrappers(&self) -> BTreeSet<LibraryCall> {
        let mut totals = self.values.clone();
        let mut calls = BTreeMap::<LibraryCall, f64>::new();
        for node in (1..totals.len()).rev() {
            totals[self.parents[node] as usize] += totals[node];
            if let Some(call) = self.library_call(node) {
                *calls.entry(call).or_default() += totals[node];
            }
        }
        let has_own_code = self.within(|node| self.is_own[node]);
        let half = self.sum(|node| has_own_code[node]) / 2.0;
        let large = calls.into_iter().filter(|(_, total)| *total > half).map(|(call, _)| call).take(MAX_WRAPPERS);
        large
            .filter(|call| self.has_most_own_code(&self.within(|node| self.library_call(node) == Some(*call))))
            .collect()
    }

    fn library_call(&self, node: usize) -> Option<LibraryCall> {
        let parent = self.parents[node] as usize;
        (self.is_own[parent] && !self.is_own[node]).then(|| (self.functions[parent], self.functions[node]))
    }

    fn sum(&self, is_chosen: impl Fn(usize) -> bool) -> f64 {
        (1..self.values.len()).filter(|node| is_chosen(*node)).map(|node| self.values[node]).sum()
    }
}
