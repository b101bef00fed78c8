//! The reads of one request. It knows only a [`Reader`](flamestore_contract::Reader), and no kinds of requests.
//!
//! A [`Session`] reads for all tenants of a request, within their [`QueryLimits`], and counts the work of two profilers once.
//! It answers each query from summaries where they help, and from samples otherwise. Work that reads summaries itself is an
//! [`Attempt`], which [`execute`] repeats until all summaries of its plans can be used.

mod expired;
mod limits;
mod origins;
mod profilers;
mod pseudo_labels;
mod session;
mod summaries;
mod value_rules;

pub use expired::{ExpiredRequest, RemoteQuerier, without_hours};
pub use limits::{QueryLimits, TenantLimits};
pub use origins::{TreeDetails, labelled, with_origins};
pub use profilers::shares::{Activity, Places, Share, Shares, place_labels, runs_beside};
pub use profilers::{CountedPart, Division};
pub use pseudo_labels::is_pseudo_label;
pub use session::{MAX_MERGES, Results, Session, finished, with_visible_series};
pub use summaries::execute::{Attempt, MissedServices, PieceRead, add_fetched, add_reads, execute};
pub use summaries::interrupt::Interrupt;
pub use summaries::plan::{ChosenSection, Needs, PartOf, Piece, Plan, Planner, SummaryContent, is_day, profiles_from};
pub use summaries::{LONG_RANGE_NANOS, narrowed};
pub use value_rules::{RatePoints, ValueRules};
