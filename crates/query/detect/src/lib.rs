//! Finds regressions in the history of a service: the function, the version and the time.
//!
//! This crate uses no runtime, network, disk or clock. It reads through [`History`]. `docs/reference/findings.md`
//! has the accuracy and the limits of the method. Its parts are:
//!
//! - **Entry points.** [`detect`] runs the search that the [`Method`] of a profile type names, and returns
//!   [`Finding`]s. [`growth_report()`] lists the growth of one service. [`PreCheck`] and [`recheck`] are the cheap
//!   checks of the continuous evaluation.
//! - **The data.** `fleet` knows which versions ran when. `grid` has the `function_shares` over time, and `timeline`
//!   those of some stacks.
//! - **Slower functions.** `deploys` and `steps` find the times of changes, and `window` two sides for each. `contrast`
//!   names the causes, and tests them against the noise. `change_point` finds their exact start and end.
//! - **Around a cause.** `cause_site` finds its own code, `effects` the work of the runtime that it causes, and
//!   `allocations` the cause of more garbage collection. `profiling` tells the work of a profiler from that of the program.
//! - **All functions.** `canary` finds a version that is slower than the one beside it. `unexplained` lists the deploys
//!   that only counts of requests can judge.
//! - **Waiting, episodes and a creep.** `amounts` finds the `places` that have multiplied.
//! - **Leaks.** `lives` chooses the processes between their `restarts`. `leaks` fits a `ramp` to the `levels` of each
//!   place, or of a `common_caller`. `growth` makes findings of these, with their `onset` and their `extent`.

mod allocations;
mod amounts;
mod canary;
mod cause_site;
mod change_point;
mod common_caller;
mod contrast;
mod deploys;
mod detection;
mod effects;
mod explain;
mod extent;
mod finding;
mod fleet;
mod function_shares;
mod grid;
mod growth;
mod growth_report;
mod history;
mod leaks;
mod levels;
mod lives;
mod old_generation;
mod onset;
mod places;
mod pre_check;
mod profiling;
mod ramp;
mod reader;
mod recheck;
mod restarts;
mod statistics;
mod steps;
mod suspect;
mod timeline;
mod trend;
mod unexplained;
mod window;

pub use allocations::{Allocator, allocator};
pub use canary::MIN_CHANGE as MIN_CHANGE_OF_ALL;
pub use contrast::CLEARLY_MORE as MIN_SPREAD_CHANGE;
pub use deploys::{LoadChange, MAX_DEPLOYS};
pub use detection::{BASELINE_MS, Detection, detect};
pub use finding::{Evidence, Finding, LeakEvidence};
pub use flamestore_report::regressions::{ShareEstimate, Sufficiency};
pub use fleet::{Rollout, rollouts, usual_length};
pub use growth_report::{Growth, LeakSides, growth_report};
pub use history::{
    History, HistoryScope, InstanceSpan, InstanceTimelines, LoadPoint, Method, ValueMeaning, VersionSeries,
};
pub use pre_check::PreCheck;
pub use profiling::profiling_nodes;
pub use recheck::{Recheck, recheck};
pub use steps::MIN_AGE_MS as MIN_AGE_OF_STEP_MS;
