//! Divides a program into its largest parts. They say more than functions do if the time is spread over very many.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap};

/// Deeper and further calls count for their callers.
const MAX_DEPTH: usize = 100;
const MAX_CALLS: usize = 50_000;
const ROOT: usize = 0;

#[derive(Debug, Default)]
struct Call {
    /// With its callees.
    nanos: i64,
    /// Their indexes, by function.
    callees: HashMap<String, usize>,
}

#[derive(Debug)]
pub(super) struct CallTree {
    calls: Vec<Call>,
}

impl Default for CallTree {
    fn default() -> Self {
        CallTree { calls: vec![Call::default()] }
    }
}

impl CallTree {
    /// The outermost function is first.
    pub(super) fn add<'a>(&mut self, stack: impl Iterator<Item = &'a str>, nanos: i64) {
        let mut caller = ROOT;
        for function in stack.take(MAX_DEPTH) {
            let Some(callee) = self.callee(caller, function) else { return };
            self.calls[callee].nanos = self.calls[callee].nanos.saturating_add(nanos);
            caller = callee;
        }
    }

    fn callee(&mut self, caller: usize, function: &str) -> Option<usize> {
        if let Some(known) = self.calls[caller].callees.get(function) {
            return Some(*known);
        }
        let new = self.calls.len();
        if new >= MAX_CALLS {
            return None;
        }
        self.calls[caller].callees.insert(function.to_owned(), new);
        self.calls.push(Call::default());
        Some(new)
    }

    /// Returns calls of which none contains another, the largest first. A call that has most of the program's time is
    /// replaced by its callees, unless it does most of its work itself.
    pub(super) fn largest_parts(&self, count: usize) -> Vec<(&str, i64)> {
        let program_nanos = self.nanos_of_callees(ROOT);
        let mut open = BinaryHeap::from_iter(self.callees(ROOT));
        let mut parts = Vec::new();
        while let Some((nanos, Reverse(function), call)) = open.pop() {
            if nanos > program_nanos / 2 && self.nanos_of_callees(call) > nanos / 2 {
                open.extend(self.callees(call));
            } else if parts.len() < count {
                parts.push((function, nanos));
            }
        }
        parts
    }

    /// Returns the time, the function and the index of each callee. They sort by time, and then by name.
    fn callees(&self, caller: usize) -> impl Iterator<Item = (i64, Reverse<&str>, usize)> {
        let callees = self.calls[caller].callees.iter();
        callees.map(|(function, call)| (self.calls[*call].nanos, Reverse(function.as_str()), *call))
    }

    fn nanos_of_callees(&self, caller: usize) -> i64 {
        self.callees(caller).map(|(nanos, ..)| nanos).fold(0, i64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(stacks: &[(&str, i64)]) -> CallTree {
        let mut tree = CallTree::default();
        stacks.iter().for_each(|(stack, nanos)| tree.add(stack.split(';'), *nanos));
        tree
    }

    #[test]
    fn the_way_to_the_work_is_no_part() {
        let compiler = tree(&[
            ("main;compile;check;types;a", 20),
            ("main;compile;check;types;b", 20),
            ("main;compile;check;flow", 15),
            ("main;compile;parse;scan", 35),
            ("main;options", 10),
        ]);
        assert_eq!(compiler.largest_parts(3), [("types", 40), ("parse", 35), ("flow", 15)]);
    }

    #[test]
    fn a_function_that_does_the_work_itself_stays() {
        assert_eq!(tree(&[("main;spin", 90), ("main;spin;log", 10)]).largest_parts(3), [("spin", 100)]);
    }
}
