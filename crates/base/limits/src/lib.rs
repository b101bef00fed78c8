//! Limits by tenant: names, defaults, overrides of tenants, and their enforcement.
//!
//! Nothing here reads a file: the texts of flags, configuration and runtime files come as values (`flamestore-config`).

pub mod finding_labels;
pub mod human_duration;
pub mod limit_value;
pub mod namespace_map;
pub mod nearest;
pub mod overrides;
pub mod quota;
pub mod rate;
pub mod recording_rule;
pub mod relabel;
pub mod source_hosts;
pub mod source_repositories;
pub mod structured;
mod table;
pub mod usage_groups;

pub use human_duration::HumanDuration;
pub use limit_value::LimitKind;
pub use namespace_map::{NamespaceMap, NamespaceSet};
pub use overrides::Overrides;
pub use quota::QuotaGate;
pub use rate::RateLimiter;
pub use table::{Effect, LimitSpec, Limits, SPECS, SetError};
pub use usage_groups::UsageGroup;
