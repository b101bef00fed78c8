//! Byte encodings that both the storage crates and the protocol crates use. Callers turn failures into their own
//! faults.

pub mod fields;
pub mod gzip;
pub mod reader;
pub mod text;
pub mod wire;
