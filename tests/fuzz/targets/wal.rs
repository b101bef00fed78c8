//! Fuzzes segments of the log. Reading a segment must terminate, and must not return more data than the segment has.
#![no_main]

use std::sync::Arc;

use flamestore_clock::{SeededRng, SystemClock};
use flamestore_wal::{SilentWalObserver, Wal, WalOptions};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    // Uses an in-memory file system if possible, because opening a log syncs.
    let dir = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a folder");
    std::fs::write(dir.path().join(format!("{:020}.wal", 1)), bytes).expect("a segment");
    let (clock, rng) = (Arc::new(SystemClock::default()), Arc::new(SeededRng::new(1)));
    let Ok((_, found)) = Wal::open(dir.path(), WalOptions::default(), clock, rng, Arc::new(SilentWalObserver)) else { return };
    for segment in &found.segments {
        let Ok(records) = segment.records() else { continue };
        let read: usize = records.filter_map(Result::ok).map(|record| record.payload.len()).sum();
        assert!(read <= bytes.len());
    }
});
