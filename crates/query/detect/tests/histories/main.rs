//! Tests the detection on generated histories of real programs, and on recordings of real changes.

mod evaluation;
mod failures;
mod gate;
mod generator;
mod jvm;
#[path = "../../../compare/tests/explain/programs.rs"]
mod programs;
#[path = "../../../compare/tests/explain/random.rs"]
mod random;
mod recordings;
mod script;
mod service;
mod situations;
mod spread;
mod thresholds;
