//! The noise that sampling alone causes.
//!
//! Samples of time are independent, so a longer range has less noise. Samples of a heap are not: successive profiles have
//! the same sampled objects, so only the number of these objects counts.

use flamestore_model::QuantityKind;
use flamestore_report::INTERVAL_SCORE;

use super::Splits;
use crate::sample_weight::{ValueSummary, heap_sample, sample_weight, throttled_sample};
use crate::setting::Setting;
use crate::sides::Sides;

#[derive(Debug, Clone, Copy)]
pub(crate) struct Sampling {
    /// The value of one sample.
    pub(super) weight: f64,
    pub(super) heap: Option<HeapSampling>,
}

impl Sampling {
    /// The coarsest sampling counts: that of either side, of a heap, or of throttled allocations. `slices` summarises the
    /// self values of each side, and `whole` is their sum.
    pub(crate) fn estimate(
        slices: &Sides<Vec<ValueSummary>>,
        whole: Sides<f64>,
        splits: &Splits,
        quantity: QuantityKind,
        setting: &Setting,
    ) -> Sampling {
        let has_variation = splits.by_time.is_measured() || splits.by_instance.is_measured();
        let is_level = quantity == QuantityKind::Level;
        // The variation of allocations shows their noise. Without it, they are as coarse as the heap.
        let of_heap = if is_level || !has_variation { heap_sample_of(slices, setting) } else { None };
        let periods = Sides::from(setting.periods);
        let of_sides =
            Sides::from_fn(|side| sample_weight(&slices[side], setting.unit_seconds, periods[side], has_variation));
        let mut weight = of_sides.before.max(of_sides.after).max(of_heap.unwrap_or(0.0));
        if setting.has_throttled_samples {
            weight = weight.max(throttled_sample(whole, setting.profiled.into()));
        }
        let heap = if is_level { of_heap.map(|sample| HeapSampling::new(sample, setting)) } else { None };
        Sampling { weight, heap }
    }

    /// Returns the relative change of all stacks that sampling causes in 1 of 20 comparisons.
    pub(super) fn cost_noise(&self, whole: Sides<f64>) -> f64 {
        let of_samples = INTERVAL_SCORE * (self.weight / whole.before + self.weight / whole.after).sqrt();
        of_samples.max(self.heap.map_or(0.0, |heap| heap.cost_noise(whole.before)))
    }
}

/// Returns `None` unless the values are sampled memory.
fn heap_sample_of(slices: &Sides<Vec<ValueSummary>>, setting: &Setting) -> Option<f64> {
    let longest_period = setting.periods.into_iter().flatten().reduce(f64::max);
    heap_sample(slices.before.iter().chain(&slices.after), setting.unit_bytes?, longest_period)
}

#[derive(Debug, Clone, Copy)]
pub(super) struct HeapSampling {
    /// The value that one sampled object adds to each side, in all profiles of its process.
    object: Sides<f64>,
    /// The ratio between the sides at an equal level.
    scale: f64,
    /// Whether the sides have the same processes, and so the same old objects.
    shares_objects: bool,
}

impl HeapSampling {
    fn new(sample: f64, setting: &Setting) -> HeapSampling {
        let profiled = Sides::from(setting.profiled);
        let instances = Sides::from(setting.instances);
        HeapSampling {
            object: Sides::from_fn(|side| sample * profiled[side] / instances[side].max(1.0)),
            scale: profiled.ratio(),
            shares_objects: setting.same_instances,
        }
    }

    /// Returns the relative change of the whole heap that sampling causes in 1 of 20 comparisons.
    fn cost_noise(&self, baseline: f64) -> f64 {
        INTERVAL_SCORE * ((self.object.before + self.object.after / self.scale) / baseline).sqrt()
    }

    /// Returns the squared z-score of the change of some stacks against the others, which have the ratio `scale`.
    pub(super) fn evidence(&self, values: Sides<f64>, scale: f64) -> f64 {
        let change = values.change(scale);
        let variance = if self.shares_objects {
            change.abs() * self.object.before
        } else {
            values.before * self.object.before + values.after * self.object.after / scale.powi(2)
        };
        change.powi(2) / variance
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sampled_object_of_a_function_counts_once_in_any_number_of_profiles() {
        for profiles in [1.0, 100.0] {
            let heap = HeapSampling::new(1.0, &Setting { profiled: [profiles; 2], ..Setting::default() });
            let evidence = heap.evidence(Sides { before: 10.0 * profiles, after: 15.0 * profiles }, 1.0);
            // 5² / (10 + 15)
            assert!((evidence - 1.0).abs() < 1e-9, "{evidence}");
        }
    }
}
