//! Profiles running programs with the profilers of their runtimes, for `flamectl record` and `pyroscope.scrape_profiles`.
//!
//! A [`TargetRecorder`] has one [`Target`]. `watch` finds its processes, each `tree` of which has a `session` with `perf`. Python and
//! the JVM get a second session, with `python` or `jvm`, whose `account` joins both. Each interval becomes `stacks`, which wait in the
//! `backlog` for the [`Sink`]. All of them have threads of their own, and tell their problems to `status`. A [`Scraper`] reads URLs,
//! or counts of requests from Prometheus, and a server runs many of these as tasks.
//! `docs/adr/0027-recording.md` has the reasons.

mod account;
mod backlog;
mod budget;
mod config;
mod counters;
mod jvm;
mod perf;
mod problem;
mod process;
mod python;
mod rate_query;
mod recorder;
mod requests;
mod scrape;
mod session;
mod stacks;
mod status;
mod stop;
mod summary;
mod system;
mod target;
mod threads;
mod tool;
mod tree;
mod watch;

pub use backlog::{PushPauses, Recorded, Refusal, Sink};
pub use config::read_targets;
pub use jvm::{FirstRecording, dumped_threads};
pub use perf::{add_with_map_options, remove_node_files, sampled_nanos};
pub use problem::{Problem, Reason};
pub use process::{Stat, script_of};
pub use recorder::{RecorderParts, TargetRecorder};
pub use scrape::{Fetch, ProfileEndpoint, ScrapeMemory, ScrapeParts, ScrapeTarget, ScrapedBody, Scraper};
pub use stacks::Stacks;
pub use status::{Board, Status};
pub use summary::RecordingSummary;
pub use system::host_name;
pub use target::{DEFAULT_CPU_BUDGET, DEFAULT_INTERVAL, ProfileKind, RequestQuery, Target, TargetSource};
