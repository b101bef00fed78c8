//! Tells where the growth of a function is: in which endpoint or other label value ([`values`]), and in which [`instances`].
//!
//! Both name a place only if it has nearly all of the growth. They compare the sums of the function before and after, and need
//! its *old part*: the part of its later amount that it would have without the growth. For a function that has tripled at equal
//! load, that is a third.

pub mod instances;
pub mod values;

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::Labels;

/// The values of some stacks on one side, by some labels.
#[derive(Debug, Default)]
pub struct LabelSums(BTreeMap<Labels, f64>);

impl LabelSums {
    pub fn add(&mut self, labels: Labels, sum: f64) {
        *self.0.entry(labels).or_default() += sum;
    }

    pub(crate) fn total(&self) -> f64 {
        self.0.values().sum()
    }

    /// The series without the label have the empty value.
    pub(crate) fn by(&self, label: &str) -> BTreeMap<&str, f64> {
        let mut by_value = BTreeMap::new();
        for (labels, sum) in &self.0 {
            *by_value.entry(labels.get(label).unwrap_or_default()).or_default() += sum;
        }
        by_value
    }

    fn of(&self, label: &str, value: &str) -> f64 {
        self.by(label).get(value).copied().unwrap_or(0.0)
    }

    fn of_all(&self, label: &str, values: &BTreeSet<&str>) -> f64 {
        self.by(label).into_iter().filter(|(value, _)| values.contains(value)).map(|(_, sum)| sum).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The values of the label are `0`, `1` and so on.
    pub(super) fn sums(label: &str, amounts: &[f64]) -> LabelSums {
        let mut sums = LabelSums::default();
        for (value, amount) in amounts.iter().enumerate() {
            sums.add(Labels::from_pairs([(label, value.to_string().as_str())]), *amount);
        }
        sums
    }
}
