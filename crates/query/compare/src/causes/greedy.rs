//! The usual strategy: each round removes the most likely cause, until no key differs from the other stacks.
//!
//! If a round finds that all requests have changed against the work in the background, that is load. The two groups are
//! then searched separately, and only the requests remain to show the load.

use flamestore_model::QuantityKind;

use super::STEADY_COST;
use super::attribution::Attribution;
use super::candidate::Candidate;
use super::round::{Meaning, Round};
use super::search::Search;
use crate::ids::ByNode;
use crate::keys::Key;
use crate::sums::Sums;

/// The number of nodes and keys that all rounds may visit together, and the limits for the number of rounds. A tree with a
/// million of them gets 50 rounds. If 300 functions of a small tree are slower, 200 rounds run, and the last 100 functions
/// are found by their self values.
const WORK: usize = 50_000_000;
const MIN_ROUNDS: usize = 16;
const MAX_ROUNDS: usize = 200;

pub(super) struct Greedy<'s, 'a> {
    search: &'s mut Search<'a>,
    rounds_left: usize,
}

/// The reason why the rounds have stopped.
enum Stop {
    /// No cause or no round is left.
    Finished,
    /// All requests have changed together. Marks their nodes.
    AllRequests(ByNode<bool>),
}

impl<'s, 'a> Greedy<'s, 'a> {
    pub(super) fn new(search: &'s mut Search<'a>) -> Self {
        let rounds_left = max_rounds(search.input.stacks.len() + search.input.keys.all.len());
        Greedy { search, rounds_left }
    }

    pub(super) fn run(mut self) {
        while let Stop::AllRequests(is_request) = self.run_rounds() {
            self.search_background(&is_request);
        }
        if self.rounds_left == 0 {
            self.add_changes_of_self_values();
        }
    }

    fn run_rounds(&mut self) -> Stop {
        while self.rounds_left > 0 {
            let round = Round::new(self.search);
            let Some(best) = round.best().or_else(|| self.growth_beside_constants(&round)) else { break };
            self.rounds_left -= 1;
            let choice = match round.meaning_of(best) {
                Meaning::Cause(cause) => round.choose(cause),
                Meaning::AllRequests(is_request) => return Stop::AllRequests(is_request),
            };
            self.search.explain(choice);
        }
        Stop::Finished
    }

    /// Finds the causes among the stacks beside the requests, and then keeps only the requests.
    fn search_background(&mut self, is_request: &ByNode<bool>) {
        let requests = self.search.set_aside(|node| is_request[node]);
        self.run_rounds();
        self.search.continue_with(requests);
    }

    /// If a level has grown while much of it stayed constant, some function has the growth, however much it varies within a
    /// side. So the grown candidates are tested against sampling noise alone.
    fn growth_beside_constants(&self, round: &Round<'_>) -> Option<Candidate> {
        if !self.has_grown_beside_constants() {
            return None;
        }
        let dispersion = self.search.input.noise.sample_weight;
        let grown = round.candidates.iter().filter(|candidate| candidate.has_grown());
        round.best_of(&Vec::from_iter(grown.map(|candidate| Candidate { dispersion, ..*candidate })))
    }

    /// Returns whether a level has grown, while stacks with a quarter of its baseline have not changed.
    fn has_grown_beside_constants(&self) -> bool {
        let input = self.search.input;
        let whole = self.search.all_remaining();
        let growth = |stacks: Sums| stacks.ratio() / input.expected_scale - 1.0;
        let constant = self.search.remaining().values().filter(|stack| growth(**stack).abs() <= STEADY_COST / 2.0);
        input.noise.quantity == QuantityKind::Level
            && growth(whole) > STEADY_COST
            && constant.map(|stack| stack.before).sum::<f64>() >= whole.before / 4.0
    }

    /// Adds the changes of self values that the rounds did not reach. They do not overlap, so one pass finds all.
    fn add_changes_of_self_values(&mut self) {
        let input = self.search.input;
        for candidate in Round::new(self.search).candidates {
            if let Key::SelfValue(function) = input.key(candidate.key)
                && candidate.is_significant(input.noise)
            {
                self.search.attributions.push(Attribution::without_stacks(candidate, function));
            }
        }
    }
}

fn max_rounds(nodes_and_keys: usize) -> usize {
    (WORK / nodes_and_keys).clamp(MIN_ROUNDS, MAX_ROUNDS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_larger_tree_gets_fewer_rounds() {
        assert_eq!([1_000, 1_000_000, 100_000_000].map(max_rounds), [200, 50, 16]);
    }
}
