//! A store with injected faults, and the checks that every kind of bucket must pass. Only tests use this crate.

pub mod conformance;
mod faulty;

pub use faulty::{Faulty, Verdict};
// The unit tests of `objstore` are built with a second copy of its types, and need this one for their rules.
pub use flamestore_objstore::BucketOperation;
