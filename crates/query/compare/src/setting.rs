//! The circumstances of a comparison.

/// The facts about both sides that their stacks do not show. The left side is first.
#[derive(Debug, Clone, Copy, Default)]
pub struct Setting {
    /// The divisor that turns a sum into the cost of one instance. For a rate, it is the profiled time of all instances.
    pub profiled: [f64; 2],
    pub instances: [f64; 2],
    /// Whether the sides cover the same time, so that they share their variation over time.
    pub same_time: bool,
    /// Whether the sides have the same instances, so that the differences in their load cancel.
    pub same_instances: bool,
    /// The length of the unit in seconds, if the values are times.
    pub unit_seconds: Option<f64>,
    /// The size of the unit in bytes, if the values are memory.
    pub unit_bytes: Option<f64>,
    /// The stored sampling periods, in the unit of the values.
    pub periods: [Option<f64>; 2],
    /// Whether the values are the allocation samples of the JDK's flight recorder, of which a few have most of the bytes.
    pub has_throttled_samples: bool,
    /// Whether the values are waiting time. One lock can have all of it, so shares do not show its change.
    pub is_waiting: bool,
    /// Whether the right side is so short that more compilation is taken for the warm-up of its runtime.
    pub may_warm_up: bool,
    pub runs: Runs,
    /// The ratio between the sides of the number of requests or iterations, if they were counted. Only runs use it.
    pub work_ratio: Option<f64>,
}

/// Tells whether the sides are runs that end. Unchanged code then has the same amount on both sides, and not the same rate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Runs {
    #[default]
    No,
    /// They are runs if the stacks that no cause explains have kept their amount.
    Perhaps,
    /// They are runs unless the cost has changed, and those stacks have kept their rate.
    Likely,
    /// They are known to be runs, or have no duration from which a rate could follow.
    Yes,
    /// They are runs whose totals differ as alternating, timed runs have proven. So the machine is no reason for a change.
    Measured,
}
