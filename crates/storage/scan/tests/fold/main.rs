//! Tests the sums of rows: they equal those of all points in memory, however the rows are stored and divided.

mod equal;
mod origins;
mod reads;
mod senders;
mod store;
