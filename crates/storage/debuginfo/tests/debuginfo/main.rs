//! Tests the store with real ELF files. Tokio's time is paused, so a sleep returns when all background work is done.

mod downloads;
mod limits;
mod reads;
mod support;
mod uploads;
