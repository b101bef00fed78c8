//! The usual shares of the largest functions of a service, in a few bytes each.

use serde::{Deserialize, Serialize};

use crate::function_shares::{FunctionKey, FunctionShares};

/// The number of the largest functions whose shares are remembered, which keeps the state of a profile type below two
/// kilobytes. A smaller function is noticed when it exceeds the smallest of them. Below that, its change waits for the
/// next full analysis.
const MAX_FUNCTIONS: usize = 128;
/// Shares are stored as multiples of this.
const UNIT: f64 = 1.0 / u16::MAX as f64;

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Usual {
    pub(super) share: f64,
    /// The mean deviation from that share.
    pub(super) deviation: f64,
    /// The number of the latest windows in a row that were clearly above the usual share.
    pub(super) windows_above: u8,
}

/// The stored form of a function: its hash, and the fields of its [`Usual`] in their order. Padding would add a third.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[repr(C, packed)]
struct Packed(u32, u16, u16, u8);

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(super) struct Remembered(Box<[Packed]>);

impl Remembered {
    pub(super) fn of(functions: impl Iterator<Item = (FunctionKey, Usual)>) -> Remembered {
        Remembered(functions.map(|(key, usual)| pack(key, usual)).collect())
    }

    pub(super) fn get(&self, key: FunctionKey) -> Option<Usual> {
        let Packed(_, share, deviation, windows_above) =
            self.0.iter().copied().find(|&Packed(hash, ..)| hash == hash_of(key))?;
        Some(Usual { share: f64::from(share) * UNIT, deviation: f64::from(deviation) * UNIT, windows_above })
    }

    /// Returns the most that a function had if it is not remembered, or `None` before the first window.
    pub(super) fn share_of_unknown(&self) -> Option<f64> {
        let least = self.0.iter().map(|&Packed(_, share, ..)| share).min()?;
        Some(if self.0.len() == MAX_FUNCTIONS { f64::from(least) * UNIT } else { 0.0 })
    }
}

/// Returns the functions to remember: those with the largest shares, callees included. Equal shares count once.
pub(super) fn largest_functions(window: &FunctionShares) -> Vec<(FunctionKey, f64)> {
    let mut shares: Vec<(FunctionKey, f64)> = window.iter().filter(|(key, _)| key.is_total()).collect();
    shares.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    // Of a chain of functions with the same stacks, one is enough.
    shares.dedup_by(|(_, a), (_, b)| a == b);
    shares.truncate(MAX_FUNCTIONS);
    shares
}

fn pack(key: FunctionKey, usual: Usual) -> Packed {
    let units = |share: f64| (share / UNIT).round() as u16;
    Packed(hash_of(key), units(usual.share), units(usual.deviation), usual.windows_above)
}

fn hash_of(key: FunctionKey) -> u32 {
    (key.0 >> 32) as u32
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    /// Returns the samples that an unknown function may have had, among functions with 101, 102, … samples.
    fn samples_of_unknown(functions: i64) -> f64 {
        let mut merger = TreeMerger::default();
        for number in 1..=functions {
            merger.add_child(0, &format!("f{number}"), 100 + number);
        }
        let window = FunctionShares::without(&merger.finish(), &[], 1.0);
        let largest = largest_functions(&window).into_iter();
        let remembered = Remembered::of(largest.map(|(key, share)| (key, Usual { share, ..Usual::default() })));
        (remembered.share_of_unknown().unwrap() * window.total).round()
    }

    #[test]
    fn a_function_beyond_the_largest_128_must_exceed_the_smallest_of_them() {
        // Of 200 functions, those with 173 to 300 samples are remembered.
        assert_eq!([127, 200].map(samples_of_unknown), [0.0, 173.0]);
    }
}
