//! Shared code for tests of the real binary: server processes, clients and object stores.

pub mod alertmanager;
pub mod certificates;
pub mod cgroup;
pub mod client;
mod files;
pub mod gitea;
pub mod golden;
pub mod gzip;
pub mod history;
pub mod kinds;
pub mod load;
pub mod member;
pub mod network;
pub mod ports;
pub mod preload;
pub mod programs;
pub mod prometheus;
pub mod protobuf;
pub mod raw;
pub mod remote_write;
pub mod rpc;
pub mod run;
pub mod secured;
pub mod server;
pub mod stores;
pub mod tools;
pub mod traces;
mod until;

pub use cgroup::MemoryGroup;
pub use client::{Client, folded};
pub use files::files;
pub use server::Server;
pub use until::until;

/// Encodes bytes as Base64 without line breaks.
pub fn base64(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let mut out = String::new();
    for chunk in bytes.chunks(3) {
        let word = chunk.iter().fold(0u32, |word, byte| word << 8 | u32::from(*byte)) << (8 * (3 - chunk.len()));
        for i in 0..4 {
            let digit = DIGITS[(word >> (18 - 6 * i) & 63) as usize];
            out.push(if i <= chunk.len() { char::from(digit) } else { '=' });
        }
    }
    out
}
