//! Finds the functions that explain the difference between the sides.
//!
//! A search repeats one step: it picks the key whose change is most evident, attributes its stacks to a function, and
//! removes them. The stacks that remain show the change that all functions share, such as that of more load.
//!
//! ```text
//!                          before  after
//!   main;checkout;malloc      100    200    `checkout` has all of the change, and nothing else. `main` dilutes it
//!   main;checkout;copy        100    200    with `search`, and `malloc` has only half. So `checkout` is the cause,
//!   main;search               800    800    and `search` shows that the load is the same.
//! ```
//!
//! Five strategies pick the keys. They share one [`Search`], which has the stacks that remain.
//!
//! | strategy | is for | compares a function with |
//! |---|---|---|
//! | [`OwnWaiting`] | waiting, most of which a few own functions have | a constant |
//! | [`Dominant`] | a level or waiting, most of which a few functions have | a constant |
//! | [`Greedy`] | all other comparisons | the other stacks |
//! | [`ChangedRun`] | two runs whose totals differ, if `Greedy` has found no cause for that | the other stacks, with less noise |
//! | [`MeasuredRun`] | two runs whose totals were timed in alternating runs, after `Greedy` | a constant |
//!
//! At the end, [`review`] tests each attribution again, and joins those of one function to a [`Cause`].

mod attribution;
mod candidate;
mod changed_run;
mod dominant;
mod greedy;
mod input;
mod measured_run;
mod own_waiting;
mod pass_through;
mod review;
mod round;
mod search;

use std::sync::Arc;

use crate::ids::{ByFunction, CauseId, Column, FunctionId};
use crate::keys::{Key, Keys};
use crate::locator::CauseSite;
use crate::noise::Noise;
use crate::setting::Runs;
use crate::sides::Sides;
use crate::stacks::Stacks;
pub(crate) use attribution::MIN_PART;
use changed_run::ChangedRun;
use dominant::Dominant;
use greedy::Greedy;
use input::Input;
pub use input::MAX_CALLER_SHARE;
use measured_run::MeasuredRun;
use own_waiting::OwnWaiting;
use review::review;
use search::Search;

/// A cost that has changed by less is steady. If one of two functions grew by 20 % and the other by 2 %, the second one
/// shows the load, and the first one is the cause. A level that grew by 3 % has no dominant function.
pub(crate) const STEADY_COST: f64 = 0.05;
/// A figure has stayed if it has changed by this factor less than another. If a run takes 30 % longer while the stacks
/// beside one function take 5 % longer, these have kept their amount, and the function is the cause.
pub const STEADIER: f64 = 3.0;

/// A function that explains a change.
#[derive(Debug, Default)]
pub(crate) struct Cause {
    pub(crate) function: FunctionId,
    /// The values of the stacks that it explains.
    pub(crate) values: Sides<f64>,
    /// The same stacks by key.
    pub(crate) keys: Vec<KeyValues>,
    pub(crate) dispersion: f64,
    /// The part of the left value that is the work of other functions, which this one has replaced.
    pub(crate) replaced: f64,
    /// Set if the work only moved: the function that has the opposite change. That is the root if the function itself has it.
    pub(crate) moved: Option<FunctionId>,
    /// Other functions that explain the change about as well, the most likely first.
    pub(crate) alternatives: Vec<FunctionId>,
    pub(crate) site: CauseSite<FunctionId>,
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct KeyValues {
    pub(crate) key: Key,
    pub(crate) values: Sides<f64>,
}

/// The result of the search.
#[derive(Debug)]
pub(crate) struct Causes {
    pub(crate) found: Column<CauseId, Cause>,
    /// The whole functions whose growth is most evident, the most evident first. It can be spread over many callees.
    pub(crate) grown: Vec<Cause>,
    /// The ratio between the sides in the stacks that show the load.
    pub(crate) scale: f64,
    /// The self values of these stacks, in the order of a depth-first walk.
    pub(crate) rest: Vec<Sides<f64>>,
    /// The left value of the stacks that neither have a cause nor show the load, such as those of timers and of the runtime.
    pub(crate) background: f64,
    pub(crate) functions: ByFunction<FunctionResult>,
}

/// The result of the search for a function, which need not be a cause.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FunctionResult {
    /// The values of those of its stacks that causes explain.
    pub(crate) explained: Sides<f64>,
    /// The cause that changed it most.
    pub(crate) cause: Option<CauseId>,
    /// The dispersion of its total.
    pub(crate) dispersion: f64,
    /// The highest squared z-score among the unexplained stacks of its total, its self value and its calls.
    pub(crate) unexplained_evidence: f64,
}

/// Both sides must have stacks. `expected_scale` is the ratio of the totals at equal cost. `runs` is `No` for rates.
pub(crate) fn find(
    stacks: &Stacks,
    names: &ByFunction<Arc<str>>,
    keys: &mut Keys,
    noise: &Noise,
    expected_scale: f64,
    runs: Runs,
) -> Causes {
    let layout = keys.layout(stacks);
    let input = Input::new(stacks, names, keys, &layout, noise, expected_scale, runs != Runs::No);
    let mut search = Search::new(&input);
    let has_dominant_cause = OwnWaiting::new(&mut search).run() || Dominant::new(&mut search).run();
    if !has_dominant_cause {
        Greedy::new(&mut search).run();
        if runs == Runs::Measured {
            MeasuredRun::new(&mut search).run();
        } else {
            ChangedRun::new(&mut search).run();
        }
    }
    review(search)
}
