//! Places the readings of an instance in the steps of a range, once for all its groups.

use super::extent::{NanosRange, Steps};
use super::instance::Instance;

/// The time of a reading within the window.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Placement {
    /// Its first step, and its seconds in that. They are 0 if it is outside of the window.
    pub(super) step: u32,
    pub(super) seconds: f64,
    /// The number of further steps, and its seconds in the last of them. It fills the others.
    pub(super) more_steps: u32,
    pub(super) last_seconds: f64,
}

/// Returns the placement of each reading.
pub(super) fn place(instance: &Instance<'_>, steps: Steps) -> Vec<Placement> {
    // The step in which the last reading has ended. Most readings are within that.
    let (mut step, mut around) = steps.around(instance.window.from);
    let mut all = vec![Placement::default(); instance.readings.len()];
    for (placement, reading) in all.iter_mut().zip(&instance.readings) {
        let Some(extent) = reading.extent.cut(instance.window) else { continue };
        if !around.contains(extent.from) {
            (step, around) = steps.around(extent.from);
        }
        placement.step = step as u32;
        placement.seconds = extent.cut(around).map_or(0.0, NanosRange::seconds);
        if extent.until > around.until {
            (step, around) = steps.around(extent.until - 1);
            placement.more_steps = step as u32 - placement.step;
            placement.last_seconds = extent.cut(around).map_or(0.0, NanosRange::seconds);
        }
    }
    all
}
