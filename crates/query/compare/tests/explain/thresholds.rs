//! The cases that the comments of the thresholds name, unless another module has them. Values are samples of 10 ms.

mod moves;
mod noise;
mod rows;
mod search;

use flamestore_compare::Comparison;

/// Joins the stacks that `stack` returns for the numbers below `count`.
fn many(count: usize, stack: impl Fn(usize) -> String) -> String {
    Vec::from_iter((0..count).map(stack)).join(", ")
}

/// Returns the names of the slower and faster functions.
fn causes(comparison: &Comparison) -> Vec<String> {
    comparison.causes().into_iter().map(|row| row.name).collect()
}
