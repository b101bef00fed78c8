//! Gives renamed functions their old names back.
//!
//! A vanished and a new function are one if no other such function shares one of these with them:
//!
//! 1. the name without numbers and hashes: `cart::total::h0123456789abcdef` and `cart::total::hfedcba9876543210`;
//! 2. the last identifier, at a similar size: `handler.sanitize` and `storage.sanitize`, which can have other callers;
//! 3. the position in the stacks, at a similar size: `main;old;x` and `main;new;x`.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_model::frame::{is_anonymous, is_closure, names_of};

use super::if_inlined::IfInlined;
use super::{Moves, Rewriter};
use crate::ids::{ByFunction, FunctionId};
use crate::sides::Sides;
use crate::stacks::NewNode;
use crate::sums::log_distance;

/// Maximum ratio between the values of an old and a new name, unless the names differ only in numbers. A new function with
/// three times the samples of the vanished one is that one, and slower. With six times, it is other code.
const MAX_RENAMED_RATIO: f64 = 4.0;
/// Maximum number of renamed functions in a row that get their old names by position. In a chain of four, the last one is
/// inlined instead.
const MAX_RENAMED_DEPTH: usize = 3;

#[derive(Clone, Copy)]
struct Rename {
    old: FunctionId,
    new: FunctionId,
}

impl Rewriter {
    pub(super) fn undo_renames_by_name(&mut self, names: &ByFunction<Arc<str>>) {
        self.undo_renames(&self.pairs_by_name(names, without_numbers));
        self.undo_renames(&self.of_similar_size(self.pairs_by_name(names, last_identifier)));
    }

    /// Each pass finds the outermost renamed function of a chain. Returns [`Rewriter::if_inlined`] of the resulting stacks.
    pub(super) fn undo_renames_by_position(&mut self) -> IfInlined {
        let mut if_inlined = self.if_inlined();
        for _ in 0..MAX_RENAMED_DEPTH {
            let renames = self.of_similar_size(self.by_position(&if_inlined).values().filter_map(only_pair).collect());
            if renames.is_empty() {
                break;
            }
            self.undo_renames(&renames);
            if_inlined = self.if_inlined();
        }
        if_inlined
    }

    /// Pairs the old and new functions whose names are equal after `shorten`.
    fn pairs_by_name(&self, names: &ByFunction<Arc<str>>, shorten: fn(&str) -> String) -> Vec<Rename> {
        let mut groups: BTreeMap<String, Sides<Vec<FunctionId>>> = BTreeMap::new();
        for function in self.totals.ids().skip(1) {
            if let Some(side) = self.certain_only_side(function) {
                groups.entry(shorten(&names[function])).or_default()[side].push(function);
            }
        }
        groups.values().filter_map(only_pair).collect()
    }

    fn of_similar_size(&self, mut renames: Vec<Rename>) -> Vec<Rename> {
        renames.retain(|rename| log_distance(self.size(rename.old), self.size(rename.new)) <= MAX_RENAMED_RATIO.ln());
        renames
    }

    fn undo_renames(&mut self, renames: &[Rename]) {
        if renames.is_empty() {
            return;
        }
        let Moves { stacks, renamed, moved } = &mut self.moves;
        let mut old_names: ByFunction<FunctionId> = self.totals.ids().collect();
        for &Rename { old, new } in renames {
            old_names[new] = old;
            self.totals[old].after = std::mem::take(&mut self.totals[new].after);
            renamed.insert(old, new);
            moved.insert(old, new);
            moved.insert(new, old);
        }
        *stacks = stacks.rebuilt(|node| NewNode::Of(old_names[stacks.function(node)]));
    }
}

fn only_pair(group: &Sides<Vec<FunctionId>>) -> Option<Rename> {
    match (group.before.as_slice(), group.after.as_slice()) {
        (&[old], &[new]) => Some(Rename { old, new }),
        _ => None,
    }
}

/// Removes the digits and the hexadecimal hashes from a name.
fn without_numbers(name: &str) -> String {
    // A hash can have a prefix, such as `h` or `0x`.
    let is_hash = |word: &&str| word.len() >= 8 && word.bytes().skip(2).all(|c| c.is_ascii_hexdigit());
    let words = name.split(|c: char| !c.is_alphanumeric()).filter(|word| !is_hash(word));
    words.flat_map(|word| word.chars().filter(|c| !c.is_ascii_digit()).chain([' '])).collect()
}

/// Returns the last identifier of a name, without its signature. A closure has no such name of its own, so it keeps the whole.
fn last_identifier(name: &str) -> String {
    let [.., bare] = names_of(name);
    let last = bare.rsplit(|c: char| !c.is_alphanumeric() && c != '_').find(|word| !word.is_empty());
    match last {
        Some(word) if !is_closure(name) && !is_anonymous(name) => word.to_owned(),
        _ => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_differ_in_hashes_and_numbers_are_equal_without_them() {
        let are_equal = |old: &str, new: &str| without_numbers(old) == without_numbers(new);
        assert!(are_equal("cart::total::h0123456789abcdef", "cart::total::hfedcba9876543210"));
        assert!(are_equal("order (views.py:42)", "order (views.py:107)"));
        assert!(!are_equal("cart::add", "cart::face"));
    }
}
