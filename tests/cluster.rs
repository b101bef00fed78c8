//! Tests clusters of real processes.

mod faults;
mod programs;
mod roles;
mod support;
