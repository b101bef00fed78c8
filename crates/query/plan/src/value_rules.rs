//! The meaning of the values of an answer for its client.

use flamestore_model::ProfileType;
use serde::{Deserialize, Serialize};

/// The rules for the answers to one client. The default gives the sums of Pyroscope.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ValueRules {
    pub averages_gauges: bool,
    /// The merged stacks of a rate have the amount of the web UI.
    pub weights_rates: bool,
    pub rate_points: RatePoints,
    /// The client divides each point of a series by the step, so a mean is multiplied by it.
    pub divides_by_step: bool,
}

/// The value of a point in the series of a rate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum RatePoints {
    /// The sum of the profiles whose time is in the step.
    #[default]
    Sums,
    /// As `Sums`, but short steps get their share of each profile that overlaps them.
    Amounts,
    /// The rate of the web UI.
    Means,
}

impl ValueRules {
    pub fn averages(self, profile_type: &ProfileType) -> bool {
        self.averages_gauges && profile_type.is_gauge()
    }
}
