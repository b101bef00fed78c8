//! Tests comparisons: small ones that are worked out by hand, and generated changes of real programs.

mod breakdown;
mod by_hand;
mod evaluation;
mod fleet;
mod own_code;
mod programs;
mod random;
mod runs;
mod thresholds;
