//! Tests of the public API: decoding, normalising and encoding.

mod decoding;
mod fixture;
mod hostile;
mod normalizing;
mod repairing;
mod round_trip;
mod shrinking;
