//! Compares two sets of profiles and names the functions that explain the difference.
//!
//! This crate uses no tokio, network, disk or clock, and no function is recursive. `docs/reference/findings.md`
//! has the accuracy and the limits of the method. Its steps are:
//!
//! 1. [`Comparer`] joins the stacks of both sides into one tree, and records how functions vary within a side.
//! 2. `noise` estimates how large a difference chance can cause.
//! 3. `moves` undoes renaming and inlining, so that the same code has the same stacks on both sides.
//! 4. `causes` finds the functions that explain the remaining difference, and `locator` the own code that has it. The work
//!    of the `runtime` is no evidence of load.
//! 5. `load` tests whether most of the remaining work moved together.
//! 6. [`Comparison`] ranks all functions and returns the rows of a [`Report`](flamestore_report::Report).
//!
//! All modules use these terms:
//!
//! | term | meaning |
//! |---|---|
//! | baseline | the left side, `before`, or the sum of its values |
//! | key | a set of stacks that is tested: those that contain a function, end in it, or contain a call |
//! | cost | a value for each instance and second, or for each unit of work in two runs |
//! | level | a quantity that a program holds, such as its heap |
//! | scale | the ratio `after / before` of stacks that have not changed. The *expected* scale is that at equal cost |
//! | change | `after / scale - before`: the growth beyond the scale, in the units of the baseline |
//! | deviance | the G statistic of some stacks against others, in the unit of the profile |
//! | dispersion | the deviance that chance causes on average. `deviance / dispersion` is a squared z-score |
//! | own code | the code of the application, as opposed to its libraries and its runtime |

mod call_sites;
mod causes;
mod comparer;
mod comparison;
mod explanation;
mod ids;
mod joined_tree;
mod keys;
mod load;
mod locator;
mod moves;
mod noise;
mod role;
mod runtime;
mod sample_weight;
mod setting;
mod sides;
mod spread;
mod stacks;
mod sums;

pub use call_sites::{CallSite, CallTree, call_sites};
pub use causes::{MAX_CALLER_SHARE, STEADIER};
pub use comparer::{Comparer, Located, PartSize};
pub use comparison::{Comparison, MIN_CAUSE, may_be_missed};
pub use explanation::{CauseStacks, Explanation, StackSet};
pub use locator::CauseSite;
pub use runtime::runtime_work;
pub use sample_weight::{heap_period, sample_value, usual_period};
pub use setting::{Runs, Setting};
pub use sides::{Side, Sides};
