//! Server flags for the tests with kills.

/// Small heads and segments and frequent compactions and deletions, so that kills interrupt all of these. The load is
/// not limited.
pub(super) const FLAGS: &[&str] = &[
    "-ingester.max-head-bytes=100000",
    "-ingester.wal-segment-bytes=50000",
    "-compactor.compaction-interval=50ms",
    "-compactor.cleanup-interval=50ms",
    // Longer than a query on a busy machine.
    "-compactor.deletion-delay=5s",
    "-distributor.ingestion-rate-limit-mb=1000",
    "-distributor.ingestion-burst-size-mb=1000",
];
