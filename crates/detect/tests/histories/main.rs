//! Tests the detection on generated histories of real programs.

mod evaluation;
mod generator;
#[path = "../../../compare/tests/explain/programs.rs"]
mod programs;
#[path = "../../../compare/tests/explain/random.rs"]
mod random;
mod service;
mod situations;
