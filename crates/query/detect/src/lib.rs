//! Finds regressions in the history of a service: the function, the version and the time.
//!
//! This crate uses no runtime, network, disk or clock. It reads through [`History`]. `docs/reference/findings.md`
//! has the accuracy and the limits of the method. Its parts are:
//!
//! - [`detect`] runs the search that the [`Method`] of a profile type names. Each search returns [`Finding`]s.
//! - `fleet` knows which versions ran when, and `grid` has the shares of all functions over time.
//! - `deploys` and `steps` find the times at which something may have changed, and choose two sides for each.
//! - `contrast` lets `flamestore-compare` name the causes of the difference, and tests them against the noise.
//! - `cause_site` finds the own code that calls a cause, and `canary` versions that are slower in all functions.
//!   `unexplained` lists the deploys whose cost only counts of requests can judge.
//! - `timeline` tells when a share or an amount rose, whether it has fallen back, and whether it is periodic. `course` follows a
//!   cause through it, to tell transients from regressions and to find their times.
//! - `lives` ranks all instances by their totals, `leaks` finds levels that keep growing in the steepest, and `extent` the other
//!   instances that have them. `growth` and `onset` make findings of these, and [`growth_report()`] a list for one service.
//! - `amounts` finds places that wait much longer, short episodes and a slow creep. `places` divides its amounts and those of leaks.
//! - [`PreCheck`] and [`recheck`] are the cheap checks of continuous evaluation.

mod allocations;
mod amounts;
mod canary;
mod cause_site;
mod contrast;
mod course;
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
mod onset;
mod places;
mod pre_check;
mod ramp;
mod reader;
mod recheck;
mod restarts;
mod spread;
mod statistics;
mod steps;
mod suspect;
mod timeline;
mod unexplained;
mod window;

pub use allocations::{Allocator, allocator};
pub use canary::MIN_CHANGE as MIN_CHANGE_OF_ALL;
pub use deploys::{LoadChange, MAX_DEPLOYS};
pub use detection::{BASELINE_MS, Detection, Sufficiency, detect};
pub use effects::MAX_WARM_UP_MS;
pub use finding::{Evidence, Finding, LeakEvidence};
pub use flamestore_report::regressions::ShareEstimate;
pub use fleet::{Rollout, rollouts, usual_length};
pub use growth_report::{Growth, LeakSides, growth_report};
pub use history::{
    History, HistoryScope, InstanceSpan, InstanceTimelines, LoadPoint, Method, ValueMeaning, VersionSeries,
};
pub use pre_check::PreCheck;
pub use recheck::{Recheck, recheck};
