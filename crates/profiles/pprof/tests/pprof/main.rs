//! Tests of the public API: decoding, normalising and encoding.

mod decoding;
mod fitting;
mod fixture;
mod hostile;
mod normalizing;
mod repairing;
mod round_trip;
